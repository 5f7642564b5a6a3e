package tableread

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Indexes returns, for each table that has one, an index that finds rows by the given columns
// without reading others. It costs one query for each database.
func (r *Reader) Indexes(ctx context.Context, columns map[tablename.Name][]string) (map[tablename.Name]string, error) {
	found := map[tablename.Name]string{}
	return found, r.use(ctx, "", func(l *link) error {
		if err := l.forMetadata(ctx); err != nil {
			return err
		}
		// An expression counts as a column that matches none. MariaDB cannot search a unique hash.
		const indexes = "SELECT TABLE_NAME, INDEX_NAME, MAX(NON_UNIQUE), GROUP_CONCAT(IFNULL(COLUMN_NAME, ' ') ORDER BY SEQ_IN_INDEX SEPARATOR '\\0') FROM information_schema.STATISTICS"
		const searchable = " AND (INDEX_NAME='PRIMARY' OR INDEX_TYPE IN ('BTREE', 'LSMTREE'))"
		const visible = " /*!80000 AND IS_VISIBLE='YES' */ /*M!100600 AND IGNORED='NO' */"
		for _, part := range byDatabase(slices.Collect(maps.Keys(columns))) {
			rows, err := l.Query(ctx, indexes+whereTables(part)+searchable+visible+" GROUP BY 1, 2")
			if err != nil {
				return err
			}
			for _, row := range rows {
				name := tablename.Name{Schema: part[0].Schema, Table: row[0]}
				if serves(strings.Split(row[3], "\x00"), row[2] == "0", columns[name]) {
					found[name] = row[1]
				}
			}
		}
		return nil
	})
}

// serves reports whether an index begins with all of some columns, or is unique in a part of them.
func serves(index []string, unique bool, columns []string) bool {
	for i, part := range index {
		if !lists.ContainsFold(columns, part) {
			return i == len(columns)
		}
	}
	return unique || len(index) == len(columns)
}

// Exists reports whether any row matches q.Where, with one statement and without a definition.
func (r *Reader) Exists(ctx context.Context, q Query) (found bool, err error) {
	q.Timeout = MinTimeout
	table := q.Table.Quoted()
	err = r.use(ctx, "", func(l *link) error {
		s := selection{link: l, q: &q, def: new(Definition), chunk: new(Chunk), evaluates: true}
		return s.run(ctx, "SELECT 1 FROM "+table+forceIndex(q.Index)+s.condition("WHERE")+" LIMIT 1", func([]snapshot.Field) error {
			found = true
			return nil
		})
	})
	return found, err
}
