//go:build integration

package operations

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// awaitRow waits until the sink has caught up, and checks that a table has a message with these
// Maxwell data. It returns the last such line.
func (s ruledSink) awaitRow(t *testing.T, p *process.Child, table, data string) string {
	t.Helper()
	settled(t, s.db, p)
	text := s.awaitOutput(t, p, `"table":"`+table+`"`)
	lines := regexp.MustCompile(`.*"table":"`+table+`".*"data":`+regexp.QuoteMeta(data)+`.*`).FindAllString(text, -1)
	if len(lines) == 0 {
		t.Fatalf("%s has no row %s:\n%s", table, data, text)
	}
	return lines[len(lines)-1]
}

func maskedUser(id int) string { return fmt.Sprintf(`{"id":%d,"phone":"********","n":%[1]d}`, id) }

// I16: CREATE TABLE ... SELECT publishes nothing that its original hides.
func TestBackupCopyKeepsItsMasks(t *testing.T) {
	t.Parallel()
	for _, name := range testenv.ByTier([]string{"mysql84 log"}, []string{"mysql84", "mariadb", "mysql84 log", "mysql"}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kind, fromLog := strings.CutSuffix(name, " log")
			s := newRuledSink(t, kind)
			archive := s.db.Database()
			s.exec("DROP TABLE $DB.users_2", "UPDATE $DB.users SET phone = CONCAT(phone, id), password = CONCAT(password, id)")
			s.capture("exclude: [password]")
			if fromLog {
				s.more += "\n    schema: log"
			}
			s.set("codec: maxwell", "columns: [{table: $DB.users, mask: [phone], exclude: [email]}, {table: $DB.released, inherit: false}]",
				"key_columns: [{table: $DB.logins, columns: [password]}]")
			p := process.Start(t, s.text())
			p.AwaitReady()

			s.exec("CREATE TABLE $DB.bak AS SELECT * FROM $DB.users",
				"CREATE TABLE IF NOT EXISTS $DB.subset SELECT id, phone FROM $DB.users",
				"CREATE TABLE $DB.superset SELECT u.*, 7 AS batch FROM $DB.users u",
				"CREATE TABLE $DB.unfilled SELECT * FROM $DB.users LIMIT 0",
				"CREATE TABLE "+archive+".far SELECT * FROM $DB.users", "RENAME TABLE "+archive+".far TO $DB.far",
				"CREATE TABLE $DB.released (phone VARCHAR(20)) SELECT id, 'clear' AS phone FROM $DB.users",
				"CREATE TABLE $DB.unrelated SELECT 1 AS shop, 'clear' AS phone",
				"CREATE TABLE $DB.dumped (id INT, phone VARCHAR(20))", "INSERT INTO $DB.dumped VALUES (1, 'clear')")
			s.insert("unfilled", 4)
			s.insert("far", 5)
			s.awaitRow(t, p, "bak", maskedUser(1))
			s.awaitRow(t, p, "subset", `{"id":1,"phone":"********"}`)
			s.awaitRow(t, p, "superset", `{"id":1,"phone":"********","n":1,"batch":7}`)
			s.awaitRow(t, p, "unfilled", maskedUser(4))
			s.awaitRow(t, p, "far", maskedUser(5))
			s.awaitRow(t, p, "released", `{"id":1,"phone":"clear"}`)
			s.awaitRow(t, p, "unrelated", `{"shop":1,"phone":"clear"}`)
			s.awaitRow(t, p, "dumped", `{"id":1,"phone":"clear"}`)
			holds(t, "the log", p.Log(), "through "+s.database+".users.phone", "inherit: false")

			// A guess never stops anything, whether the sink's rules or the destination's hide too much.
			s.exec("CREATE TABLE $DB.by_phone (PRIMARY KEY (phone)) SELECT id, phone FROM $DB.users",
				"CREATE TABLE $DB.by_password (PRIMARY KEY (n, password(20))) SELECT n, password FROM $DB.users",
				"CREATE TABLE $DB.logins SELECT id, password FROM $DB.users",
				"CREATE TABLE $DB.emails SELECT email FROM $DB.users",
				"CREATE TABLE $DB.passwords SELECT password FROM $DB.users",
				"UPDATE $DB.passwords SET password = CONCAT(password, '!')", "DELETE FROM $DB.passwords", "DELETE FROM $DB.by_phone WHERE id = 3")
			for table, data := range map[string]string{
				"by_phone": `{"id":1,"phone":"********"}`, "by_password": `{"n":1}`, "logins": `{"id":1}`,
				"emails": `{"email":""}`, "passwords": `{"password":""}`,
			} {
				if line := s.awaitRow(t, p, table, data); strings.Contains(line, `"pk.`) {
					t.Errorf("%s has a key: %s", table, line)
				}
			}
			if r := command(t, patience, "", "snapshot", "start", "--wait", "--tables", s.database+".by_*", "-c", p.ConfigFile()); r.code != 0 {
				t.Fatal(r.out, r.errs)
			}
			for table, data := range map[string]string{"by_phone": `{"id":1,"phone":"********"}`, "by_password": `{"n":1}`} {
				if line := s.awaitRow(t, p, table, data); strings.Contains(line, `"pk.`) || !strings.Contains(line, "bootstrap") {
					t.Errorf("the snapshot of %s: %s", table, line)
				}
			}
			s.exec("DROP TABLE $DB.passwords")

			// In the backlog, the original changes, and a copy of a copy replaces it.
			p.Kill()
			s.insert("bak", 6)
			s.exec("CREATE TABLE $DB.later SELECT * FROM $DB.users", "ALTER TABLE $DB.users MODIFY n BIGINT",
				"CREATE TABLE $DB.second SELECT id, phone, batch FROM $DB.superset",
				"DROP TABLE $DB.users", "RENAME TABLE $DB.later TO $DB.users")
			s.insert("users", 7)
			if kind == "mariadb" {
				s.exec("CREATE OR REPLACE TABLE $DB.dumped SELECT * FROM $DB.bak")
			}
			if !fromLog {
				if out := s.expect(t, 0, "preview --tables "+s.database+".second", `"phone":"********"`); strings.Contains(out, secret) {
					t.Errorf("preview leaked:\n%s", out)
				}
			}
			p = process.Start(t, s.text())
			p.AwaitReady()
			s.awaitRow(t, p, "bak", maskedUser(6))
			s.awaitRow(t, p, "later", maskedUser(1))
			s.awaitRow(t, p, "second", `{"id":1,"phone":"********","batch":7}`)
			s.awaitRow(t, p, "users", maskedUser(7))
			p.Stop()
			s.expect(t, 0, "check", "bak inherits a rule", "by_phone: no key, because", "by_password: no key, because", "unprotected in ", s.database+".unrelated")
		})
	}
}

