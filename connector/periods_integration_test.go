//go:build integration

package connector

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestDeclaredPeriods(t *testing.T) {
	s := testenv.MySQL(t, "mariadb")
	db := s.Database()
	exec := executor(t, s.Connect(db))
	exec("CREATE TABLE implicit (id INT PRIMARY KEY) WITH SYSTEM VERSIONING")
	exec(`CREATE TABLE t (id INT PRIMARY KEY, v INT, valid_from TIMESTAMP(6) AS ROW START, valid_to TIMESTAMP(6) AS ROW END,
		PERIOD FOR SYSTEM_TIME (valid_from, valid_to)) WITH SYSTEM VERSIONING`)

	c := newConnectorWith(t, s, func(o *Options) { o.Config.Versioned = config.VersionedCurrent }, db+".*")
	if tables, err := c.DeclaredPeriods(t.Context()); err != nil || len(tables) != 1 || tables[0].Table != "t" {
		t.Errorf("the tables with declared periods are %v: %v", tables, err)
	}
	from := start(t, c)
	exec("INSERT INTO t (id, v) VALUES (1, 1), (2, 1)", "UPDATE t SET v=2", "DELETE FROM t WHERE id=1", "CREATE TABLE mark (x INT)")
	var changes []string
	for _, row := range rowLines(t, readUntil(t, c, from, marker("mark"))) {
		change, _, _ := strings.Cut(row, " valid_from")
		changes = append(changes, change)
	}
	if got, want := strings.Join(changes, ", "), "i t: id=1 v=1, i t: id=2 v=1, u t: id=1 v=2, u t: id=2 v=2, d t: id=1 v=2"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	err := c.Sample(t.Context(), []tablename.Ref{{Schema: db, Table: "t"}}, 10, func(_ tablename.Ref, e *event.Event, err error) error {
		if err == nil && (e.Rows != 1 || len(e.Table.Key) != 1) {
			t.Errorf("a snapshot has %d rows with key %v", e.Rows, e.Table.Key)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
