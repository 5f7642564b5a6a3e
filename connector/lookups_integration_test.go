//go:build integration

package connector

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/link"
)

// driftList is an event.DriftRecorder for cascades.
type driftList struct {
	mu     sync.Mutex
	tables map[string]bool
}

func (l *driftList) Record(d event.Drift) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case d.Cause != event.DriftCascade:
	case d.RepairOnly:
		l.tables[d.Table+"?"] = true
	default:
		l.tables[d.Table] = true
	}
}

func (*driftList) Save(context.Context) error { return nil }

// take returns the tables since the last call. "?" marks unknown foreign keys.
func (l *driftList) take() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer clear(l.tables)
	return strings.Join(slices.Sorted(maps.Keys(l.tables)), " ")
}

// lookupWorld is a database that an account with the documented grants reads through a proxy.
type lookupWorld struct {
	t                 *testing.T
	server            *testenv.Server
	db, user, account string
	exec              func(...string)
	link              *link.Link
	drift             *driftList
}

func newLookupWorld(t *testing.T, kind string) *lookupWorld {
	s := testenv.MySQL(t, kind)
	w := &lookupWorld{t: t, server: s, db: s.Database(), link: link.Start(t, s.Addr), drift: &driftList{tables: map[string]bool{}}}
	w.user = account(t, s, w.db, "REPLICATION SLAVE", "REPLICATION CLIENT")
	w.account = w.user + "@'127.0.0.1'"
	w.exec = executor(t, s.Connect(w.db))
	w.exec("GRANT SELECT ON "+w.db+".* TO "+w.account, "CREATE TABLE top (id INT PRIMARY KEY)")
	return w
}

func (w *lookupWorld) connector() *Connector {
	return newConnectorWith(w.t, w.server, func(o *Options) {
		o.Config.Source.Address = []string{w.link.Addr}
		o.Config.Source.User, o.Config.Source.Password = w.user, "x"
		o.Drift = w.drift
	}, w.db+".*")
}

func (w *lookupWorld) addChild(name, parent, rule string) {
	w.exec("CREATE TABLE " + name + " (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES " + parent + " (id) ON DELETE " + rule + ")")
}

func (w *lookupWorld) deleteFromTop() { w.exec("INSERT INTO top VALUES (1)", "DELETE FROM top") }

// statements counts the occurrences of a text, also within batches.
func (w *lookupWorld) statements(text string) int {
	return strings.Count(strings.Join(w.link.Traffic().Commands, "\n"), text)
}

func isDelete(e *event.Event) bool { return e.Kind == event.Rows && e.Op == event.Delete }

func forLookupKinds(t *testing.T, test func(*testing.T, *lookupWorld)) {
	for _, kind := range testenv.ByTier([]string{"mysql", "mariadb"}, []string{"mysql", "mysql57", "mysql84", "mariadb"}) {
		t.Run(kind, func(t *testing.T) { test(t, newLookupWorld(t, kind)) })
	}
}

func TestRulesAreReadOnlyForDescendants(t *testing.T) {
	forLookupKinds(t, func(t *testing.T, w *lookupWorld) {
		w.addChild("middle", "top", "CASCADE")
		w.addChild("leaf", "middle", "CASCADE")
		w.addChild("barrier", "top", "RESTRICT")
		for i := range 10 {
			w.addChild(fmt.Sprint("other", i), "barrier", "CASCADE")
		}
		c := w.connector()
		from := start(t, c)
		w.deleteFromTop()
		w.link.Reset()
		if tables, err := c.Unreadable(t.Context(), nil); len(tables) > 0 || err != nil {
			t.Fatalf("unreadable: %v, %v", tables, err)
		}
		readUntil(t, c, from, isDelete)
		if got := w.drift.take(); got != "leaf middle" {
			t.Errorf("drift for %q", got)
		}
		if listings, opened := w.statements("KEY_COLUMN_USAGE"), w.statements("`other"); listings != 1 || opened > 0 {
			t.Errorf("%d listings of references, and %d statements about other tables", listings, opened)
		}
	})
}

