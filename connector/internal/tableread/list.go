package tableread

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// List returns the visible captured tables that match wanted, in name order, and
// the grants that are missing to see all such tables.
func (r *Reader) List(ctx context.Context, uuid string, wanted *tablefilter.Filter) (names []tablename.Name, grants []string, err error) {
	err = r.use(ctx, uuid, func(l *link) error {
		if names, err = l.list(ctx, r.Captured.For(l.server.Caseless), wanted.For(l.server.Caseless)); err == nil {
			grants, err = l.MissingGrants(ctx, wanted)
		}
		return err
	})
	if len(grants) > 0 {
		r.Close() // global grants apply to new sessions only
	}
	return names, grants, err
}

func (l *link) list(ctx context.Context, captured, wanted *tablefilter.Filter) (names []tablename.Name, err error) {
	if err := l.forMetadata(ctx); err != nil {
		return nil, err
	}
	schemas, err := l.Query(ctx, "SELECT SCHEMA_NAME FROM information_schema.SCHEMATA")
	if err != nil {
		return nil, err
	}
	for _, row := range schemas {
		schema := row[0]
		if tablefilter.IsSystem(schema) || !captured.MatchSchema(schema) || !wanted.MatchSchema(schema) {
			continue
		}
		tables, err := l.Query(ctx, "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA="+Literal(schema)+
			" AND TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED')")
		if err != nil {
			return nil, err
		}
		for _, t := range tables {
			if captured.Match(t[0], t[1]) && wanted.Match(t[0], t[1]) {
				names = append(names, tablename.Name{Schema: t[0], Table: t[1]})
			}
		}
	}
	slices.SortFunc(names, tablename.Compare)
	return slices.Compact(names), nil
}

