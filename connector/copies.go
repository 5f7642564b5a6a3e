package connector

import (
	"context"
	"slices"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// FindCopies adds to a history what a first start would make of the existing tables; see
// [schema.History.FindCopies]. It saves nothing.
func (c *Connector) FindCopies(ctx context.Context, h *schema.History) error {
	if !h.HasRules() {
		return nil
	}
	if err := h.Load(ctx); err != nil {
		return err
	}
	s, sv, err := c.connectToCatalog(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	cat := c.defs.Catalog(ctx, s.Address, sv)
	defer cat.Close()
	captured := c.opt.tables(sv)
	return h.FindCopies(schema.Catalog{
		Tables:   func() ([]tablename.Name, error) { return tableNames(ctx, s, sv) },
		Captured: captured.MatchName,
		Definitions: func(selected func(string) bool) (map[tablename.Name]*ddl.Table, error) {
			return cat.Read(s, func(database string) bool { return selected(sv.Folded(database)) }, nil)
		},
	})
}

// protectExistingCopies saves the lineage of the existing tables before a first cursor is saved. A later
// start must not do that, because a guess never changes a table that is already published.
func (c *Connector) protectExistingCopies(ctx context.Context) error {
	h := c.opt.History
	if !h.HasRules() {
		return nil
	}
	unused, err := h.Unused(ctx)
	if err != nil {
		return c.diag.StopOf(err)
	}
	if !unused {
		return nil
	}
	if err := c.withRetries(ctx, func() error { return c.FindCopies(ctx, h) }); err != nil {
		return err
	}
	return c.diag.StopOf(h.Save(ctx, event.Position{}))
}

// FindTemplates looks for empty tables among those that a reload has excluded. A reader does that itself when it connects.
func (c *Connector) FindTemplates(ctx context.Context) {
	if c.Status().Connected {
		c.findTemplates(ctx, c.opt.History)
	}
}

// findTemplates lets an open history know which excluded tables are empty. After a failure, they count as having rows.
func (c *Connector) findTemplates(ctx context.Context, h *schema.History) {
	err := h.FindEmpty(c.opt.History, func(wanted func(tablename.Name) bool) (empty []tablename.Name, end event.Position, err error) {
		s, sv, err := c.connectToCatalog(ctx)
		if err != nil {
			return nil, end, err
		}
		defer s.Close()
		names, err := tableNames(ctx, s, sv)
		if err != nil {
			return nil, end, err
		}
		names = slices.DeleteFunc(names, func(n tablename.Name) bool { return !wanted(n) })
		err = s.QueryTables(ctx, names, selectAnyRow, func(n tablename.Name, r source.Result, err error) {
			if err == nil && r.Rows() == 0 {
				empty = append(empty, n)
			}
		})
		if err == nil && len(empty) > 0 {
			end, err = c.positions.On(s, sv).End(ctx) // it names the server, so no other one's reader trusts the result
		}
		return empty, end, err
	})
	if err != nil {
		c.log.Debug("cannot look for empty templates", "error", err)
	}
}

// TablesWithRows returns those of some tables that have rows, or that exist and cannot be read.
func (c *Connector) TablesWithRows(ctx context.Context, tables []tablename.Name) (found []tablename.Name, err error) {
	s, _, err := c.servers.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	err = s.QueryTables(ctx, tables, selectAnyRow, func(n tablename.Name, r source.Result, err error) {
		gone := source.ErrorCode(err) == mysql.ER_NO_SUCH_TABLE || source.ErrorCode(err) == mysql.ER_BAD_DB_ERROR
		if !gone && (err != nil || r.Rows() > 0) {
			found = append(found, n)
		}
	})
	return found, err
}

func selectAnyRow(n tablename.Name) string {
	return "SELECT 1 FROM " + n.Quoted() + " LIMIT 1"
}

// tableNames lists all tables that the account can see, as the schema history names them.
func tableNames(ctx context.Context, s *source.SQLSession, sv *source.Server) (names []tablename.Name, err error) {
	all, err := s.TableNames(ctx)
	if err != nil {
		return nil, err
	}
	for database, table := range all {
		names = append(names, sv.Dialect().Fold(tablename.Name{Schema: database, Table: table}))
	}
	return names, nil
}
