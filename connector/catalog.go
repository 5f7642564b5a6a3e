package connector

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
	"github.com/binlogmq/binlogmq/connector/internal/tablepool"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/retry"
	"github.com/binlogmq/binlogmq/internal/tablefilter"
)

// catalogOptions configures a Catalog.
type catalogOptions struct {
	Server   *server
	Address  string // of Server, for messages
	Dial     func(context.Context) (*session, error)
	End      func(context.Context, *session) (event.Position, error) // returns the end of the binlog
	Captured *tablefilter.Filter
	Narrowed func(ddl.Name) bool // reports whether column rules apply to a table
	Logger   *slog.Logger

	// Warned limits the warnings about ambiguous ENUM or SET values to one per
	// column. If it is nil, there are none.
	Warned *onces
}

// catalog reads the definitions of one server. Methods without a session
// argument use a connection of its own, which it opens at their first call. It
// is not safe for concurrent use.
type catalog struct {
	ctx context.Context
	opt catalogOptions
	sv  *server
	s   *session
}

// newCatalog returns a Catalog whose queries end with ctx.
func newCatalog(ctx context.Context, opt catalogOptions) *catalog {
	return &catalog{ctx: ctx, opt: opt, sv: opt.Server}
}

// close closes the Catalog's own connection.
func (k *catalog) close() { k.s.close() }

// queryLocking runs a statement that opens a table and so waits for its locks. Other
// queries keep the server's lock timeout, because old servers omit tables from
// information_schema when the wait times out.
func (s *session) queryLocking(ctx context.Context, sql string) (result, error) {
	if _, err := s.query(ctx, fmt.Sprintf("SET SESSION lock_wait_timeout=%d", tableread.LockWait)); err != nil {
		return result{}, err
	}
	r, err := s.query(ctx, sql)
	if err != nil && serverCode(err) == 0 {
		return r, err
	}
	if _, e := s.query(ctx, "SET SESSION lock_wait_timeout=DEFAULT"); e != nil {
		return r, e
	}
	return r, err
}

// ask calls f with the own session. It retries once on a new one, because the
// server may have closed an idle connection.
func (k *catalog) ask(f func(*session) error) error {
	for first := true; ; first = false {
		fresh := k.s == nil
		if fresh {
			s, err := k.opt.Dial(k.ctx)
			if err != nil {
				return err
			}
			s.timeout = readTimeout
			k.s = s
		}
		err := f(k.s)
		if err == nil || serverCode(err) != 0 || errors.Is(err, schema.ErrTooLarge) || fresh || !first {
			return err
		}
		k.s.close()
		k.s = nil
	}
}

// settle is how long information_schema may lag a logged statement, on servers
// that neither delay the position nor lock the table in the meantime.
const settle = 500 * time.Millisecond

// readTimeout bounds a query of information_schema. Old servers open every table to answer it.
const readTimeout = 10 * time.Minute

// position returns the end of the binlog.
func (k *catalog) position(s *session, hideGTIDs bool) (event.Position, error) {
	pos, err := k.opt.End(k.ctx, s)
	if hideGTIDs {
		pos.GTIDs = event.GTIDSet{}
	}
	return pos, err
}

// changeScanner returns the names that statements between two positions may have changed.
type changeScanner func(from, to event.Position, all map[ddl.Name]*ddl.Table) (map[ddl.Name]bool, error)

// Attempts to read definitions that concurrent DDL keeps changing.
const (
	maxCatalogReads = 3
	maxTableReads   = 30
)

