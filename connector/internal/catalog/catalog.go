package catalog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/internal/tablepool"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Options configures a Catalog.
type Options struct {
	Server   *source.Server
	Address  string // of Server, for messages
	Dial     func(context.Context) (*source.SQLSession, error)
	End      func(context.Context, *source.SQLSession) (event.Position, error) // returns the end of the binlog
	Captured *tablefilter.Filter
	Narrowed func(tablename.Name) bool // reports whether column rules apply to a table
	Logger   *slog.Logger

	// OnGenerated gets the generated columns of each table that has some.
	OnGenerated func(tablename.Name, ddl.Generated)

	// Warned limits the warnings about ambiguous ENUM or SET values to one per
	// column. If it is nil, there are none.
	Warned *Warnings
}

// Catalog reads the definitions of one server. Methods without a session
// argument use a connection of its own, which it opens at their first call. It
// is not safe for concurrent use.
type Catalog struct {
	// OnLookup, if set, is called before each use of the own connection.
	OnLookup func()

	ctx context.Context
	opt Options
	sv  *source.Server
	s   *source.SQLSession
}

// New returns a Catalog whose queries end with ctx.
func New(ctx context.Context, opt Options) *Catalog {
	return &Catalog{ctx: ctx, opt: opt, sv: opt.Server}
}

// Close closes the Catalog's own connection.
func (k *Catalog) Close() { k.s.Close() }

// WithSession calls f with the own session. It retries once on a new one, because the
// server may have closed an idle connection.
func (k *Catalog) WithSession(f func(*source.SQLSession) error) error {
	if k.OnLookup != nil {
		k.OnLookup()
	}
	for first := true; ; first = false {
		fresh := k.s == nil
		if fresh {
			s, err := k.opt.Dial(k.ctx)
			if err != nil {
				return err
			}
			s.Timeout = source.CatalogTimeout
			k.s = s
		}
		err := f(k.s)
		if err == nil || source.ErrorCode(err) != 0 || errors.Is(err, schema.ErrTooLarge) || fresh || !first {
			return err
		}
		k.s.Close()
		k.s = nil
	}
}

// settle is how long information_schema may lag a logged statement, on servers
// that neither delay the position nor lock the table in the meantime.
const settle = 500 * time.Millisecond

// position returns the end of the binlog.
func (k *Catalog) position(s *source.SQLSession, hideGTIDs bool) (event.Position, error) {
	pos, err := k.opt.End(k.ctx, s)
	if hideGTIDs {
		pos.GTIDs = event.GTIDSet{}
	}
	return pos, err
}

// changeScanner returns the names that statements between two positions may have changed.
type changeScanner func(from, to event.Position, all map[tablename.Name]*ddl.Table) (map[tablename.Name]bool, error)

// Attempts to read definitions that concurrent DDL keeps changing.
const (
	maxCatalogReads = 3
	maxTableReads   = 30
)

// Tables reads the definitions in the schemas that scope selects, or only that of
// table, and returns a binlog position at which all of them are valid. It reads
// again what concurrent DDL changed. Tables that keep changing are omitted.
func (k *Catalog) Tables(hideGTIDs bool, scope func(string) bool, table *tablename.Name, touched changeScanner) (map[tablename.Name]*ddl.Table, event.Position, error) {
	set := k.newDefinitionSet()
	var stale map[tablename.Name]bool // nil: everything
	if table != nil {
		stale = map[tablename.Name]bool{*table: true}
	}
	var before, after event.Position
	for try := 1; ; try++ {
		err := k.WithSession(func(s *source.SQLSession) (err error) {
			if before = after; try == 1 || table != nil {
				if before, err = k.position(s, hideGTIDs); err != nil {
					return err
				}
			}
			if before.GTIDs.IsEmpty() && !k.sv.MariaDB {
				if err := k.awaitDDL(s, stale); err != nil {
					return err
				}
			}
			if err := k.refresh(s, scope, stale, set); err != nil {
				return err
			}
			end, err := k.position(s, hideGTIDs)
			if err == nil {
				after = end
			}
			return err
		})
		if err != nil {
			return nil, after, err
		}
		changed, err := touched(before, after, set.all)
		if err != nil {
			return nil, after, err
		}
		if relevant(changed, scope, table); len(changed) == 0 {
			return set.all, after, nil
		}
		k.opt.Logger.Debug("table definitions changed while being read", "changed", len(changed), "attempt", try)
		switch {
		case table != nil && try == maxTableReads:
			return nil, after, fmt.Errorf("%s: table %s is altered faster than its definition can be read", k.opt.Address, table)
		case table != nil:
		case try == maxTableReads || try >= maxCatalogReads && !fewTables(changed):
			without(set.all, changed)
			return set.all, after, nil
		default:
			stale = changed
		}
	}
}

// fewTables reports whether names is a short list of tables, without databases.
func fewTables(names map[tablename.Name]bool) bool {
	for n := range names {
		if n.Table == "" {
			return false
		}
	}
	return names != nil && len(names) <= 100
}

