package connector

import (
	"context"

	"github.com/binlogmq/binlogmq/connector/ddl"
)

// CapturedTable is a captured table with the columns that identify its rows.
type CapturedTable struct {
	TableName
	PrimaryKey   []string
	UniqueKey    []string // the first unique NOT NULL key; set only without a primary key
	FullMetadata bool     // binlog_row_metadata=FULL: the binlog marks UniqueKey as the primary key
}

// CapturedTables lists the captured tables that the account can see, by name.
func (c *Connector) CapturedTables(ctx context.Context) ([]CapturedTable, error) {
	s, sv, err := c.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer s.close()
	s.timeout = readTimeout
	all, err := s.tableNames(ctx)
	if err != nil {
		return nil, err
	}
	filter, cat := c.tables(sv), c.openCatalog(ctx, s.addr, sv)
	var out []CapturedTable
	var keys map[ddl.Name][]string
	for database, table := range all {
		if !filter.Match(database, table) {
			continue
		}
		if len(out) == 0 || out[len(out)-1].Schema != database {
			if keys, err = s.primaryKeys(ctx, database); err != nil {
				return nil, err
			}
		}
		name := ddl.Name{Schema: database, Table: table}
		primary, hasUniqueIndex := keys[name]
		t := CapturedTable{TableName: TableName{database, table, sv.caseless()}, PrimaryKey: primary, FullMetadata: sv.vars["binlog_row_metadata"] == "FULL"}
		if hasUniqueIndex && len(primary) == 0 {
			if t.UniqueKey, err = cat.promotedKey(s, name); err != nil && !refused(err) {
				return nil, err
			}
		}
		out = append(out, t)
	}
	return out, nil
}

// primaryKeys returns the primary key columns of a database's tables. A table
// that has only other unique indexes has an empty entry.
func (s *session) primaryKeys(ctx context.Context, database string) (map[ddl.Name][]string, error) {
	r, err := s.query(ctx, "SELECT TABLE_SCHEMA, TABLE_NAME, INDEX_NAME, COLUMN_NAME FROM information_schema.STATISTICS WHERE NON_UNIQUE=0 AND TABLE_SCHEMA="+literal(database)+" ORDER BY SEQ_IN_INDEX")
	keys := map[ddl.Name][]string{}
	for i := range r.rows() {
		name := ddl.Name{Schema: r.text(i, 0), Table: r.text(i, 1)}
		columns := keys[name]
		if r.text(i, 2) == "PRIMARY" {
			columns = append(columns, r.text(i, 3))
		}
		keys[name] = columns
	}
	return keys, err
}