func TestCheckAsksPerDatabase(t *testing.T) {
	forLookupKinds(t, func(t *testing.T, w *lookupWorld) {
		var tables []tablename.Ref
		roundTrips := func(children int) int {
			for len(tables) < children {
				name := fmt.Sprint("t;", len(tables))
				w.exec("CREATE TABLE `" + name + "` (a INT NOT NULL UNIQUE, b INT NOT NULL UNIQUE, at TIMESTAMP NOT NULL DEFAULT '2001-02-03 04:05:06', " +
					"FOREIGN KEY (a) REFERENCES top (id) ON DELETE CASCADE)")
				tables = append(tables, tablename.Ref{Schema: w.db, Table: name})
			}
			c := w.connector()
			w.link.Reset()
			found := fmt.Sprint(c.Check(t.Context()), c.CheckSnapshots(t.Context(), c.opt.Tables))
			if !strings.Contains(found, fmt.Sprint(children+1, " tables can be read")) || strings.Contains(found, "could not") || strings.Contains(found, "without a key") {
				t.Error(found)
			}
			if graph, err := c.UnloggedCascades(t.Context()); err != nil || len(graph.All) != children || graph.All[0].OnDelete != "CASCADE" {
				t.Errorf("foreign keys: %+v, %v", graph, err)
			}
			if captured, err := c.CapturedTables(t.Context()); err != nil || !slices.Equal(captured[0].UniqueKey, []string{"a"}) {
				t.Errorf("captured: %+v, %v", captured, err)
			}
			together := lastDefinition(t, c, tables, 0)
			count := w.link.Traffic().RoundTrips()
			if alone := lastDefinition(t, c, tables[children-1:], 1); !reflect.DeepEqual(together, alone) {
				t.Errorf("read with others: %+v\nread alone: %+v", together, alone)
			}
			return count
		}
		if few, many := roundTrips(2), roundTrips(20); many > few {
			t.Errorf("%d round trips for 2 tables, and %d for 20", few, many)
		}
	})
}