// awaitDDL waits until information_schema shows the logged statements on names.
// DDL holds its exclusive metadata lock until it is visible, so opening a table
// is an exact barrier. Where that is not possible it waits a fixed time.
func (k *Catalog) awaitDDL(s *source.SQLSession, names map[tablename.Name]bool) error {
	if !fewTables(names) {
		return retry.Sleep(k.ctx, settle)
	}
	for n := range names {
		_, err := s.QueryLocking(k.ctx, showCreateTable(n))
		switch code := source.ErrorCode(err); {
		case err == nil, code == mysql.ER_NO_SUCH_TABLE:
		case code == 0:
			return err
		default:
			return retry.Sleep(k.ctx, settle)
		}
	}
	return nil
}

// relevant filters changed objects to the table, its database, or the scope.
func relevant(changed map[tablename.Name]bool, scope func(string) bool, table *tablename.Name) {
	maps.DeleteFunc(changed, func(n tablename.Name, _ bool) bool {
		if table != nil {
			return n != *table && n != tablename.Name{Schema: table.Schema}
		}
		return !scope(n.Schema)
	})
}

// without discards the changed definitions. A changed table stays listed, so
// that it is not mistaken for one that does not exist.
func without(all map[tablename.Name]*ddl.Table, changed map[tablename.Name]bool) {
	for n := range changed {
		all[n] = tablepool.Omitted
	}
	maps.DeleteFunc(all, func(n tablename.Name, _ *ddl.Table) bool { return changed[tablename.Name{Schema: n.Schema}] })
}

// Read returns the current definitions in scope, or only that of table.
func (k *Catalog) Read(s *source.SQLSession, scope func(string) bool, table *tablename.Name) (map[tablename.Name]*ddl.Table, error) {
	var only map[tablename.Name]bool
	if table != nil {
		only = map[tablename.Name]bool{*table: true}
	}
	set := k.newDefinitionSet()
	return set.all, k.refresh(s, scope, only, set)
}

// tablesPerQuery bounds the size of a result from information_schema.
const tablesPerQuery = 500

// refresh reads the stale tables and databases into set, or all if stale is nil.
func (k *Catalog) refresh(s *source.SQLSession, scope func(string) bool, stale map[tablename.Name]bool, set *definitionSet) error {
	staleTables := map[string][]string{}
	for n := range stale {
		staleTables[n.Schema] = append(staleTables[n.Schema], source.Literal(n.Table))
	}
	query := "SELECT SCHEMA_NAME, DEFAULT_CHARACTER_SET_NAME FROM information_schema.SCHEMATA"
	if databases := slices.Collect(maps.Keys(staleTables)); len(databases) == 1 {
		query += " WHERE SCHEMA_NAME=" + source.Literal(databases[0])
	}
	r, err := s.Query(k.ctx, query)
	if err != nil {
		return err
	}
	set.remove(func(n tablename.Name) bool {
		return stale == nil || stale[n] || stale[tablename.Name{Schema: n.Schema}]
	})
	for i := range r.Rows() {
		name := r.Owned(i, 0)
		database := k.sv.Dialect().Fold(tablename.Name{Schema: name})
		tables, whole := staleTables[database.Schema], stale == nil || stale[database]
		if !scope(name) || !whole && tables == nil {
			continue
		}
		if err := set.add(database, &ddl.Table{Charset: r.Owned(i, 1)}); err != nil {
			return err
		}
		if whole {
			tables = nil
			err := s.Each(k.ctx, "SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA="+source.Literal(name), func(table string) bool {
				tables = append(tables, source.Literal(table))
				return len(tables) <= maxTables
			})
			if err != nil {
				return err
			}
			if len(set.all)+len(tables) > maxTables {
				return set.tooLarge(fmt.Sprintf("the captured databases have more than %d tables", maxTables))
			}
		}
		for batch := range slices.Chunk(tables, tablesPerQuery) {
			in := "= " + source.Literal(name)
			if !whole || len(batch) < len(tables) {
				in += onlyTables(batch)
			}
			if err := k.readTables(s, in, !whole, set); err != nil {
				return err
			}
		}
	}
	return nil
}

// onlyTables returns the last term of a condition that selects tables by their SQL literals.
func onlyTables(literals []string) string {
	if len(literals) == 1 { // old servers avoid a directory scan only for "="
		return " AND TABLE_NAME=" + literals[0]
	}
	return " AND TABLE_NAME IN (" + strings.Join(literals, ",") + ")"
}

// Each calls visit with the current definition of each table, or with nil if the server
// does not show it. Adjacent tables of one database share their queries.
func (k *Catalog) Each(s *source.SQLSession, tables []tablename.Name, visit func(i int, def *ddl.Table) error) error {
	for next := 0; next < len(tables); {
		database := tables[next].Schema
		var batch []string
		for _, n := range tables[next:] {
			if n.Schema != database || len(batch) == tablesPerQuery {
				break
			}
			batch = append(batch, source.Literal(n.Table))
		}
		set := k.newDefinitionSet()
		set.allDefaults = true
		if err := k.readTables(s, "= "+source.Literal(database)+onlyTables(batch), false, set); err != nil && !source.Refused(err) {
			return err
		}
		for range batch {
			if err := visit(next, set.all[k.sv.Dialect().Fold(tables[next])]); err != nil {
				return err
			}
			next++
		}
	}
	return nil
}

