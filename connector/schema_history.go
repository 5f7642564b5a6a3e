package connector

import (
	"context"
	"errors"
	"slices"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// view returns the schema history at the reader's start position.
func (n *schemaSource) view() (*schema.View, error) {
	r := n.r
	if err := r.history.Load(n.ctx); err != nil {
		return nil, r.c.diag.StopOf(err)
	}
	if kept := r.c.opt.History; kept != nil && kept != r.history {
		if err := kept.Load(n.ctx); err != nil {
			return nil, r.c.diag.StopOf(err)
		}
		if skipped, _ := kept.PassesOver(tablename.Name{}); skipped {
			return nil, &StopError{
				Destination: r.c.opt.Config.Name, Code: errcode.SchemaSkipConflict,
				Problem: "the schema history records rows skipped by on_table_error, and schema: log would ignore that record",
				Fix:     "set schema: history until every sink is past those rows, shut down gracefully, and run: binlogmq schema forget",
			}
		}
	}
	v, err := n.openHistory(n.readDefinitions)
	if err != nil {
		return nil, r.c.diag.StopOf(err)
	}
	r.view = v
	r.chunkTables = chunkTables{view: v}
	// Save now: on an idle source, a crash would otherwise lose the definitions.
	err = r.saveHistory(n.ctx)
	if kept := r.c.opt.History; err == nil && kept != r.history {
		err = kept.Save(n.ctx, event.Position{})
	}
	if err != nil {
		return nil, &stateError{r.c.diag.StopOf(err)}
	}
	n.recordDifferences(v) // the comparisons that this causes load the saved lineage
	return v, nil
}

// recordDifferences records drift for the tables that a new server defines differently (I17). Whatever
// caused that was never read. Each connect repeats this until the reader has passed the change.
func (n *schemaSource) recordDifferences(v *schema.View) {
	tables := n.r.c.opt.tables(n.sv)
	for _, t := range v.Differing() {
		if canDrift(tables, t) {
			n.r.c.recordDrift(event.NewDrift(t.WithCaseless(n.sv.Caseless()), event.DriftAlter, "another definition on the new source server"))
		}
	}
}

// openHistory brings the history up to the reader's position. It calls begin if
// the history must be built from scratch.
func (n *schemaSource) openHistory(begin func() (map[tablename.Name]*ddl.Table, event.Position, error)) (*schema.View, error) {
	return n.r.history.Open(n.r.last, n.viewOptions(), schema.Opening{
		Here: func() event.Position { return n.at }, Holds: n.holds, Gap: n.scanGap, Begin: begin, Databases: n.listDatabases,
		Current: n.definitionsIn, Names: n.listTables, Scan: n.scan, Executed: n.executed, Previous: n.r.view,
	})
}

func (n *schemaSource) viewOptions() schema.ViewOptions {
	r, tables := n.r, n.r.c.opt.tables(n.sv)
	return schema.ViewOptions{
		Source: n, Server: n.sv.Dialect(), Scope: n.scope, Charsets: n.charsets, Logger: r.c.log, Nameless: !r.full,
		Lineage: r.c.opt.History, Unprotected: !r.c.opt.protectsColumns() && !r.c.opt.History.HasRowRules(),
		Captured: tables.MatchName,
		Supplier: schema.Supplier{UUID: n.sv.UUID, Host: n.sv.Vars["hostname"] + ":" + n.sv.Vars["port"], ID: n.sv.ID},
	}
}

func (n *schemaSource) scanGap(from event.Position, visit func(*binlog.Statement) error) error {
	n.inGap = true
	_, err := n.scan(from, n.r.last, visit, nil)
	n.inGap = false
	if IsStop(n.r.c.diag.Classify(err)) {
		n.r.c.log.Warn("cannot update the schema history; rebuilding it", "error", err)
		return schema.ErrNoGap
	}
	return err
}

// readDefinitions returns the base of a new history. Without a base, each table
// is looked up at its first row.
func (n *schemaSource) readDefinitions() (map[tablename.Name]*ddl.Table, event.Position, error) {
	return n.definitionsIn(n.scope)
}

// definitionsIn implements schema.Opening.Current.
func (n *schemaSource) definitionsIn(scope func(string) bool) (map[tablename.Name]*ddl.Table, event.Position, error) {
	r := n.r
	if r.c.opt.Config.Schema == schema.FromLog {
		return nil, r.last, nil
	}
	all, at, err := n.cat.Tables(r.hideGTIDs, scope, nil, n.touched)
	if r.full && errors.Is(err, schema.ErrTooLarge) {
		r.c.log.Warn("too many table definitions; loading them on demand", "error", err)
		return nil, r.last, nil
	}
	if err == nil {
		r.c.log.Info("table definitions loaded", "tables", len(all), "file", at.File, "offset", at.Offset, "gtids", at.GTIDs.String())
	}
	return all, at, err
}

// listTables implements schema.Opening.Names.
func (n *schemaSource) listTables() (names []tablename.Name, err error) {
	err = n.cat.WithSession(func(s *source.SQLSession) error {
		names, err = tableNames(n.ctx, s, n.sv)
		return err
	})
	return slices.DeleteFunc(names, func(t tablename.Name) bool { return !n.scope(t.Schema) }), err
}

// listDatabases implements schema.Opening.Databases.
func (n *schemaSource) listDatabases() (databases, visible []string, at event.Position, err error) {
	return n.cat.Databases(n.r.hideGTIDs)
}

// executed implements schema.Opening.Executed.
func (n *schemaSource) executed() (has event.GTIDSet, err error) {
	err = n.cat.WithSession(func(s *source.SQLSession) (err error) {
		has, _, err = s.ExecutedGTIDs(n.ctx, n.sv, event.GTIDSet{})
		return err
	})
	return has, err
}

// holds reports whether the source's binlog still contains a position of the history.
func (n *schemaSource) holds(p event.Position) (held bool, err error) {
	err = n.cat.WithSession(func(s *source.SQLSession) (err error) {
		held, err = n.r.c.positions.On(s, n.sv).Holds(n.ctx, &p)
		return err
	})
	if err == nil && !held {
		n.r.c.log.Warn("schema history does not match the binlog; rebuilding it",
			"file", p.File, "offset", p.Offset, "gtids", p.GTIDs.String(), "hint", "the binlog was reset or the source server changed")
	}
	return held, err
}

// initHistory builds the schema history for a first start at the end of the
// binlog, and returns the position to start from. If irreversible DDL runs while
// the definitions are read, earlier rows could not be decoded, so the start moves
// to the position of the definitions. Failures are left to Read, which repeats
// the work with retries.
func (c *Connector) initHistory(ctx context.Context, id dump.Identity, start event.Position) event.Position {
	if unused, _ := c.opt.History.Unused(ctx); !unused || c.opt.Config.Schema == schema.FromLog {
		return start
	}
	r := &reader{c: c, id: id, history: c.opt.History, last: start, hideGTIDs: start.ByFile}
	if err := r.alignWithDefinitions(stuck.Shared(ctx)); err != nil {
		c.log.Debug("cannot load table definitions before the start", "error", err)
	}
	return r.last
}

func (r *reader) alignWithDefinitions(ctx context.Context) error {
	s, sv, err := r.c.servers.Connect(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	if sv.Vars["binlog_row_metadata"] == "FULL" || sv.UUID != r.last.ServerUUID {
		return nil
	}
	charsets, err := s.Charsets(ctx, sv)
	if err != nil {
		return err
	}
	cat := r.c.defs.Catalog(ctx, s.Address, sv)
	defer cat.Close()
	n := &schemaSource{ctx: ctx, r: r, cat: cat, sv: sv, addr: s.Address, charsets: charsets}
	all, at, err := n.readDefinitions()
	if err != nil {
		return err
	}
	lost, err := n.losesDefinition(r.last, at)
	if err != nil {
		return err
	}
	if lost {
		r.c.log.Info("start position moved past concurrent DDL", "file", at.File, "offset", at.Offset)
		r.last = at
		r.last.GTIDs = at.GTIDs.Clone()
	}
	_, err = n.openHistory(func() (map[tablename.Name]*ddl.Table, event.Position, error) { return all, at, nil })
	return err
}

// losesDefinition reports whether a statement between two positions irreversibly
// changes a table in a captured database that existed at the first.
func (n *schemaSource) losesDefinition(from, to event.Position) (lost bool, err error) {
	srv := n.sv.Dialect()
	created := map[tablename.Name]bool{}
	err = n.Scan(from, to, func(logged *binlog.Statement) {
		st := schema.StatementOf(logged, n.charsets)
		about := ddl.Describe(st, srv)
		creates := about != nil && len(about.Changes) == 1 && about.Changes[0].Action == event.ActionCreate
		for _, c := range ddl.Apply(st, srv, catalog.NameList(nil)) {
			switch _, undo := ddl.Reverse(st, srv, c.Name); {
			case !n.scope(c.Name.Schema), created[c.Name], undo != nil:
			case creates:
				created[c.Name] = true
			default:
				lost = true
			}
		}
	})
	return lost, err
}
