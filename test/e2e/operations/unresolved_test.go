//go:build integration

package operations

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// I16: the table is older than the first start, so only information_schema has its expressions.
func TestComputedColumnsOfAnyInput(t *testing.T) {
	t.Parallel()
	for _, kind := range testenv.ByTier([]string{"mysql84"}, []string{"mysql84", "mysql", "mariadb"}) {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := newRuledSink(t, kind)
			s.tables, s.start = s.database+".clients", "snapshot"
			s.exec("SET NAMES utf8mb4", "CREATE TABLE $DB.clients (id INT PRIMARY KEY, téléphone VARCHAR(99), 邮箱 VARCHAR(99), "+
				"digits VARCHAR(99) AS (REPLACE(téléphone, '#', '')) STORED, login VARCHAR(99) DEFAULT (TRIM(邮箱)), n INT DEFAULT (id + 1))")
			insert := func(id int) {
				s.exec(fmt.Sprintf("INSERT INTO $DB.clients (id, téléphone, 邮箱) VALUES (%d, '%s', '%[2]s')", id, secret))
			}
			insert(1)
			s.set("codec: maxwell", "columns: [{table: $DB.clients, exclude: [téléphone, 邮箱]}]")
			p := process.Start(t, s.text())
			s.awaitOutput(t, p, `"data":{"id":1,"n":2}`)
			insert(2)
			s.awaitOutput(t, p, `"data":{"id":2,"n":3}`)
			p.Stop()
		})
	}
}

func TestAddedSinkStopsAtHiddenColumns(t *testing.T) {
	t.Parallel()
	s := newRuledSink(t, "mysql")
	s.tables = s.database + ".users"
	s.set("columns: [{table: $DB.users, exclude: [password]}]")
	shop := cardShop{s}
	withSink := func(name, rules string) string {
		return fmt.Sprintf("      - {name: %s, file: {path: %q, sync: false}, columns: [%s]}\n", name, s.lines+name, rules)
	}
	published := func() string {
		data, _ := os.ReadFile(s.lines + "added") // a sink that never started has no file
		return string(data)
	}
	shop.run(t, s.text(), 0, "run --once")
	s.insert("users", 4)

	keep := fmt.Sprintf("{table: '%s.users', keep: ['password']}", s.database)
	shop.run(t, s.text()+withSink("added", ""), 1, "check", "SINK_COLUMN_UNDECIDED")
	shop.run(t, s.text()+withSink("added", ""), 1, "run --once", "SINK_COLUMN_UNDECIDED", keep)
	if published() != "" {
		t.Fatalf("published:\n%s", published())
	}
	shop.run(t, s.text()+withSink("added", keep), 0, "run --once")
	holds(t, "the added sink", published(), "password")
}

func TestURLDatabaseNeedsSelectOnAllOfIt(t *testing.T) {
	t.Parallel()
	f := newShortFile(t)
	user := "p" + f.database[max(0, len(f.database)-15):]
	createReplica(f.db, user, "GRANT SELECT ON "+f.database+".t TO "+user)
	defer f.db.Exec("DROP USER " + user)
	f.password = secret
	text := strings.Replace(f.text(), "//"+f.db.ReplUser+":", "//"+user+":", 1)
	f.write("config.yaml", text)
	f.expect(1, tablesRequired, "check")
	lacks(t, "the output", f.expect(1, tablesRequired, "run", "--once"), `"id":2`)
	f.expect(1, "--tables", "init", "mysql://"+user+"@"+f.db.Addr+"/"+f.database, "--force")

	f.write("config.yaml", strings.Replace(text, "start:", "tables: ["+f.database+".t]\n    start:", 1))
	f.expect(0, `"id":2`, "run", "--once")
}
