package connector

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/go-mysql-org/go-mysql/client"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/budget"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// tableSession implements tableread.SQLSession.
type tableSession struct {
	c        *Connector
	s        *source.SQLSession
	sv       *source.Server
	charsets map[uint32]string // loaded on first use
}

// tableReader returns a Reader with a budget of its own, so that it never waits for a snapshot,
// unless the Connector has a [Selector.Side].
func (c *Connector) tableReader() *tableread.Reader {
	return &tableread.Reader{
		Destination: c.opt.Config.Name, Captured: c.opt.Tables, MaxRow: int(c.opt.Config.Source.MaxEvent), Settle: tableread.DefaultSettle, Connect: c.connectTo,
		Budget: cmp.Or(c.opt.Selector.shared, new(budget.Budget)),
		Adopt:  func(s tableread.SQLSession) { s.(*tableSession).c = c },
	}
}

// connectTo finds the server with the given UUID, or the source for "".
func (c *Connector) connectTo(ctx context.Context, uuid string) (tableread.SQLSession, error) {
	if uuid == "" {
		s, sv, err := c.servers.Connect(ctx)
		if err != nil {
			return nil, err
		}
		return &tableSession{c: c, s: s, sv: sv}, nil
	}
	addrs := c.opt.Config.Source.Address
	if i := slices.Index(addrs, c.Status().Address); i > 0 {
		addrs = slices.Concat(addrs[i:], addrs[:i])
	}
	var errs []error
	for _, addr := range addrs {
		s, err := c.dialServer(ctx, addr, uuid)
		if err == nil || ctx.Err() != nil || len(addrs) == 1 {
			return s, err
		}
		errs = append(errs, err)
	}
	return nil, errcode.Quote(errors.Join(errs...))
}

func (c *Connector) dialServer(ctx context.Context, addr, uuid string) (tableread.SQLSession, error) {
	s, sv, err := c.dialer.Until(ctx, addr, func(sv *source.Server) bool { return sv.UUID == uuid })
	if err != nil {
		return nil, err
	}
	if sv.UUID != uuid {
		s.Close()
		return nil, errcode.SourceUnreachable.Errorf("%s leads to server %s, but the stream comes from %s", addr, sv.UUID, uuid).
			WithFix("unless this is a failover, make each source.address lead to one server at a time")
	}
	s.Timeout = time.Minute // old servers open tables to describe them
	return &tableSession{c: c, s: s, sv: sv}, nil
}

func (t *tableSession) Server() tableread.Server {
	return tableread.Server{
		Server: t.sv.Dialect(), Address: t.s.Address, UUID: t.sv.UUID, ID: t.sv.ID, GTIDs: t.sv.GTIDs, Commits: t.sv.Commits(),
		TimeZone: t.s.TimeZone, SQLMode: t.s.SQLMode, ConnectionLimit: t.s.ConnectionLimit,
	}
}

func (t *tableSession) Conn() *client.Conn { return t.s.Conn }

func (t *tableSession) Reserve(ctx context.Context) (func(), error) { return t.s.Reserve(ctx) }

func (t *tableSession) SetScanning(ctx context.Context, scanning bool) error {
	return t.s.SetScanning(ctx, scanning)
}

func (t *tableSession) Close() { t.s.Close() }

func (t *tableSession) Query(ctx context.Context, sql string) ([][]string, error) {
	return t.s.Rows(ctx, sql)
}

func (t *tableSession) BinlogEnd(ctx context.Context) (end event.Position, err error) {
	end.ServerUUID = t.sv.UUID
	if end.File, end.Offset, _, err = t.s.BinlogStatus(ctx, t.sv); err == nil && end.File == "" {
		err = t.c.diag.BinlogDisabled(nil)
	}
	return end, err
}

func (t *tableSession) End(ctx context.Context) (event.Position, error) {
	return t.c.positions.On(t.s, t.sv).ExactEnd(ctx)
}

func (t *tableSession) RoundTrip() time.Duration { return t.s.RoundTrip }

