//go:build integration

package connector

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// scenario captures one database that has the table t (id, a, b).
type scenario struct {
	t    *testing.T
	s    *testenv.Server
	db   string
	exec func(...string)
	con  *Connector
	from event.Cursor
}

func newScenario(t *testing.T, s *testenv.Server) *scenario {
	t.Helper()
	x := &scenario{t: t, s: s, db: s.Database()}
	x.exec = executor(t, s.Connect(x.db))
	x.exec("CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT)")
	x.restart()
	return x
}

func eachScenario(t *testing.T, kinds []string, f func(*testing.T, *scenario)) {
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) { f(t, newScenario(t, testenv.MySQL(t, kind))) })
	}
}

// restart replaces the connector with one that starts at the end of the binlog
// and has read the table definitions.
func (x *scenario) restart() {
	x.t.Helper()
	x.con = newConnector(x.t, x.s, "latest", x.db+".*")
	x.from = start(x.t, x.con)
	x.read()
}

// read returns the events since the last call. Each call uses a new reader.
func (x *scenario) read() []*event.Event {
	x.t.Helper()
	name := "end_" + strconv.FormatUint(rand.Uint64(), 36)
	x.exec("CREATE TABLE " + name + " (id INT PRIMARY KEY)")
	events := readUntil(x.t, x.con, x.from, marker(name))
	numbered(x.t, events, x.from.Ordinal+1)
	x.from.Position.GTIDs = x.from.Position.GTIDs.Clone()
	for _, e := range events {
		if e.Kind == event.End {
			x.from.Ordinal, x.from.Position.File, x.from.Position.Offset = e.Ordinal, e.File, e.Next
			x.from.Position.GTIDs.Add(e.Txn.GTID)
		}
	}
	return events
}

// expect compares the new row changes and TRUNCATEs with want.
func (x *scenario) expect(want ...string) []*event.Event {
	x.t.Helper()
	var got []string
	var rows event.Scanner
	events := x.read()
	for _, e := range events {
		if c := e.Stmt.First(); c.Action == event.ActionTruncate && c.Object == event.ObjectTable && c.Schema == x.db {
			got = append(got, "truncate "+c.Name)
		}
		if e.Table == nil {
			continue
		}
		for rows.Reset(e); rows.Next(); {
			line := e.Table.Name
			for _, v := range rows.Row().Values() {
				if v.IsNull() {
					continue
				}
				text, err := v.AppendText(nil)
				if err != nil {
					x.t.Fatal(err)
				}
				line += " " + v.Column().Name + "=" + string(text)
			}
			got = append(got, line)
		}
	}
	if !slices.Equal(got, want) {
		x.t.Fatalf("got:\n%.2000s\nwant:\n%.2000s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	return events
}

func TestDDLInStoredProcedures(t *testing.T) {
	testenv.FullOnly(t)
	eachScenario(t, testenv.Kinds, func(t *testing.T, x *scenario) {
		// Each prelude sets the thread flag for the rest of the CALL on some server.
		for _, prelude := range []string{
			"CREATE TEMPORARY TABLE x (i INT); INSERT INTO x VALUES (1)",
			"DROP TABLE IF EXISTS missing",
			"SET @id = CONNECTION_ID()",
			"CREATE TEMPORARY TABLE t (i INT); ALTER TABLE t ADD j INT; TRUNCATE t; DROP TABLE t",
		} {
			x.exec("CREATE PROCEDURE p() BEGIN "+prelude+`;
				ALTER TABLE t MODIFY b INT AFTER id;
				INSERT INTO t (id, a, b) VALUES (1, 2, 3);
				TRUNCATE t;
				CREATE TABLE fresh LIKE t;
				ALTER TABLE fresh CHANGE a price INT, ADD c INT;
				INSERT INTO fresh (id, price) VALUES (2, 5);
				RENAME TABLE t TO stale, fresh TO t;
				INSERT INTO t (id, c) VALUES (3, 6);
				DROP TABLE t, stale;
				CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT);
			END`, "CALL p()", "DROP PROCEDURE p")
			x.expect("t id=1 b=3 a=2", "truncate t", "fresh id=2 price=5", "t id=3 c=6")
		}
	})
}

func TestTemporaryTableShadowsCapturedTable(t *testing.T) {
	eachScenario(t, testenv.ByTier([]string{"mysql57"}, testenv.Kinds), func(t *testing.T, x *scenario) {
		x.exec("CREATE TABLE u (id INT PRIMARY KEY)", "CREATE PROCEDURE p() BEGIN SET @id = CONNECTION_ID(); TRUNCATE t; TRUNCATE u; END")
		shadowed := executor(t, x.s.Connect(x.db))
		shadowed("SET binlog_format=STATEMENT", "CREATE TEMPORARY TABLE t (id INT, a INT, b INT)")
		x.restart() // the new reader has not seen the CREATE
		shadowed("ALTER TABLE t MODIFY b INT AFTER id", "INSERT INTO t VALUES (9, 9, 9)", "CALL p()")
		x.exec("INSERT INTO t VALUES (1, 2, 3)", "CALL p()")
		x.expect("truncate u", "t id=1 a=2 b=3", "truncate t", "truncate u")
		shadowed("ALTER TABLE t ADD c INT, RENAME TO u", "CALL p()")
		x.expect("truncate t")
		shadowed("DROP TABLE u", "CALL p()")
		x.expect("truncate t", "truncate u")
	})
}
