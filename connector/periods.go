package connector

import (
	"context"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// DeclaredPeriods returns the captured tables whose rows depend on system_versioned: current. That
// includes dropped tables that the schema history still has. It waits for a source that is down.
func (c *Connector) DeclaredPeriods(ctx context.Context) (tables []tablename.Ref, err error) {
	if err := c.opt.History.Load(ctx); err != nil {
		return nil, err
	}
	err = c.withServer(ctx, event.Position{}, func(s *source.SQLSession, sv *source.Server) error {
		tables = nil
		if !sv.MariaDB || sv.Dialect().Version < 100300 {
			return nil
		}
		s.Timeout = source.CatalogTimeout
		current, err := c.listDeclaredPeriods(ctx, s, sv)
		for _, n := range slices.Concat(current, c.opt.History.DeclaredPeriods()) {
			name := n.WithCaseless(sv.Caseless())
			if c.opt.tables(sv).MatchName(n) && !slices.Contains(tables, name) {
				tables = append(tables, name)
			}
		}
		return err
	})
	return tables, err
}

func (c *Connector) listDeclaredPeriods(ctx context.Context, s *source.SQLSession, sv *source.Server) (names []tablename.Name, err error) {
	const otherNames = " AND DATA_TYPE='timestamp' AND (GENERATION_EXPRESSION='ROW START' AND BINARY COLUMN_NAME<>'row_start'" +
		" OR GENERATION_EXPRESSION='ROW END' AND BINARY COLUMN_NAME<>'row_end')"
	databases, err := s.CapturedDatabases(ctx, sv, c.opt.tables(sv))
	if err != nil {
		return nil, err
	}
	for _, database := range databases {
		err := s.Each(ctx, "SELECT DISTINCT TABLE_NAME FROM information_schema.COLUMNS WHERE TABLE_SCHEMA="+source.Literal(database)+otherNames, func(table string) bool {
			names = append(names, tablename.Name{Schema: database, Table: strings.Clone(table)})
			return true
		})
		if err != nil {
			return nil, err
		}
	}
	return names, nil
}
