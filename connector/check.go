package connector

import (
	"context"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Severity ranks a [Finding].
type Severity uint8

// The severities.
const (
	OK      Severity = iota // no action needed
	Warning                 // capture works, with a risk
	Error                   // capture fails or misses changes
)

// String returns "ok", "warning" or "error".
func (s Severity) String() string { return [...]string{"ok", "warning", "error"}[s] }

// Finding is one result of [Connector.Check].
type Finding struct {
	Severity Severity
	Address  string // the source address that was checked
	What     string // the result; for an Error it starts with the error code
	Remedy   string // the fix, if any; lines that end with ";" are SQL statements
}

// Check inspects the settings, privileges and captured tables at every address
// and returns all findings. It changes nothing on the source.
func (c *Connector) Check(ctx context.Context) []Finding {
	slot := c.slots.take()
	defer c.slots.release(slot)
	var out []Finding
	for _, addr := range c.opt.Addresses {
		k := &checker{c: c, addr: addr, id: c.identity(slot)}
		k.run(ctx)
		out = append(out, k.found...)
	}
	if len(c.opt.Addresses) > 1 {
		out = append(out, c.failovers(ctx)...)
	}
	return out
}

// checker collects the findings for one address.
type checker struct {
	c     *Connector
	addr  string
	id    identity
	s     *source.Session
	sv    *source.Server
	found []Finding
}

func (k *checker) add(s Severity, remedy, what string, args ...any) {
	k.found = append(k.found, Finding{s, k.addr, fmt.Sprintf(what, args...), asLines(remedy)})
}

// problem adds a finding that carries code if it is an Error.
func (k *checker) problem(s Severity, code errcode.Code, remedy, what string, args ...any) {
	if what = fmt.Sprintf(what, args...); s == Error {
		what = code.Prefix(what)
	}
	k.add(s, remedy, "%s", what)
}

// failed adds err as an Error, with the code and remedy that Read would report.
func (k *checker) failed(err error) {
	var stop *StopError
	if !errors.As(k.c.diag.adaptRemedy(k.c.diag.classify(err)), &stop) {
		code, remedy := connectionRemedy(err)
		k.problem(Error, code, remedy, "%v", err)
		return
	}
	what := stop.What
	if stop.Err != nil {
		what += ": " + stop.Err.Error()
	}
	k.problem(Error, errcode.Of(stop), stop.Remedy, "%s", what)
}

// connect opens k.s, which the caller closes even after an error.
func (k *checker) connect(ctx context.Context) (err error) {
	if k.s, err = k.c.dial(ctx, k.addr); err != nil {
		return err
	}
	if k.sv, err = k.s.Server(ctx); err != nil {
		return err
	}
	k.s.DetectRDS(ctx, k.sv)
	k.c.diag.learnAccount(ctx, k.s)
	k.c.diag.lastServer.Store(k.sv)
	return nil
}

func (k *checker) run(ctx context.Context) {
	err := k.connect(ctx)
	defer k.s.Close()
	if err != nil {
		k.failed(err)
		return
	}
	k.add(OK, "", "connected to version %s as %s", k.sv.Version, k.c.opt.User)
	if k.sv.Provider != nil {
		k.add(OK, "", "the source runs on %s", k.sv.Provider.Name)
	}
	k.logging()
	k.oneServer(ctx)
	k.coverage(ctx)
	k.replication(ctx)
	k.metadata()
	k.sizes()
	k.connections(ctx)
	k.retention(ctx)
	k.durability()
	k.gtids()
	k.replicationPrivileges(ctx)
	if err := k.c.checkIdentity(ctx, k.s, k.sv, k.id); err != nil && source.ErrorCode(err) == 0 {
		k.failed(err)
	}
	// Tables come last, because listing them can time out and break the session.
	if err := k.tables(ctx); err != nil {
		k.add(Warning, "run check again when the source is less busy", "could not finish checking the captured tables: %v", err)
	}
}

func (k *checker) replicationPrivileges(ctx context.Context) {
	missing := func(privilege, action string) {
		k.problem(Error, errcode.SourcePrivilegeMissing, "GRANT "+privilege+" ON *.* TO "+k.c.diag.accountName(), "user %s may not %s", k.c.opt.User, action)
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
	case err != nil && source.ErrorCode(err) != errBinlogOff:
		k.failed(err)
	}
	// The server checks the privilege first, so any other dump error proves it too.
	err = k.c.probeDump(ctx, k.addr, k.sv, k.c.identity(checkSlot+k.id.slot), event.Position{File: file, Offset: 4})
	var rejected *binlog.ServerError
	switch {
	case err == nil, errors.As(err, &rejected) && rejected.Code == errMasterFatal:
		k.add(OK, "", "user %s may read the binlog", k.c.opt.User)
	case errcode.Of(k.c.diag.classify(err)) == errcode.SourcePrivilegeMissing:
		missing("REPLICATION SLAVE", "read the binlog")
	default:
		k.failed(err)
	}
}
