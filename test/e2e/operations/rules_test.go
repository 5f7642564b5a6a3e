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

// ruledSink is a file sink on the tables users and users_2. $DB is their database.
type ruledSink struct {
	*setup
	db       *testenv.Server
	database string
}

func newRuledSink(t *testing.T, kind string) ruledSink {
	db := testenv.MySQL(t, kind)
	s := ruledSink{newSetup(t, db), db, db.Database()}
	s.tables = s.database + ".*"
	s.exec("CREATE TABLE $DB.users (id INT PRIMARY KEY, password TEXT, phone VARCHAR(20), email VARCHAR(40), n INT)", "CREATE TABLE $DB.users_2 LIKE $DB.users")
	s.insert("users", 1, 2, 3)
	return s
}

func (s ruledSink) exec(statements ...string) {
	for _, sql := range statements {
		s.db.Exec(strings.ReplaceAll(sql, "$DB", s.database))
	}
}

func (s ruledSink) insert(table string, ids ...int) {
	for _, id := range ids {
		s.exec(fmt.Sprintf("INSERT INTO $DB.%s VALUES (%d, '%s', '%[3]s', '%[3]s', %[2]d)", table, id, secret))
	}
}

// set puts settings into the sink, from line 13 of the file.
func (s ruledSink) set(lines ...string) {
	if !strings.HasPrefix(lines[len(lines)-1], "kafka:") {
		lines = append(lines, fmt.Sprintf("file: {path: %q, sync: false}", s.lines))
	}
	s.sink = strings.ReplaceAll(strings.Join(lines, "\n        "), "$DB", s.database)
}

func (s ruledSink) expect(t *testing.T, code int, args string, wants ...string) string {
	t.Helper()
	r := command(t, patience, "", append(strings.Fields(args), "-c", s.file(t))...)
	if r.code != code {
		t.Errorf("%s: exit code %d, want %d", s.sink, r.code, code)
	}
	neat(t, r.out+r.errs)
	holds(t, s.sink, r.out+r.errs, wants...)
	return r.out
}

const protectUsers = `columns: [{table: "$DB.users", exclude: [password], mask: [phone], hash: [email], hash_secret: pepper}]`

func TestCheckLocatesBadRules(t *testing.T) {
	t.Parallel()
	s := newRuledSink(t, "mysql")
	for _, c := range []struct {
		code       int
		rule, want string
	}{
		{1, `columns: [{table: $DB.users, exclude: [pasword]}]`, `unknown column "pasword"`},
		{1, `columns: [{table: $DB.user, exclude: [password]}]`, "users has a similar name"},
		{1, `columns: [{table: $DB.users, mask: [n]}]`, "exclude the column instead"},
		{2, `columns: [{table: $DB.users, mask: [phone], hash: [Phone], hash_secret: pepper}]`, "named twice"},
		{2, `columns: [{table: $DB.users, hash: [email]}]`, "add hash_format: plain"},
		{2, `tables: []`, "the list is empty"},
		{2, `tables: ["!$DB.users", "$DB.*"]`, "the exclusion has no effect"},
		{2, `columns: [{table: $DB.users, hash: [email], hash_secret: ""}]`, "is empty"},
		{2, `routes: [{regex: "(", topic: x}]`, "RE2"},
		{2, `routes: [{regex: "(.*)", topic: x$2}]`, "refers to no group"},
		{1, `routes: [{table: "$DB.*", topic: x, key_field: ID}]`, "collides with a key column"},
		{1, `partitioning: [{columns: [tenant]}]`, "unknown column"},
		{1, `filters: [{where: "n = 1"}]`, "not SQL"},
		{1, `filters: [{where: "phone > 1"}]`, "type mismatch"},
		{2, `filters: [{where: ! (n > 1)}]`, "quote the whole value"},
	} {
		s.set(c.rule)
		s.expect(t, c.code, "check", "line 13: ", c.want)
	}
	kafka := fmt.Sprintf("kafka: {brokers: %q, topics: {partitions: 2}}", testenv.Kafka(t).Bootstrap[0])
	s.set(`partitioning: [{partition: 2}]`, "topic: $DB.all", kafka)
	s.expect(t, 1, "check", "line 13: ", "needs 3 partitions", "may collide")
	s.set(protectUsers, `routes: [{table: "$DB.*", topic: $DB.merged}]`, kafka)
	if out := s.expect(t, 0, "check", ".merged"); strings.Contains(out, "may collide") {
		t.Error(out)
	}
}

