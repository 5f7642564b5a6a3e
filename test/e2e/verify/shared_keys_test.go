//go:build integration

package verify

import (
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestRowsWithOneMessageKeyAreNeverEqual(t *testing.T) {
	t.Parallel()
	const debezium = "codec: debezium, debezium: {schemas.enable: false"
	oneKey := func(column, a, b string) []string {
		return []string{"CREATE TABLE t (k " + column + " NOT NULL PRIMARY KEY)", "INSERT INTO t VALUES (" + a + "), (" + b + ")"}
	}
	for name, c := range map[string]struct {
		statements      []string
		settings, fixed string
		rows, fix       string
		correction      string // a statement that the fix asks for
	}{
		"repeated hour": {
			statements: []string{inUTC, readings, repeatedHour},
			settings:   "time_zone: Europe/Berlin, key_offsets: false", fixed: "time_zone: Europe/Berlin, key_offsets: true",
			rows: `(1, "2026-10-25 00:30:00.000" UTC) and (1, "2026-10-25 01:30:00.000" UTC)`, fix: "key_offsets: true",
		},
		"milliseconds": {
			statements: oneKey("DATETIME(6)", "'2026-01-01 10:00:00.0001'", "'2026-01-01 10:00:00.0009'"),
			settings:   debezium + ", time.precision.mode: connect}", fixed: debezium + "}",
			rows: `("2026-01-01 10:00:00.000100") and ("2026-01-01 10:00:00.000900")`, fix: "remove debezium.time.precision.mode",
		},
		"character set": {
			statements: oneKey("VARCHAR(2) COLLATE cp932_bin", "0xEEE0", "0xFBFC"),
			settings:   "codec: flat", fixed: "codec: flat", correction: "UPDATE t SET k = 'a' WHERE k = 0xEEE0",
			rows: "(0xEEE0) and (0xFBFC)", fix: "character set cp932",
		},
		"hidden primary key": {
			statements: []string{"CREATE TABLE t (id INT PRIMARY KEY, v INT NOT NULL)", "INSERT INTO t VALUES (1, 0), (2, 0)"},
			settings:   "columns: [{table: $DB.t, hash: [id], hash_secret: pepper}], key_columns: [{table: $DB.t, columns: [v]}]",
			rows:       "(protected) and (protected)", fix: "unique key_columns",
		},
		"merged tables": {
			statements: []string{"CREATE TABLE t (id INT PRIMARY KEY)", "CREATE TABLE u LIKE t", "INSERT INTO t VALUES (1)", "INSERT INTO u VALUES (1)"},
			settings:   `routes: [{table: "$DB.*", topic: $DB.all, unique_keys: false}]`, fixed: `routes: [{table: "$DB.*", topic: $DB.all, unique_keys: true}]`,
			rows: "u (1) and t (1)", fix: "unique_keys: true",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "hidden primary key" && name != "merged tables" {
				testenv.FullOnly(t)
			}
			t.Parallel()
			p := newPipeline(t, testenv.MySQL(t, "mysql"), c.statements...)
			sink := func(settings string) string {
				return `{name: k, kafka: {brokers: [` + testenv.Kafka(t).Bootstrap[0] + `], topics: {partitions: 1}}, ` + settings + ", " + unauditedMirror + "}"
			}
			p.start("snapshot", sink(c.settings))
			s := p.awaitOutcome("t")
			if s.State != admin.TableCannotConverge {
				t.Fatalf("got %+v", s)
			}
			p.expectText(s.Reason+s.Fix, c.rows, c.fix)
			p.says(2, "", "--tables $DB.t", c.rows)
			if c.fixed == "" {
				return
			}
			if c.correction != "" {
				p.exec(c.correction)
				p.control("verify --tables " + p.db + ".t " + repairAll)
			}
			p.restartWith(sink(c.fixed))
			p.reach("k", "t", admin.TableEqual, "")
			p.says(0, "", "--strict", "0 missing")
		})
	}
}
