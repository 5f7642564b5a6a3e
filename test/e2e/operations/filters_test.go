//go:build integration

package operations

import (
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestFiltersOnColumnsThatSomeTablesLack(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	for _, kind := range []string{"mysql", "mariadb"} {
		t.Run(kind, func(t *testing.T) {
			if kind != "mysql" {
				testenv.FullOnly(t)
			}
			s := newRuledSink(t, kind)
			filters := `{table: "$DB.*", where: "n > 0", if_exists: true}, {skip: [delete], skip_where: "n == 2", if_exists: true}`
			s.set("filters: [" + filters + "]")
			s.exec("CREATE TABLE $DB.quiet (id INT PRIMARY KEY, n INT)", "CREATE TABLE $DB.swapped (id INT PRIMARY KEY, n INT)")
			p := process.Start(t, s.text())
			p.AwaitReady()
			s.exec("CREATE TABLE $DB.plain (id INT PRIMARY KEY)", "INSERT INTO $DB.plain VALUES (2)", "DELETE FROM $DB.plain", "DELETE FROM $DB.users")
			s.insert("users", 0)
			s.exec("ALTER TABLE $DB.users DROP n", "ALTER TABLE $DB.quiet RENAME COLUMN n TO m")
			s.exec("CREATE TABLE $DB.fresh (id INT PRIMARY KEY)", "RENAME TABLE $DB.swapped TO $DB.former, $DB.fresh TO $DB.swapped")
			settled(t, s.db, p)
			p.Stop()

			expectRows := func(table string, want int) {
				t.Helper()
				if rows := s.rows(t, table); len(rows) != want {
					t.Errorf("%s has %d messages, want %d: %s", table, len(rows), want, rows)
				}
			}
			expectRows("plain", 2)
			for _, lost := range []struct {
				table string
				rows  int
			}{{"users", 2}, {"quiet", 0}, {"swapped", 0}} {
				s.exec("INSERT INTO $DB." + lost.table + " (id) VALUES (9)")
				fix := fmt.Sprintf(`{table: "%s.%s", where: "true"}`, s.database, lost.table)
				s.expect(t, 1, "check", `lost column "n"`, fix)
				s.expect(t, 1, "run", "SINK_RULE_INVALID", "has lost column", s.database+"."+lost.table)
				expectRows(lost.table, lost.rows)
				filters += ", " + fix
				s.set("filters: [" + filters + "]")
			}
			p = process.Start(t, s.text())
			settled(t, s.db, p)
			p.Stop()
			expectRows("users", 3)
			expectRows("quiet", 1)
			expectRows("swapped", 1)
		})
	}
}

func TestCheckExplainsDroppedRows(t *testing.T) {
	t.Parallel()
	s := newRuledSink(t, "mysql")
	for setting, warns := range map[string]bool{
		`tables: ["$DB.*"]`:                                false,
		`tables: ["$DB.users"]`:                            true,
		`tables: ["$DB.users*"]`:                           true,
		`skip_unchanged: true`:                             true,
		`filters: [{skip: [snapshot]}]`:                    false,
		`filters: [{skip: [delete], skip_where: "n > 1"}]`: true,
	} {
		s.set("codec: maxwell", setting)
		if out := s.expect(t, 0, "check"); strings.Contains(out, "wait for commit") != warns {
			t.Errorf("%s:\n%s", setting, out)
		}
	}
	s.set(`filters: [{skip: [delete], where: "n > 1"}]`, "codec: maxwell", "maxwell: {output_commit_info: false}")
	out := s.expect(t, 0, "check", `publishes only the rows of all tables where "n > 1", and for those rows no delete`, "skip_where")
	if strings.Contains(out, "wait for commit") {
		t.Error(out)
	}
	s.set(`filters: [{where: "n > 1", if_exists: true}, {where: "typo > 1", if_exists: true}]`)
	out = s.expect(t, 0, "check", `no table has column "typo"`)
	if strings.Contains(out, `no table has column "n"`) {
		t.Error(out)
	}
	s.set(`filters: [{where: "n > 0", skip_where: "n > 1"}, {skip: [delete], skip_where: "", if_exists: true}]`)
	s.expect(t, 2, "check", "requires skip", "must not be empty", "requires where or skip_where")

	kafka := fmt.Sprintf("kafka: {brokers: %q}", testenv.Kafka(t).Bootstrap[0])
	s.set("mirror: true", `partitioning: [{table: $DB.users, columns: [n]}, {columns: [id]}]`, `filters: [{skip: [delete], skip_where: "n > 1"}]`, kafka)
	out = s.expect(t, 0, "check", "users is partitioned by a column outside its key", "cannot cover tables whose filters skip")
	if strings.Contains(out, "users_2 is partitioned") {
		t.Error(out)
	}
}
