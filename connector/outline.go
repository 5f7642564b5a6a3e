package connector

import (
	"context"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/internal/value/generated"
)

// Outline is a current table of which only the names are read.
type Outline struct {
	Table *event.Table // has its name, its lineage and the names of its columns
}

// Outlines calls visit for the given tables, or without any for all tables. It
// skips those that are not captured or do not exist.
func (c *Connector) Outlines(ctx context.Context, tables []tablename.Ref, visit func(Outline)) error {
	s, sv, err := c.servers.Connect(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	return c.outlines(ctx, s, sv, tables, func(t *event.Table, _ ddl.Generated) { visit(Outline{t}) })
}

// listGenerated gives the schema history the generated columns of the captured databases.
func (n *schemaSource) listGenerated() error {
	c := n.r.c
	err := n.cat.WithSession(func(s *source.SQLSession) error {
		return c.outlines(n.ctx, s, n.sv, nil, func(*event.Table, ddl.Generated) {})
	})
	if err != nil {
		return c.diag.StopOf(err)
	}
	c.opt.History.SetGeneratedListed()
	if c.opt.RuleDigest == nil { // a command saves nothing
		return nil
	}
	return c.saveLineage(n.ctx)
}

// UnloggedColumns returns, by table, the generated columns that the source leaves out of updates
// and deletes, as MariaDB 11.8 does. It selects tables like [Connector.Outlines].
func (c *Connector) UnloggedColumns(ctx context.Context, tables []tablename.Ref) (map[tablename.Name][]string, error) {
	s, sv, err := c.servers.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	if !sv.MariaDB || sv.Dialect().Version < generated.OmittedSince {
		return nil, nil
	}
	unlogged := map[tablename.Name][]string{}
	err = c.outlines(ctx, s, sv, tables, func(t *event.Table, computed ddl.Generated) {
		name := t.TableName()
		for i := range t.Columns {
			column := t.Columns[i].Name
			if _, found := computed[strings.ToLower(column)]; found {
				unlogged[name] = append(unlogged[name], column)
			}
		}
	})
	return unlogged, err
}

// outlineVisitor gets a table, and its generated columns.
type outlineVisitor func(t *event.Table, computed ddl.Generated)

func (c *Connector) outlines(ctx context.Context, s *source.SQLSession, sv *source.Server, tables []tablename.Ref, visit outlineVisitor) error {
	s.Timeout = source.CatalogTimeout
	if err := c.opt.History.Load(ctx); err != nil {
		return err
	}
	if len(tables) == 0 {
		databases, err := s.CapturedDatabases(ctx, sv, c.opt.tables(sv))
		if err != nil {
			return err
		}
		for _, database := range databases {
			tables = append(tables, tablename.Ref{Schema: database})
		}
	}
	for _, t := range tables {
		if err := c.defs.readOutlines(ctx, s, sv, t.Name, visit); err != nil {
			return err
		}
	}
	return nil
}

// readOutlines reads one table, or a database if the name has no table.
func (defs *definitions) readOutlines(ctx context.Context, s *source.SQLSession, sv *source.Server, n tablename.Name, visit outlineVisitor) error {
	where := " WHERE TABLE_SCHEMA=" + source.Literal(n.Schema)
	if n.Table != "" {
		where += " AND TABLE_NAME=" + source.Literal(n.Table)
	}
	wanted := map[string]bool{}
	err := s.Each(ctx, "SELECT TABLE_NAME FROM information_schema.TABLES"+where+" AND TABLE_TYPE IN ('BASE TABLE','SYSTEM VERSIONED')", func(table string) bool {
		wanted[strings.Clone(table)] = defs.opt.tables(sv).Match(n.Schema, table)
		return true
	})
	if err != nil {
		return err
	}
	r, err := s.Query(ctx, "SELECT TABLE_NAME, COLUMN_NAME, "+catalog.GenerationExpression(sv)+", COLUMN_DEFAULT, EXTRA"+
		" FROM information_schema.COLUMNS"+where+" ORDER BY BINARY TABLE_NAME, ORDINAL_POSITION")
	if err != nil {
		return err
	}
	for row := 0; row < r.Rows(); {
		table := r.Owned(row, 0)
		var columns []event.Column
		var shown []ddl.ShownColumn
		for ; row < r.Rows() && r.Text(row, 0) == table; row++ {
			name := r.Owned(row, 1)
			columns = append(columns, event.Column{Name: name})
			shown = append(shown, ddl.ShownColumn{Name: name, Generation: r.Owned(row, 2), Default: r.Owned(row, 3), Extra: r.Text(row, 4)})
		}
		computed := ddl.ShownGenerated(shown, sv.Dialect())
		defs.opt.History.ShowGenerated(sv.Dialect().Fold(tablename.Name{Schema: n.Schema, Table: table}), computed)
		if wanted[table] {
			t := defs.tableNamed(sv, tablename.Name{Schema: n.Schema, Table: table})
			t.Columns = columns
			visit(t, computed)
		}
	}
	return nil
}