// I16: the original need not be captured, or exist when the copy is read.
func TestBackupCopyOfAnotherDatabase(t *testing.T) {
	t.Parallel()
	s := newRuledSink(t, "mariadb")
	s.tables = s.db.Database() + ".*"
	captured := strings.TrimSuffix(s.tables, "*")
	s.set("codec: maxwell", "columns: [{table: $DB.users, mask: [phone], exclude: [password, email], if_exists: true}]")
	p := process.Start(t, s.text())
	p.AwaitReady()
	s.exec("CREATE TABLE "+captured+"bak SELECT * FROM $DB.users", "CREATE TABLE "+captured+"unrelated SELECT 1 AS shop, 'clear' AS phone")
	s.awaitRow(t, p, "bak", maskedUser(1))
	s.awaitRow(t, p, "unrelated", `{"shop":1,"phone":"clear"}`)
	p.Stop()
	s.exec("CREATE TABLE "+captured+"last ENGINE=MyISAM SELECT * FROM $DB.users", "DROP DATABASE $DB")
	p = process.Start(t, s.text())
	p.AwaitReady()
	s.awaitRow(t, p, "last", maskedUser(1))
	p.Stop()
}

// With schema: log, the originals are looked up. Neither their number nor one that does not exist
// yet makes a copy of an unrelated table.
func TestUnrelatedTableInheritsNothing(t *testing.T) {
	t.Parallel()
	s := newRuledSink(t, "mysql84")
	for i := range 20 {
		s.exec(fmt.Sprintf("CREATE TABLE $DB.shard%d (id INT PRIMARY KEY, phone TEXT)", i))
	}
	s.more += "\n    schema: log"
	s.set("codec: maxwell", `columns: [{table: "$DB.shard*", include: [id]}, {table: $DB.later, include: [id], if_exists: true}, `+
		`{table: $DB.never, include: [id], if_exists: true}]`)
	p := process.Start(t, s.text())
	p.AwaitReady()
	p.Stop()
	s.exec("CREATE TABLE $DB.report SELECT 1 AS shop, 'clear' AS total", "CREATE TABLE $DB.later (id INT PRIMARY KEY)",
		"ALTER TABLE $DB.shard7 ADD note TEXT", "INSERT INTO $DB.shard7 VALUES (1, '"+secret+"', '"+secret+"')",
		"CREATE TABLE $DB.notes SELECT id, note FROM $DB.shard7")
	p = process.Start(t, s.text())
	p.AwaitReady()
	s.awaitRow(t, p, "report", `{"shop":1,"total":"clear"}`)
	s.awaitRow(t, p, "notes", `{"id":1}`)
	p.Stop()
}
