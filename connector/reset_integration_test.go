//go:build integration

package connector

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// I6: the history does not apply after a binlog reset, which puts other statements at the same positions.
func TestNamelessBinlogReset(t *testing.T) {
	for _, k := range namelessKinds {
		if k.name != "mysql" && k.name != "mysql84" && k.name != "mariadb" {
			continue
		}
		t.Run(k.name, func(t *testing.T) {
			if k.name != "mariadb" {
				testenv.FullOnly(t)
			}
			s, db := nameless(t, k.kind, []string{}) // private, because its binlog is reset
			sql := s.Connect(db)
			defer func() { _ = sql.Close() }()
			exec := executor(t, sql)
			reset := "RESET BINARY LOGS AND GTIDS"
			if k.kind != "mysql84" {
				reset = "RESET MASTER"
			}
			box := &drawer{}
			open := func() *Connector {
				return newConnectorWith(t, s, func(o *Options) { o.History = schema.NewHistory(box) }, db+".*")
			}
			exec("CREATE TABLE t (a INT, b INT)", reset)
			before := start(t, open())
			exec("ALTER TABLE t CHANGE a p INT, CHANGE b q INT", "INSERT INTO t VALUES (1, 2)", "INSERT INTO t VALUES (1, 2)", "INSERT INTO t VALUES (1, 2)", "CREATE TABLE m1 (x INT)")
			if got := rowLines(t, readUntil(t, open(), before, marker("m1"))); got[0] != "i t: p=1 q=2" {
				t.Fatalf("%v", got)
			}
			exec(reset)
			after := start(t, open())
			if after.Position.File != before.Position.File || after.Position.Offset != before.Position.Offset {
				t.Fatalf("the binlog starts at another position: %v, %v", before.Position, after.Position)
			}
			exec("ALTER TABLE t CHANGE p r INT, CHANGE q s INT", "INSERT INTO t VALUES (3, 4)", "CREATE TABLE m2 (x INT)")
			if got := strings.Join(rowLines(t, readUntil(t, open(), after, marker("m2"))), "; "); got != "i t: r=3 s=4" {
				t.Errorf("in the new log: %s", got)
			}
			// What has been learned of the new log is used.
			saves := box.saves
			if got := strings.Join(rowLines(t, readUntil(t, open(), after, marker("m2"))), "; "); got != "i t: r=3 s=4" || box.saves != saves {
				t.Errorf("again: %s, saved %d times more", got, box.saves-saves)
			}
		})
	}
}

// With names from the binlog only, no history is kept. Missing details are looked up.
func TestSchemaLogKeepsNoHistory(t *testing.T) {
	for _, kind := range gtidKinds {
		t.Run(kind, func(t *testing.T) {
			s := testenv.MySQL(t, kind)
			db := s.Database()
			box := &drawer{}
			c := newConnectorWith(t, s, func(o *Options) { o.History, o.Config.Schema = schema.NewHistory(box), schema.FromLog }, db+".*")
			from := start(t, c)
			for _, q := range []string{"CREATE TABLE " + db + ".t (id INT PRIMARY KEY, done TINYINT(1))", "INSERT INTO " + db + ".t VALUES (1, 1)", "CREATE TABLE " + db + ".ended (x INT)"} {
				s.Exec(q)
			}
			for range 2 {
				es := readUntil(t, c, from, marker(db+".ended"))
				if got := strings.Join(rowLines(t, es), "; "); got != "i t: id=1 done=1" {
					t.Error(got)
				}
				for _, e := range es {
					if e.Kind == event.Rows && e.Table.Columns[1].Logical != event.LogicalBool {
						t.Error("nobody has looked the table up")
					}
				}
			}
			if box.saves != 0 {
				t.Errorf("a history is saved %d times", box.saves)
			}
		})
	}
}