// tables reads the definitions in the schemas that scope selects, or only that of
// table, and returns a binlog position at which all of them are valid. It reads
// again what concurrent DDL changed. Tables that keep changing are omitted.
func (k *catalog) tables(hideGTIDs bool, scope func(string) bool, table *ddl.Name, touched changeScanner) (map[ddl.Name]*ddl.Table, event.Position, error) {
	set := k.newDefinitionSet()
	var stale map[ddl.Name]bool // nil: everything
	if table != nil {
		stale = map[ddl.Name]bool{*table: true}
	}
	var before, after event.Position
	for try := 1; ; try++ {
		err := k.ask(func(s *session) (err error) {
			if before = after; try == 1 || table != nil {
				if before, err = k.position(s, hideGTIDs); err != nil {
					return err
				}
			}
			if before.GTIDs.IsEmpty() && !k.sv.mariaDB {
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
func fewTables(names map[ddl.Name]bool) bool {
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
func (k *catalog) awaitDDL(s *session, names map[ddl.Name]bool) error {
	if !fewTables(names) {
		return retry.Sleep(k.ctx, settle)
	}
	for n := range names {
		_, err := s.queryLocking(k.ctx, "SHOW CREATE TABLE "+tableName(n))
		switch code := serverCode(err); {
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
func relevant(changed map[ddl.Name]bool, scope func(string) bool, table *ddl.Name) {
	maps.DeleteFunc(changed, func(n ddl.Name, _ bool) bool {
		if table != nil {
			return n != *table && n != ddl.Name{Schema: table.Schema}
		}
		return !scope(n.Schema)
	})
}

// without discards the changed definitions. A changed table stays listed, so
// that it is not mistaken for one that does not exist.
func without(all map[ddl.Name]*ddl.Table, changed map[ddl.Name]bool) {
	for n := range changed {
		all[n] = tablepool.Omitted
	}
	maps.DeleteFunc(all, func(n ddl.Name, _ *ddl.Table) bool { return changed[ddl.Name{Schema: n.Schema}] })
}

// read returns the current definitions in scope, or only that of table.
func (k *catalog) read(s *session, scope func(string) bool, table *ddl.Name) (map[ddl.Name]*ddl.Table, error) {
	var only map[ddl.Name]bool
	if table != nil {
		only = map[ddl.Name]bool{*table: true}
	}
	set := k.newDefinitionSet()
	return set.all, k.refresh(s, scope, only, set)
}

// tablesPerQuery bounds the size of a result from information_schema.
const tablesPerQuery = 500

// refresh reads the stale tables and databases into set, or all if stale is nil.
func (k *catalog) refresh(s *session, scope func(string) bool, stale map[ddl.Name]bool, set *definitionSet) error {
	r, err := s.query(k.ctx, "SELECT SCHEMA_NAME, DEFAULT_CHARACTER_SET_NAME FROM information_schema.SCHEMATA")
	if err != nil {
		return err
	}
	set.remove(func(n ddl.Name) bool { return stale == nil || stale[n] || stale[ddl.Name{Schema: n.Schema}] })
	staleTables := map[string][]string{}
	for n := range stale {
		staleTables[n.Schema] = append(staleTables[n.Schema], literal(n.Table))
	}
	for i := range r.rows() {
		name := r.owned(i, 0)
		database := k.sv.ddl().Fold(ddl.Name{Schema: name})
		tables, whole := staleTables[database.Schema], stale == nil || stale[database]
		if !scope(name) || !whole && tables == nil {
			continue
		}
		if err := set.add(database, &ddl.Table{Charset: r.owned(i, 1)}); err != nil {
			return err
		}
		if whole {
			tables = nil
			err := s.each(k.ctx, "SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA="+literal(name), func(table string) bool {
				tables = append(tables, literal(table))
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
			in := "= " + literal(name)
			switch {
			case whole && len(batch) == len(tables):
			case len(batch) == 1: // old servers avoid a directory scan only for "="
				in += " AND TABLE_NAME=" + batch[0]
			default:
				in += " AND TABLE_NAME IN (" + strings.Join(batch, ",") + ")"
			}
			if err := k.readTables(s, in, !whole, set); err != nil {
				return err
			}
		}
	}
	return nil
}

// readTables adds tables to set. in is the SQL condition that follows the schema
// column. With orderAll, unique keys are ordered even if there is a primary key.
func (k *catalog) readTables(s *session, in string, orderAll bool, set *definitionSet) error {
	where := " WHERE TABLE_SCHEMA " + in
	r, err := s.query(k.ctx, "SELECT TABLE_SCHEMA, TABLE_NAME, TABLE_TYPE, TABLE_COLLATION, ENGINE FROM information_schema.TABLES"+where)
	if err != nil {
		return err
	}
	tables := make(map[ddl.Name]*ddl.Table, r.rows())
	memory := map[ddl.Name]bool{} // tables of the engine whose indexes are hashes by nature
	named := func(i int) ddl.Name { return ddl.Name{Schema: r.owned(i, 0), Table: r.owned(i, 1)} }
	for i := range r.rows() {
		switch kind := r.text(i, 2); kind {
		case "BASE TABLE", "SYSTEM VERSIONED", "SEQUENCE":
			versioned := kind == "SYSTEM VERSIONED"
			tables[named(i)] = &ddl.Table{Charset: ddl.CharsetOf(r.owned(i, 3)), InnoDB: r.text(i, 4) == "InnoDB", Versioned: versioned, RowTimes: versioned, Keys: &ddl.Keys{}}
			memory[named(i)] = r.text(i, 4) == "MEMORY"
		}
	}
	if len(tables) == 0 {
		return nil
	}
	if err := k.readColumns(s, where, tables); err != nil {
		return err
	}
	if err := k.indexes(s, where, tables, memory); err != nil {
		return err
	}
	if k.sv.mariaDB {
		if err := k.json(s, " WHERE CONSTRAINT_SCHEMA "+in, tables); err != nil {
			return err
		}
	}
	for n, t := range tables {
		if len(t.Columns) == 0 {
			continue // the account cannot see it
		}
		if t.RowTimes {
			t.AddRowTimes()
		}
		if t.Keys.Unordered && (orderAll || !slices.ContainsFunc(t.Columns, func(c ddl.Column) bool { return c.Key > 0 })) {
			if err := k.orderKeys(s, n, t.Keys); err != nil {
				return err
			}
		}
		if err := set.add(k.sv.ddl().Fold(n), t); err != nil {
			return err
		}
	}
	return nil
}

// owned returns a field as a string that does not keep the result in memory.
func (r result) owned(row, col int) string { return strings.Clone(r.text(row, col)) }

// refused reports whether the server says that a table does not exist or that access is denied.
func refused(err error) bool {
	switch serverCode(err) {
	case mysql.ER_DBACCESS_DENIED_ERROR, mysql.ER_TABLEACCESS_DENIED_ERROR, mysql.ER_SPECIFIC_ACCESS_DENIED_ERROR, mysql.ER_NO_SUCH_TABLE, mysql.ER_BAD_DB_ERROR:
		return true
	}
	return false
}

// databases lists the databases at a binlog position. visible holds the LIKE
// patterns for which the account's grants make the list complete.
func (k *catalog) databases(hideGTIDs bool) (databases, visible []string, at event.Position, err error) {
	err = k.ask(func(s *session) error {
		databases, visible = nil, nil
		grants, err := s.tablePrivileges(k.ctx, k.sv)
		if serverCode(err) != 0 {
			return nil // without SHOW GRANTS, the list proves nothing
		}
		if err != nil {
			return err
		}
		for _, r := range slices.Concat(grants.granted, k.opt.Captured.Ranges(), []tablefilter.Range{tablefilter.LikeSchema("%")}) {
			if pattern := r.SchemaLike(); grants.sees(tablefilter.LikeSchema(pattern)) && !slices.Contains(visible, pattern) {
				visible = append(visible, pattern)
			}
		}
		err = s.each(k.ctx, "SELECT SCHEMA_NAME FROM information_schema.SCHEMATA", func(name string) bool {
			databases = append(databases, name)
			return true
		})
		if err == nil {
			at, err = k.position(s, hideGTIDs)
		}
		return err
	})
	return databases, visible, at, err
}
