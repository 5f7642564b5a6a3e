// Package check inspects the settings, privileges and tables of a source, and says what
// would keep capture, snapshots or a failover from working. It changes nothing there.
package check

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/cascade"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/dial"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/connector/internal/servers"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Checker checks the source of one destination. It is safe for concurrent use.
type Checker struct {
	// The destination's settings, as in connector.Options.
	User            string
	Tables          *tablefilter.Filter
	SchemaFrom      string
	MaxEvent        int
	RowQueryLength  int
	SnapshotWorkers int
	Mirrors         int
	RepairsCascades bool
	ColumnRules     bool

	Definitions Definitions
	Servers     *servers.List
	Positions   *position.Inspector
	Dumps       *dump.Client
	Dialer      *dial.Dialer
	Diag        *diagnose.Diagnoser
	Log         *slog.Logger
}

// Definitions reads table definitions as the stream does.
type Definitions interface {
	// Catalog returns the catalog of the server at addr.
	Catalog(ctx context.Context, addr string, sv *source.Server) *catalog.Catalog

	// ReadProbe returns a query that is denied if the account cannot capture a table.
	ReadProbe(sv *source.Server, table tablename.Name) string

	// UnloggedCascades returns the foreign keys whose actions may be missing from the binlog.
	// It calls denied for each parent table that the account cannot read.
	UnloggedCascades(ctx context.Context, s *source.SQLSession, sv *source.Server, denied func(*source.SQLSession, cascade.Denial)) (*foreignkey.Graph, error)
}

func (c *Checker) captured(sv *source.Server) *tablefilter.Filter { return c.Tables.For(sv.Caseless()) }

// Check inspects the settings, privileges and captured tables at every address
// and returns all findings. It changes nothing on the source.
func (c *Checker) Check(ctx context.Context) []Finding {
	slot := c.Dumps.Slots.Take()
	defer c.Dumps.Slots.Release(slot)
	out := c.eachAddress(func(k *inspection) {
		k.id = c.Dumps.Identity(slot)
		k.run(ctx)
	})
	if len(c.Servers.Addresses) > 1 {
		out = append(out, c.failovers(ctx)...)
	}
	return out
}

// eachAddress inspects the addresses in turn, closes their sessions, and returns all findings.
func (c *Checker) eachAddress(inspect func(*inspection)) (found []Finding) {
	for _, addr := range c.Servers.Addresses {
		k := &inspection{Checker: c, addr: addr}
		inspect(k)
		k.s.Close()
		found = append(found, k.found...)
	}
	return found
}

// inspection collects the findings for one address.
type inspection struct {
	*Checker
	addr  string
	id    dump.Identity
	s     *source.SQLSession
	sv    *source.Server
	found []Finding
}

func (k *inspection) add(s finding.Severity, remedy, what string, args ...any) {
	k.found = append(k.found, Finding{Severity: s, Location: k.addr, Message: fmt.Sprintf(what, args...), Fix: asLines(remedy)})
}

func (k *inspection) ok(what string, args ...any) { k.add(OK, "", what, args...) }

func (k *inspection) warn(remedy, what string, args ...any) { k.add(Warning, remedy, what, args...) }

// advise warns about a default setting, which needs no action.
func (k *inspection) advise(brief, remedy, what string, args ...any) {
	k.warn(remedy, what, args...)
	k.found[len(k.found)-1].Brief = brief
}

// problem adds a finding that carries code if it is an Error.
func (k *inspection) problem(s finding.Severity, code errcode.Code, remedy, what string, args ...any) {
	k.add(s, remedy, what, args...)
	if f := &k.found[len(k.found)-1]; s == Error {
		f.Code, f.Message = string(code), code.Omit(f.Message)
	}
}

// failed adds err as an Error, with the code and remedy that Read would report.
func (k *inspection) failed(err error) {
	var stop *binlog.StopError
	if !errors.As(k.Diag.AdaptRemedy(k.Diag.Classify(err)), &stop) {
		code, remedy := diagnose.ConnectionRemedy(err)
		k.problem(Error, code, remedy, "%v", err)
		return
	}
	k.problem(Error, errcode.Of(stop), stop.Fix, "%s", stop.Detail())
}

// connect opens k.s, which the caller closes even after an error.
func (k *inspection) connect(ctx context.Context) (err error) {
	if k.s, err = k.Dialer.Dial(ctx, k.addr); err != nil {
		return err
	}
	if k.sv, err = k.s.Server(ctx); err != nil {
		return err
	}
	k.s.DetectRDS(ctx, k.sv)
	k.Diag.LearnAccount(ctx, k.s)
	k.Diag.LearnServer(k.sv)
	return nil
}

func (k *inspection) run(ctx context.Context) {
	if err := k.connect(ctx); err != nil {
		k.failed(err)
		return
	}
	k.ok("connected to version %s as %s", k.sv.Version, k.User)
	k.encryption()
	if k.sv.Provider != nil {
		k.ok("the source runs on %s", k.sv.Provider.Name)
	}
	k.logging()
	k.oneServer(ctx)
	k.coverage(ctx)
	k.replication(ctx)
	k.metadata()
	k.rowQueries()
	k.sizes()
	k.connections(ctx)
	k.retention(ctx)
	k.durability()
	k.commits(ctx)
	k.gtids()
	k.replicationPrivileges(ctx)
	if err := k.Dumps.CheckIdentity(ctx, k.s, k.sv, k.id); err != nil && source.ErrorCode(err) == 0 {
		k.failed(err)
	}
	// Tables come last, because listing them can time out and break the session.
	if err := k.tables(ctx); err != nil {
		k.warn(retryHint, "could not check all captured tables: %v", err)
	}
}

func (k *inspection) replicationPrivileges(ctx context.Context) {
	missing := func(privilege, action string) {
		k.problem(Error, errcode.SourcePrivilegeMissing, "GRANT "+privilege+" ON *.* TO "+k.Diag.AccountName(), "user %s may not %s", k.User, action)
	}
	client := "REPLICATION CLIENT"
	if k.sv.MariaDB && k.sv.Dialect().Version >= 100502 {
		client = "BINLOG MONITOR"
	}
	file, _, _, err := k.s.BinlogStatus(ctx, k.sv)
	if err == nil {
		_, err = k.s.Binlogs(ctx)
	}
	switch {
	case source.Denied(err):
		missing(client, "query the binlog position")
	case err != nil && source.ErrorCode(err) != diagnose.BinlogOff:
		k.failed(err)
	}
	// The server checks the privilege first, so any other dump error proves it too.
	err = k.Dumps.Probe(ctx, k.addr, k.sv, k.Dumps.Identity(dump.CheckSlot+k.id.Slot), event.Position{File: file, Offset: 4})
	var rejected *binlog.ServerError
	switch {
	case err == nil, errors.As(err, &rejected) && rejected.Code == diagnose.DumpFailed:
		k.ok("user %s may read the binlog", k.User)
	case errcode.Of(k.Diag.Classify(err)) == errcode.SourcePrivilegeMissing:
		missing("REPLICATION SLAVE", "read the binlog")
	default:
		k.failed(err)
	}
}