func TestPreview(t *testing.T) {
	t.Parallel()
	s := newRuledSink(t, "mariadb")
	s.set(protectUsers, `filters: [{where: "n > 1"}]`, `routes: [{table: "$DB.*", topic: people, key_value: "{table}"}]`, `partitioning: [{partition: 3}]`)
	t.Log(s.expect(t, 0, "preview", "topic: people\n", `{"id":"3","__source":"users"}`, `"phone":"********"`, "no messages from 0 rows"))
	if out := s.expect(t, 0, "preview --json --limit 1 --partitions 4", `"topic":"people","partition":3,"key":{"id":"2"`); strings.Count(out, "\n") != 1 {
		t.Error(out)
	}
	s.expect(t, 2, "preview --sink other", "expected one of: out")
	s.expect(t, 1, "preview --tables no.such", "no published table")
	s.set(`columns: [{table: $DB.users, exclude: [pasword]}]`)
	s.expect(t, 1, "preview", "[SINK_RULE_INVALID]", "line 13: ")
	for _, path := range []string{s.lines, s.meta} {
		if _, err := os.Stat(path); err == nil {
			t.Errorf("preview created %s", path)
		}
	}
}

// Each stop leaks nothing, and loses nothing once the rule is corrected.
func TestRulesStopBeforeTheRow(t *testing.T) {
	t.Parallel()
	s := newRuledSink(t, "mysql")
	rule, filter := protectUsers, `filters: [{where: "10 / (n - 7) != 99"}]`
	s.set(rule, filter)
	p := process.Start(t, s.text())
	p.AwaitReady()
	s.exec("CREATE TABLE $DB.users_new LIKE $DB.users")
	s.insert("users_new", 4)
	settled(t, s.db, p)
	p.Stop()

	s.exec("ALTER TABLE $DB.users RENAME COLUMN phone TO mobile")
	s.insert("users", 5)
	s.exec("RENAME TABLE $DB.users TO $DB.people")
	s.insert("people", 6, 7)
	s.exec("RENAME TABLE $DB.people TO $DB.users", "ALTER TABLE $DB.users DROP password", "DELETE FROM $DB.users WHERE id = 1")
	for _, step := range []struct{ stop, old, new string }{
		{"SINK_FILTER_FAILED", "10 /", "n == 7 || 10 /"},
		{"SINK_RULE_INVALID", "exclude", "if_exists: true, exclude"},
	} {
		s.expect(t, 1, "run", step.stop, ": line 1", "fix: ")
		rule, filter = strings.Replace(rule, step.old, step.new, 1), strings.Replace(filter, step.old, step.new, 1)
		s.set(rule, filter)
	}
	p = process.Start(t, s.text())
	settled(t, s.db, p)
	p.Stop()
	if data, err := os.ReadFile(s.lines); err != nil || strings.Count(string(data), "\n") != 5 || strings.Contains(string(data), secret) {
		t.Errorf("%v\n%s", err, data)
	}
}

func TestRulesProtectTablesInAnotherCase(t *testing.T) {
	t.Parallel()
	s := newRuledSink(t, "mysql")
	s.tables = "!" + s.database + ".payroll"
	s.set(`tables: ["$DB.*", "!$DB.audit"]`, `columns: [{table: "$DB.people", exclude: [password, phone, email]}]`, `filters: [{table: "$DB.PEOPLE", where: "n > 1"}]`)
	s.exec("CREATE TABLE $DB.People LIKE $DB.users")
	p := process.Start(t, s.text())
	p.AwaitReady()
	s.exec("CREATE TABLE $DB.Payroll LIKE $DB.users", "CREATE TABLE $DB.Audit LIKE $DB.users")
	for _, table := range []string{"Payroll", "Audit", "People"} {
		s.insert(table, 1, 2)
	}
	settled(t, s.db, p)
	p.Stop()
	if data, err := os.ReadFile(s.lines); err != nil || strings.Count(string(data), "\n") != 1 || strings.Contains(string(data), secret) {
		t.Errorf("%v\n%s", err, data)
	}
	for where, text := range map[string]string{"log": p.Log(), "check": s.expect(t, 0, "check", "line 14: sinks[0].columns[0].table")} {
		if strings.Count(text, "letter case differs") != 4 || strings.Contains(text, "matches no captured table") {
			t.Errorf("the %s lacks one warning for each pattern:\n%s", where, text)
		}
	}
}