// Denied returns the GRANT statement for each of these tables that the server refuses to open.
// It refuses that whether or not the table exists.
func (r *Reader) Denied(ctx context.Context, uuid string, names []tablename.Name) (map[tablename.Name]string, error) {
	grants := map[tablename.Name]string{}
	return grants, r.use(ctx, uuid, func(l *link) error {
		if err := l.forMetadata(ctx); err != nil {
			return err
		}
		for _, name := range names {
			_, err := l.Query(ctx, openTable(name, "1"))
			switch mysqldial.ServerCode(err) {
			case mysql.ER_TABLEACCESS_DENIED_ERROR, mysql.ER_DBACCESS_DENIED_ERROR:
				grants[name] = l.GrantOn(ctx, name)
			case mysql.ER_NO_SUCH_TABLE, mysql.ER_BAD_DB_ERROR:
			default:
				if err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// Missing returns those of the patterns without wildcards that name no captured table. It omits
// those that may exist, because the server refuses to open them for lack of a grant.
func (r *Reader) Missing(ctx context.Context, patterns []string) (missing []string, err error) {
	wanted, err := tablefilter.New(patterns)
	if err != nil {
		return nil, err
	}
	err = r.use(ctx, "", func(l *link) error {
		missing = nil
		captured := r.Captured.For(l.server.Caseless)
		names, err := l.list(ctx, captured, wanted.For(l.server.Caseless))
		if err != nil {
			return err
		}
		for _, pattern := range patterns {
			one := tablefilter.Named([]string{pattern}).For(l.server.Caseless)
			if slices.ContainsFunc(names, func(n tablename.Name) bool { return one.MatchName(n) }) {
				continue
			}
			schema, table := one.Ranges()[0].Names()
			_, err := l.Query(ctx, openTable(tablename.Name{Schema: schema, Table: table}, "1"))
			code := mysqldial.ServerCode(err)
			if err != nil && code == 0 {
				return err
			}
			if code == mysql.ER_NO_SUCH_TABLE || code == mysql.ER_BAD_DB_ERROR || !captured.Match(schema, table) {
				missing = append(missing, pattern)
			}
		}
		return nil
	})
	return missing, err
}

// Empty reports whether the databases in which wanted can match have no visible table at
// all. If there is no such database but there are others, a pattern is probably mistyped,
// and the result is false.
func (r *Reader) Empty(ctx context.Context, uuid string, wanted *tablefilter.Filter) (empty bool, err error) {
	err = r.use(ctx, uuid, func(l *link) (err error) {
		empty, err = l.empty(ctx, r.Captured.For(l.server.Caseless), wanted.For(l.server.Caseless))
		return err
	})
	return empty, err
}

func (l *link) empty(ctx context.Context, captured, wanted *tablefilter.Filter) (bool, error) {
	if err := l.forMetadata(ctx); err != nil {
		return false, err
	}
	schemas, err := l.Query(ctx, "SELECT SCHEMA_NAME FROM information_schema.SCHEMATA")
	if err != nil {
		return false, err
	}
	var matched, others bool
	for _, row := range schemas {
		switch schema := row[0]; {
		case tablefilter.IsSystem(schema):
		case !captured.MatchSchema(schema) || !wanted.MatchSchema(schema):
			others = true
		default:
			matched = true
			tables, err := l.Query(ctx, "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA="+Literal(schema)+" AND TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED') LIMIT 1")
			if err != nil || len(tables) > 0 {
				return false, err
			}
		}
	}
	return matched || !others, nil
}

// Estimate returns the server's row count estimates for tables.
// It omits the rest once a query takes longer than MinTimeout.
func (r *Reader) Estimate(ctx context.Context, uuid string, names []tablename.Name) map[tablename.Name]int64 {
	return r.Statistic(ctx, uuid, "TABLE_ROWS", names)
}

// Statistic is Estimate for any numeric column of information_schema.TABLES.
func (r *Reader) Statistic(ctx context.Context, uuid, column string, names []tablename.Name) map[tablename.Name]int64 {
	ctx, cancel := silence.Limit(ctx, MinTimeout)
	defer cancel()
	estimates := map[tablename.Name]int64{}
	_ = r.use(ctx, uuid, func(l *link) error { // reading the tables reports lasting errors
		if err := l.forMetadata(ctx); err != nil {
			return err
		}
		if !l.server.MariaDB && l.server.Version >= 80003 {
			// Cached statistics can be a day old, and refreshing the cache is a write.
			if _, err := l.Query(ctx, "SET SESSION information_schema_stats_expiry=0"); err != nil {
				return err
			}
		}
		for _, part := range byDatabase(names) {
			rows, err := l.Query(ctx, "SELECT TABLE_NAME, "+column+" FROM information_schema.TABLES"+whereTables(part))
			if err != nil {
				return err
			}
			for _, row := range rows {
				estimates[tablename.Name{Schema: part[0].Schema, Table: row[0]}], _ = strconv.ParseInt(row[1], 10, 64) // NULL counts as 0
			}
		}
		return nil
	})
	return estimates
}

// byDatabase divides tables into lists for whereTables.
func byDatabase(names []tablename.Name) (parts [][]tablename.Name) {
	open := map[string]int{}
	for _, name := range names {
		i, found := open[name.Schema]
		if !found || len(parts[i]) == maxLookup {
			i = len(parts)
			open[name.Schema] = i
			parts = append(parts, nil)
		}
		parts[i] = append(parts[i], name)
	}
	return parts
}

// whereTables selects some tables of one database in information_schema.
func whereTables(names []tablename.Name) string {
	where := " WHERE TABLE_SCHEMA=" + Literal(names[0].Schema)
	if len(names) == 1 { // old servers avoid a directory scan only for "="
		return where + " AND TABLE_NAME=" + Literal(names[0].Table)
	}
	var tables []string
	for _, name := range names {
		tables = append(tables, Literal(name.Table))
	}
	return where + " AND TABLE_NAME IN (" + strings.Join(tables, ",") + ")"
}
