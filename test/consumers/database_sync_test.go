//go:build integration

package consumers

import (
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestDatabaseSync(t *testing.T) {
	t.Run("mysql", func(t *testing.T) { testDatabaseSync(t, "mysql", startMySQL(t)()) })
	t.Run("postgres", func(t *testing.T) {
		testenv.FullOnly(t)
		testDatabaseSync(t, "postgres", startPostgres(t)())
	})
}

func testDatabaseSync(t *testing.T, target string, db database) {
	m := newIdleMirror(t, target, createTables+";"+createEveryType(mysqlTypes), "")
	m.exec(m.expand(readFile(t, "testdata/applications.sql")))
	m.configure(m.expand(applicationRules))
	for range 2 {
		if report := m.syncDatabase(db); report != "" {
			t.Errorf("a new copy has differences:\n%s", report)
		}
	}
	(&databaseCopy{jdbcSink{t: t}, db, m}).requireManualTypes(mysqlTypes, "every_type")

	m.exec(`CREATE TABLE t (id BIGINT PRIMARY KEY, big BIGINT UNSIGNED, money DECIMAL(12, 4), cents INT, coarse DECIMAL(5, 1),
		born DATETIME, seen DATE, news INT, required TEXT, ` + "`it's $$ É%s`" + ` INT NOT NULL);
		CREATE TABLE rekeyed (id INT PRIMARY KEY)`)
	db.apply(`CREATE TABLE t (id INT PRIMARY KEY, big BIGINT DEFAULT 7, money DECIMAL(38, 2), cents DECIMAL(38, 2), coarse DECIMAL(40, 3),
		born DATE, seen TIMESTAMP(6), news TEXT, required BIGINT NOT NULL, gone INT);
		CREATE TABLE rekeyed (old_id INT PRIMARY KEY)`)
	report := m.syncDatabase(db)
	inMySQL := strings.NewReplacer("numeric", "decimal", "timestamp", "datetime")
	for column, want := range map[string]string{
		"id": "bigint", "big": "decimal(20,0)", "money": "decimal(40,4)", "cents": "decimal(38,2)", "coarse": "decimal(40,3)",
		"born": "datetime(6)", "seen": "datetime(6)", "news": "text", "it's $$ É%s": "bigint",
	} {
		if got := db.typeOf("t", column); inMySQL.Replace(got) != want {
			t.Errorf("%s is %s, want %s", column, got, want)
		}
	}
	for _, want := range []string{"t.money: becomes", "t.cents: is", "t.seen: is", "t.news: is text", "t.required: is", "t.gone: is not published", "rekeyed.id: the primary key"} {
		if !strings.Contains(report, want) {
			t.Errorf("the report lacks %q:\n%s", want, report)
		}
	}
	if again := m.syncDatabase(db); strings.Contains(again, "becomes") || strings.Contains(again, "coarse") {
		t.Errorf("a second run reports:\n%s", again)
	}
	db.apply("INSERT INTO t (id, required, gone) VALUES (1, 1, 1)")
	if got := db.rows()["t"][0]["big"]; got != "7" {
		t.Errorf("a widened column has the default %v", got)
	}

	m.configure("debezium: {field.name.adjustment.mode: avro}")
	m.syncDatabase(db)
	if got := db.typeOf("backslash", "a_b"); got != "bigint" {
		t.Errorf("a column with an adjusted name has the type %q", got)
	}
}

func TestMySQLSyncWithWideTablesAndKeys(t *testing.T) {
	testenv.FullOnly(t)
	script := "CREATE TABLE z (id VARCHAR(700) PRIMARY KEY)"
	for columns := 194; columns <= 200; columns++ {
		script += fmt.Sprintf("; CREATE TABLE wide%d (id INT PRIMARY KEY", columns)
		for i := range columns {
			script += fmt.Sprintf(", c%d VARCHAR(5)", i)
		}
		script += ")"
	}
	m, db := newIdleMirror(t, "mysql", script, ""), startMySQL(t)()
	db.apply("CREATE TABLE z (id VARCHAR(700) PRIMARY KEY)")
	sql, warnings := m.runRecipe("--sync")
	if report := db.apply(sql); report != "" || !strings.Contains(warnings, "wide200") || db.typeOf("wide194", "c0") != "longtext" {
		t.Errorf("want only the widest tables left out:\n%s\n%s", warnings, report)
	}
}

// syncDatabase runs the output of recipe --sync, and returns the differences that it reports.
func (m *mirror) syncDatabase(db database) string {
	script, _ := m.runRecipe("--sync")
	return db.apply(script)
}
