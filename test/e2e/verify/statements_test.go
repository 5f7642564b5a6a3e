//go:build integration

package verify

import (
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// tableStatement is DDL on a mirrored table. In its SQL, @ stands for the table's name.
type tableStatement struct {
	table, on string // on is the prefix of the kinds of servers that can run it
	columns   string // they get the rows (0, 10) and (7, 10) as id and n
	sql       string
	field     string
	want      string // the field's values afterwards; "" if nothing may be compared
}

const plainColumns = "id INT PRIMARY KEY, n INT, v INT DEFAULT 5"

var tableStatements = []tableStatement{
	{"stored_column", "", "id INT PRIMARY KEY, n INT, v INT AS (n * 2) STORED", "ALTER TABLE @ MODIFY v INT AS (n * 3) STORED", "v", "30 30"},
	{"virtual_column", "", "id INT PRIMARY KEY, n INT, v INT AS (n * 2) VIRTUAL", "ALTER TABLE @ MODIFY v INT AS (n * 3) VIRTUAL", "v", "30 30"},
	{"made_generated", "", plainColumns, "ALTER TABLE @ MODIFY v INT AS (n * 3) STORED", "v", "30 30"},
	{"added_again", "", plainColumns, "ALTER TABLE @ DROP v, ADD v INT", "v", "null null"},
	{"renumbered", "", "n INT, id INT PRIMARY KEY", "ALTER TABLE @ DROP id, ADD id INT NOT NULL AUTO_INCREMENT", "id", "1 2"},
	{"counted", "", plainColumns, "ALTER TABLE @ MODIFY id INT NOT NULL AUTO_INCREMENT", "id", "1 7"},
	{"deduplicated", "mariadb", plainColumns, "ALTER IGNORE TABLE @ ADD UNIQUE (n)", "id", "0"},
	{"replaced", "mariadb", plainColumns, "CREATE OR REPLACE TABLE @ (" + plainColumns + "); INSERT INTO @ (id) VALUES (3)", "id", "3"},
	{"refilled", "mariadb", plainColumns, "CREATE OR REPLACE TABLE @ (id INT PRIMARY KEY) SELECT 4 id", "id", "4"},
	{"shortened", "", plainColumns, `ALTER TABLE @ PARTITION BY LIST (id) (PARTITION p VALUES IN (0, 7));
		ALTER TABLE @ REORGANIZE PARTITION p INTO (PARTITION q VALUES IN (7))`, "id", "7"},

	{"defaulted", "", plainColumns + ", s VARCHAR(9)", "ALTER TABLE @ ALTER v SET DEFAULT 6; ALTER TABLE @ MODIFY s VARCHAR(9) DEFAULT 'x' COMMENT 'y'", "", ""},
	{"indexed", "", plainColumns, "CREATE INDEX i ON @ (n); ALTER TABLE @ ADD UNIQUE (id, n), DROP INDEX i, ENGINE=InnoDB", "", ""},
}

// awaitValues waits until a table is equal, and a field has these values in its topic.
func (p *pipeline) awaitValues(table, field, want string) {
	p.t.Helper()
	p.child.Await(table+" to have "+want, patience, func(*admin.Report) bool { return p.liveValues("k."+table, field) == want })
	p.reach("k", table, admin.TableEqual, "")
}

// I17: a statement leads to a comparison unless it is known to leave rows and keys alone.
func TestStatementsEndEqual(t *testing.T) {
	for _, kind := range testenv.ByTier([]string{"mariadb"}, []string{"mariadb", "mysql"}) {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			cases := slices.DeleteFunc(slices.Clone(tableStatements), func(c tableStatement) bool { return !strings.HasPrefix(kind, c.on) })
			p := newPipeline(t, testenv.MySQL(t, kind), "CREATE TABLE link (a INT NOT NULL, b INT NOT NULL)")
			for _, c := range cases {
				p.exec("CREATE TABLE "+c.table+" ("+c.columns+")", "INSERT INTO "+c.table+" (id, n) VALUES (0, 10), (7, 10)")
			}
			p.start("snapshot", p.flatSink("k", "partitions: 1", "mirror: true, "+promptly), p.flatSink("plain", "partitions: 1", "tables: [$DB.re*]"))
			p.reach("k", "link", admin.TableCannotConverge, "key")
			before := map[string]admin.TableState{}
			for _, c := range cases {
				before[c.table] = p.reach("k", c.table, admin.TableEqual, "")
			}

			for _, c := range cases {
				p.exec(strings.Split(strings.ReplaceAll(c.sql, "@", c.table), ";")...)
			}
			p.exec("CREATE UNIQUE INDEX u ON link (a, b)", "INSERT INTO link VALUES (2, 2)")
			p.catchUp(2)
			p.awaitValues("link", "a", "2")
			for _, c := range cases {
				if c.want != "" {
					p.awaitValues(c.table, c.field, c.want)
				} else if now := p.reach("k", c.table, admin.TableEqual, ""); !now.Since.Equal(before[c.table].Since) {
					t.Errorf("%s was compared after: %s", c.table, c.sql)
				}
			}
			p.awaitDrift("plain")
		})
	}
}

func TestReplacedDatabaseEndsEqual(t *testing.T) {
	t.Parallel()
	testenv.FullOnly(t)
	p := newPipeline(t, testenv.MySQL(t, "mariadb"), "CREATE TABLE kept (id INT PRIMARY KEY)", "CREATE TABLE gone LIKE kept",
		"INSERT INTO kept VALUES (1)", "INSERT INTO gone VALUES (1)")
	p.start("snapshot", p.flatSink("k", "partitions: 1", "mirror: true, "+promptly))
	p.awaitValues("gone", "id", "1")
	p.exec("CREATE OR REPLACE DATABASE $DB", "CREATE TABLE $DB.kept (id INT PRIMARY KEY)", "INSERT INTO $DB.kept VALUES (2)")
	p.awaitValues("kept", "id", "2")
	p.runPrinted(p.reach("k", "gone", admin.TableNeedsApproval, ""))
	p.child.Await("an empty topic", patience, func(*admin.Report) bool { return p.liveValues("k.gone", "id") == "" })
}

// In a backlog, the source no longer shows the foreign key that led to the dropped table.
func TestCascadeThroughADroppedTable(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	const child = " (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES "
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE top (id INT PRIMARY KEY) SELECT n id FROM "+numbers(2),
		"CREATE TABLE middle"+child+"top (id) ON DELETE CASCADE)", "CREATE TABLE bottom"+child+"middle (id) ON DELETE CASCADE)",
		"INSERT INTO middle SELECT id FROM top", "INSERT INTO bottom SELECT id FROM top")
	sink := p.flatSink("k", "partitions: 1", "mirror: true, "+promptly)
	p.start("snapshot", sink)
	p.awaitValues("bottom", "id", "1 2")
	p.child.Stop()
	p.exec("DELETE FROM top WHERE id = 1", "SET foreign_key_checks = 0", "DROP TABLE middle")
	p.start("latest", sink)
	p.awaitValues("bottom", "id", "2")
}