func lastDefinition(t *testing.T, c *Connector, tables []tablename.Ref, rows int) (parts []any) {
	t.Helper()
	err := c.Sample(t.Context(), tables, rows, func(_ tablename.Ref, e *event.Event, err error) error {
		if err == nil {
			parts = []any{e.Table.Name, e.Table.Columns, e.Table.Key, e.Table.UniqueKey}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return parts
}

func TestDescribingATableListsOnlyItsDatabase(t *testing.T) {
	w := newLookupWorld(t, "mysql")
	lastDefinition(t, w.connector(), []tablename.Ref{{Schema: w.db, Table: "top"}}, 1)
	commands := slices.DeleteFunc(w.link.Traffic().Commands, func(c string) bool { return !strings.Contains(c, "SCHEMATA") })
	if len(commands) != 1 {
		t.Fatalf("queries: %q", commands)
	}
	query := commands[0][strings.Index(commands[0], "SELECT"):]
	const table, accessType = 2, 4 // columns of EXPLAIN
	for _, step := range w.server.Query("EXPLAIN " + query) {
		if step[table] == "sch" && (step[accessType] == "const" || step[accessType] == "eq_ref") {
			return
		}
		t.Log(step)
	}
	t.Error("the server does not look up the database by its name")
}

func TestCheckCountsLockedTables(t *testing.T) {
	w := newLookupWorld(t, "mysql")
	w.exec("CREATE TABLE a (id INT PRIMARY KEY)", "CREATE TABLE b LIKE a", "LOCK TABLES b WRITE")
	defer w.exec("UNLOCK TABLES")
	c := w.connector()
	found := fmt.Sprint(c.CheckSnapshots(t.Context(), c.opt.Tables))
	for _, want := range []string{"could not check 1 of 3 tables: " + w.db + ".b is locked", "2 tables can be read"} {
		if !strings.Contains(found, want) || strings.Contains(found, "repair") {
			t.Errorf("want %q in %s", want, found)
		}
	}
}

func TestCheckGivesUpOnManyLockedTables(t *testing.T) {
	testenv.FullOnly(t)
	w := newLookupWorld(t, "mariadb")
	locks := []string{"top WRITE"}
	for i := range 9 {
		w.exec(fmt.Sprintf("CREATE TABLE t%d LIKE top", i))
		locks = append(locks, fmt.Sprintf("t%d WRITE", i))
	}
	w.exec("LOCK TABLES " + strings.Join(locks, ", "))
	defer w.exec("UNLOCK TABLES")
	c := w.connector()
	found := fmt.Sprint(c.CheckSnapshots(t.Context(), c.opt.Tables))
	if waits := w.link.Traffic().Count("LIMIT 0"); waits != 3 || !strings.Contains(found, "could not check 10 of 10 tables") {
		t.Errorf("after %d waits: %s", waits, found)
	}
}

// I17: a cascade must leave a record, also while its foreign key is unknown.
func TestFailedForeignKeyLookupIsRepeated(t *testing.T) {
	w := newLookupWorld(t, "mysql")
	w.addChild("middle", "top", "CASCADE")
	w.addChild("leaf", "middle", "CASCADE")
	c := w.connector()
	c.defs.foreignKeys.RetryDelay = 100 * time.Millisecond
	from := start(t, c)
	w.exec("INSERT INTO top VALUES (2)")
	var locked, sawUnknown bool
	readUntil(t, c, from, func(e *event.Event) bool {
		if !locked && e.Kind == event.Rows { // the stream continues, but new sessions fail
			locked = true
			w.exec("SET sql_log_bin=0", "ALTER USER "+w.account+" ACCOUNT LOCK", "SET sql_log_bin=1")
			w.killSessions()
			w.deleteFromTop()
		}
		if !isDelete(e) {
			return false
		}
		switch got := w.drift.take(); got {
		case "leaf middle":
			return true
		case "?": // all tables; no logged statement may prompt the retry
			sawUnknown = true
			w.exec("SET sql_log_bin=0", "ALTER USER "+w.account+" ACCOUNT UNLOCK", "SET sql_log_bin=1")
			w.deleteFromTop()
		default:
			t.Fatalf("drift for %q", got)
		}
		return false
	})
	if listings := w.statements("KEY_COLUMN_USAGE"); !sawUnknown || listings != 1 {
		t.Errorf("drift for unknown keys: %t; %d listings", sawUnknown, listings)
	}
}

// killSessions ends the account's idle sessions.
func (w *lookupWorld) killSessions() {
	admin := w.server.Connect("")
	for _, row := range w.server.Query("SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND='Sleep' AND USER='" + w.user + "'") {
		_, _ = admin.Execute("KILL " + row[0]) // it may have ended
	}
}

func TestShadowedGrantIsNamed(t *testing.T) {
	forLookupKinds(t, func(t *testing.T, w *lookupWorld) {
		exact := "`" + strings.ReplaceAll(w.db, "_", `\_`) + "`.*"
		w.exec("REVOKE SELECT ON "+w.db+".* FROM "+w.account, "GRANT LOCK TABLES ON "+exact+" TO "+w.account, "GRANT SELECT ON `"+w.db+"%`.* TO "+w.account)
		c := w.connector()
		for _, want := range []int{1, 0} {
			if tables, err := c.Unreadable(t.Context(), []tablename.Ref{{Schema: w.db, Table: "top"}}); len(tables) != want || err != nil {
				t.Errorf("want %d unreadable tables: %v, %v", want, tables, err)
			}
			found := fmt.Sprint(c.CheckSnapshots(t.Context(), c.opt.Tables))
			if strings.Count(found, "GRANT SELECT ON "+exact) != want || strings.Count(found, "SOURCE_PRIVILEGE_MISSING") != want {
				t.Errorf("want %d errors with the grant: %s", want, found)
			}
			w.exec("GRANT SELECT ON " + exact + " TO " + w.account)
		}
	})
}

// On MariaDB, the first change of each parent needs a lookup of its children's rules.
func TestBacklogDoesNotWaitForLaterLookups(t *testing.T) {
	t.Parallel()
	const parents = 20
	w := newLookupWorld(t, "mariadb")
	for i := range parents {
		w.exec(fmt.Sprintf("CREATE TABLE p%d (id INT PRIMARY KEY)", i),
			fmt.Sprintf("CREATE TABLE c%d (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES p%[1]d (id) ON DELETE CASCADE)", i),
			fmt.Sprintf("INSERT INTO p%d VALUES (1)", i))
	}
	c := w.connector()
	from := start(t, c)
	for i := range parents {
		w.exec(fmt.Sprintf("DELETE FROM p%d", i))
	}
	w.link.Reset()
	deletes := 0
	readUntil(t, c, from, func(e *event.Event) bool {
		if e.Kind != event.Rows {
			return false
		}
		deletes++
		if lookups := w.link.Traffic().Count("SHOW CREATE TABLE"); lookups != deletes {
			t.Errorf("delete %d arrived after %d lookups", deletes, lookups)
		}
		return deletes == parents
	})
}