func (t *tableSession) MissingGrants(ctx context.Context, wanted *tablefilter.Filter) ([]string, error) {
	t.c.diag.LearnAccount(ctx, t.s)
	privileges, err := t.s.Privileges(ctx, t.sv)
	if err != nil {
		return nil, err
	}
	return privileges.MissingGrants(t.c.opt.tables(t.sv), wanted.For(t.sv.Caseless()), t.c.diag.AccountName()), nil
}

func (t *tableSession) GrantOn(ctx context.Context, table tablename.Name) string {
	t.c.diag.LearnAccount(ctx, t.s)
	return t.c.diag.GrantOn(table)
}

func (t *tableSession) Define(ctx context.Context, name tablename.Name, former *ddl.Table) (columns *snapshot.Reader, complete bool, err error) {
	if former != nil {
		return t.compile(ctx, name, former, nil)
	}
	cat := t.c.defs.Catalog(ctx, t.s.Address, t.sv)
	folded := t.sv.Dialect().Fold(name)
	all, err := cat.Read(t.s, func(string) bool { return true }, &folded)
	if source.Refused(err) {
		return nil, false, nil
	}
	def := all[folded]
	if err != nil || def == nil {
		return nil, false, err
	}
	var unique []string
	if !hasPrimaryKey(def) {
		unique, err = cat.UniqueKey(t.s, name)
		if err != nil {
			return nil, false, err
		}
	}
	return t.compile(ctx, name, def, unique)
}

func hasPrimaryKey(def *ddl.Table) bool {
	return slices.ContainsFunc(def.Columns, func(c ddl.Column) bool { return c.Key > 0 })
}

func (t *tableSession) DefineAll(ctx context.Context, names []tablename.Name) (map[tablename.Name]*snapshot.Reader, error) {
	privileges, err := t.s.ProvenPrivileges(ctx, t.sv)
	if err != nil {
		return nil, err
	}
	names = slices.DeleteFunc(slices.Clone(names), func(n tablename.Name) bool { return !privileges.CanReadTable(t.sv, n) })
	tables := map[tablename.Name]*snapshot.Reader{}
	return tables, t.c.defs.Catalog(ctx, t.s.Address, t.sv).Each(t.s, names, func(i int, def *ddl.Table) error {
		if def == nil || !hasPrimaryKey(def) {
			return nil
		}
		columns, _, err := t.compile(ctx, names[i], def, nil)
		if t.charsets == nil { // no table is at fault
			return err
		}
		if err == nil {
			tables[names[i]] = columns
		}
		return nil
	})
}

// compile is Define for a definition that has been read. unique is schema.Logged.Unique.
func (t *tableSession) compile(ctx context.Context, name tablename.Name, def *ddl.Table, unique []string) (columns *snapshot.Reader, complete bool, err error) {
	c, sv := t.c, t.sv
	if err := c.opt.History.Load(ctx); err != nil { // column rules need its lineage
		return nil, false, c.diag.StopOf(err)
	}
	named := c.defs.tableNamed(sv, name)
	if t.charsets == nil {
		if t.charsets, err = t.s.Charsets(ctx, sv); err != nil {
			return nil, false, err
		}
	}
	def, err = c.defs.capturedColumns(sv, name, def)
	if err != nil {
		return nil, false, err
	}
	logged := schema.Logged{Metadata: sv.Vars["binlog_row_metadata"], Unique: unique}
	table, err := snapshot.Definition(name, def, schema.Options{
		MariaDB: sv.MariaDB, Version: sv.Version, Caseless: sv.Caseless(), From: c.opt.Config.Schema, AllVersions: c.opt.allVersions(), Charsets: t.charsets,
		DeclaredPeriods: c.opt.declaredPeriods(),
	}, logged)
	if err == nil {
		table.Lineage = named.Lineage
		err = table.Compile()
	}
	if err == nil {
		columns, err = snapshot.NewReader(table, def)
	}
	if err != nil {
		return nil, false, tableread.Unreadable(c.opt.Config.Name, name, err)
	}
	return columns, !c.defs.narrows(named), nil
}
