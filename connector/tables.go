package connector

import (
	"context"
	"iter"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// TableName names a table of the source.
type TableName struct {
	Schema, Table string
	Caseless      bool // the source ignores case in table names
}

func ddlNames(tables []TableName) []ddl.Name {
	names := make([]ddl.Name, len(tables))
	for i, t := range tables {
		names[i] = t.ddl()
	}
	return names
}

// Tables lists up to most captured tables that the account can see, by name.
func (c *Connector) Tables(ctx context.Context, most int) ([]TableName, error) {
	all, sv, err := c.captured(ctx)
	if err != nil {
		return nil, err
	}
	var out []TableName
	for schema, table := range all {
		if len(out) == most {
			break
		}
		out = append(out, TableName{schema, table, sv.Caseless()})
	}
	return out, nil
}

// EstimateRows returns the source's estimates of the rows of tables, which are grouped
// by database. It omits those that it cannot get quickly.
func (c *Connector) EstimateRows(ctx context.Context, tables []TableName) map[TableName]int64 {
	if len(tables) == 0 {
		return nil
	}
	reader := c.tableReader()
	defer reader.Close()
	found, estimates := reader.Estimate(ctx, "", ddlNames(tables)), map[TableName]int64{}
	for _, t := range tables {
		if rows, known := found[t.ddl()]; known {
			estimates[t] = rows
		}
	}
	return estimates
}

// Unmet returns the patterns in lists that match no visible captured table. It
// returns none if nothing is captured, which [Connector.Check] reports.
func (c *Connector) Unmet(ctx context.Context, lists ...[]string) (patterns []string, err error) {
	all, sv, err := c.captured(ctx)
	if err != nil {
		return nil, err
	}
	for range all {
		for _, list := range lists {
			f, err := tablefilter.New(list)
			if err != nil {
				return nil, err
			}
			patterns = append(patterns, f.For(sv.Caseless()).Unmet(all)...)
		}
		break
	}
	return patterns, nil
}

// captured lists the captured tables that exist now and that the user may see.
func (c *Connector) captured(ctx context.Context) (iter.Seq2[string, string], *source.Server, error) {
	s, sv, err := c.servers.Connect(ctx)
	if err != nil {
		return nil, nil, err
	}
	defer s.Close()
	s.Timeout = source.CatalogTimeout
	all, err := s.TableNames(ctx)
	if err != nil {
		return nil, nil, err
	}
	tables := c.opt.tables(sv)
	return func(yield func(string, string) bool) {
		for schema, table := range all {
			if tables.Match(schema, table) && !yield(schema, table) {
				return
			}
		}
	}, sv, nil
}
