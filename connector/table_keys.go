package connector

import (
	"context"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/catalog"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// CapturedTable is a captured table with the columns that identify its rows.
type CapturedTable struct {
	tablename.Ref
	PrimaryKey   []string
	UniqueKey    []string        // the first unique NOT NULL key; set only without a primary key
	FullMetadata bool            // binlog_row_metadata=FULL: the binlog marks UniqueKey as the primary key
	Aliases      []tablename.Ref // its earlier names, and the tables that it was copied from
}

// CapturedTables lists the captured tables that the account can see, by name.
func (c *Connector) CapturedTables(ctx context.Context) ([]CapturedTable, error) {
	s, sv, err := c.connectToCatalog(ctx)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	all, err := s.TableNames(ctx)
	if err != nil {
		return nil, err
	}
	_ = c.opt.History.Load(ctx) // Check reports a corrupt history
	filter, cat := c.opt.tables(sv), c.defs.Catalog(ctx, s.Address, sv)
	var out []CapturedTable
	var promoted []tablename.Name // tables that may have a unique key instead of a primary key
	var promotedAt []int          // their indexes in out
	var keys map[tablename.Name][]string
	for database, table := range all {
		if !filter.Match(database, table) {
			continue
		}
		if len(out) == 0 || out[len(out)-1].Schema != database {
			if keys, err = s.PrimaryKeys(ctx, database); err != nil {
				return nil, err
			}
		}
		name := tablename.Name{Schema: database, Table: table}
		primary, hasUniqueIndex := keys[name]
		t := CapturedTable{Ref: tablename.Ref{Schema: database, Table: table, Caseless: sv.Caseless()}, PrimaryKey: primary, FullMetadata: sv.Vars["binlog_row_metadata"] == "FULL"}
		for _, a := range c.defs.tableNamed(sv, name).Aliases("") {
			t.Aliases = append(t.Aliases, a.TableName().WithCaseless(sv.Caseless()))
		}
		if hasUniqueIndex && len(primary) == 0 {
			promoted = append(promoted, name)
			promotedAt = append(promotedAt, len(out))
		}
		out = append(out, t)
	}
	err = cat.Each(s, promoted, func(i int, def *ddl.Table) error {
		if def != nil {
			out[promotedAt[i]].UniqueKey = catalog.PromotedKey(def)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}