// tableBatch completes the definitions of some tables, with one query for all where that is possible.
type tableBatch struct {
	*Catalog
	session *source.SQLSession
	tables  map[tablename.Name]*ddl.Table
}

// readTables adds tables to set. in is the SQL condition that follows the schema
// column. With orderAll, unique keys are ordered even if there is a primary key.
func (k *Catalog) readTables(s *source.SQLSession, in string, orderAll bool, set *definitionSet) error {
	where := " WHERE TABLE_SCHEMA " + in
	r, err := s.Query(k.ctx, "SELECT TABLE_SCHEMA, TABLE_NAME, TABLE_TYPE, TABLE_COLLATION, ENGINE FROM information_schema.TABLES"+where)
	if err != nil {
		return err
	}
	tables := make(map[tablename.Name]*ddl.Table, r.Rows())
	memory := map[tablename.Name]bool{} // tables of the engine whose indexes are hashes by nature
	named := func(i int) tablename.Name { return tablename.Name{Schema: r.Owned(i, 0), Table: r.Owned(i, 1)} }
	for i := range r.Rows() {
		switch kind := r.Text(i, 2); kind {
		case "BASE TABLE", "SYSTEM VERSIONED", "SEQUENCE":
			versioned := kind == "SYSTEM VERSIONED"
			tables[named(i)] = &ddl.Table{Charset: ddl.CharsetOf(r.Owned(i, 3)), InnoDB: r.Text(i, 4) == "InnoDB", Versioned: versioned, RowTimes: versioned,
				Keys: &ddl.Keys{}, Defaults: ddl.DefaultsShown}
			memory[named(i)] = r.Text(i, 4) == "MEMORY"
		}
	}
	if len(tables) == 0 {
		return nil
	}
	batch := &tableBatch{k, s, tables}
	if err := batch.readColumns(where); err != nil {
		return err
	}
	if !k.sv.MariaDB && k.sv.Dialect().Version >= 80000 {
		if err := batch.correctTimestampDefaults(set.allDefaults || len(tables) == 1); err != nil {
			return err
		}
	}
	if err := batch.readIndexes(where, memory); err != nil {
		return err
	}
	if k.sv.MariaDB {
		if err := batch.markJSONColumns(" WHERE CONSTRAINT_SCHEMA " + in); err != nil {
			return err
		}
	}
	maps.DeleteFunc(tables, func(_ tablename.Name, t *ddl.Table) bool { return len(t.Columns) == 0 }) // the account cannot see them
	var unordered []tablename.Name
	for n, t := range tables {
		if t.RowTimes {
			addRowTimes(t)
		}
		if t.Keys.Unordered && (orderAll || !slices.ContainsFunc(t.Columns, func(c ddl.Column) bool { return c.Key > 0 })) {
			unordered = append(unordered, n)
		}
	}
	if err := batch.orderKeys(unordered); err != nil {
		return err
	}
	for n, t := range tables {
		if err := set.add(k.sv.Dialect().Fold(n), t); err != nil {
			return err
		}
	}
	return nil
}

// Databases lists the databases at a binlog position. visible holds the LIKE
// patterns for which the account's grants make the list complete.
func (k *Catalog) Databases(hideGTIDs bool) (databases, visible []string, at event.Position, err error) {
	err = k.WithSession(func(s *source.SQLSession) error {
		databases, visible = nil, nil
		grants, err := s.Privileges(k.ctx, k.sv)
		if source.ErrorCode(err) != 0 {
			return nil // without SHOW GRANTS, the list proves nothing
		}
		if err != nil {
			return err
		}
		for _, r := range slices.Concat(grants.Granted, k.opt.Captured.Ranges(), []tablefilter.Range{tablefilter.LikeSchema("%")}) {
			if pattern := r.SchemaLike(); grants.CanRead(tablefilter.LikeSchema(pattern)) && !slices.Contains(visible, pattern) {
				visible = append(visible, pattern)
			}
		}
		databases, err = s.Databases(k.ctx)
		if err == nil {
			at, err = k.position(s, hideGTIDs)
		}
		return err
	})
	return databases, visible, at, err
}

// NameList is a ddl.Tables that knows only names, to find those that a statement touches.
type NameList map[tablename.Name]*ddl.Table

// Lookup implements ddl.Tables.
func (NameList) Lookup(tablename.Name) (ddl.State, *ddl.Table) { return ddl.Unknown, nil }

// Names implements ddl.Tables.
func (l NameList) Names(schema string) (out []tablename.Name) {
	for n := range l {
		if n.Table != "" && (schema == "" || n.Schema == schema) {
			out = append(out, n)
		}
	}
	return out
}
