//go:build integration

package operations

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const unmatchedCode = "[SINK_RULE_UNMATCHED]"

// misspelling is a protection of $DB.card, which was meant for $DB.cards.
type misspelling struct{ name, tables, destination, sink string }

var misspellings = []misspelling{
	{name: "column rule", sink: "columns: [{table: $DB.card, exclude: [pan]}]"},
	{name: "filter", sink: `filters: [{table: $DB.card, where: "tenant == 1"}]`},
	{name: "sink's exclusion", sink: `tables: ["$DB.*", "!$DB.card"]`},
	{name: "destination's rule", destination: "columns: [{table: $DB.card, exclude: [pan]}]"},
	{name: "destination's exclusion", tables: `, "!$DB.card"`},
}

// cardShop is a file sink on a database that has only the table notes. Its account may read no other database.
type cardShop struct{ ruledSink }

func newCardShop(t *testing.T, kind string) cardShop {
	db := testenv.MySQL(t, kind)
	s := cardShop{ruledSink{newSetup(t, db), db, db.Database()}}
	s.tables, s.user, s.password = s.database+".*", "u"+s.database[len(s.database)-15:], "x"
	account := "'" + s.user + "'@'127.0.0.1'"
	s.exec("CREATE USER "+account+" IDENTIFIED BY 'x'", "GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO "+account, "GRANT SELECT ON $DB.* TO "+account)
	t.Cleanup(func() { s.exec("DROP USER " + account) })
	s.exec("CREATE TABLE $DB.notes (id INT PRIMARY KEY, note TEXT)")
	return s
}

func (s cardShop) with(m misspelling) string {
	s.more = m.destination
	s.set(m.sink)
	return strings.ReplaceAll(strings.Replace(s.text(), `.*"]`, `.*"`+m.tables+"]", 1), "$DB", s.database)
}

func (s cardShop) create(table string) {
	s.exec("CREATE TABLE $DB." + table + " (id INT PRIMARY KEY, pan TEXT, tenant INT)")
}

func (s cardShop) addCard(pan string) {
	s.exec("INSERT INTO $DB.cards SELECT COUNT(*), '" + pan + "', 2 FROM $DB.cards")
}

func (s cardShop) run(t *testing.T, config string, code int, args string, wants ...string) {
	t.Helper()
	holds(t, args, process.Command(t, append(strings.Fields(args), "-c", writeFile(t, config))...).Within(patience).Expect(code), wants...)
}

func (s cardShop) output() string {
	data, _ := os.ReadFile(s.lines) // a sink that never started has no file
	return string(data)
}

func (s cardShop) awaitStop(t *testing.T, p *process.Child) {
	t.Helper()
	p.Await("the stop", patience, func(r *admin.Report) bool {
		d := r.Destinations[0]
		return len(d.Sinks) > 0 && strings.Contains(d.Error+d.Sinks[0].Error, s.database+".cards has a similar name")
	})
	if r := command(t, patience, "", "status", "--require-healthy", "-c", p.ConfigFile()); r.code == 0 || !strings.Contains(r.out, "binlogmq reload") {
		t.Errorf("status exits with %d:\n%s", r.code, r.out)
	}
}

// eachMisspelling runs test with every misspelling in the full tier, and with those named in quick otherwise.
func eachMisspelling(t *testing.T, kind string, quick []string, test func(*testing.T, cardShop, misspelling)) {
	t.Parallel()
	for _, m := range misspellings {
		t.Run(m.name, func(t *testing.T) {
			if !slices.Contains(quick, m.name) {
				testenv.FullOnly(t)
			}
			t.Parallel()
			test(t, newCardShop(t, kind), m)
		})
	}
}

func TestMisspelledProtectionStopsBeforeTheSnapshot(t *testing.T) {
	eachMisspelling(t, "mysql", []string{"column rule", "destination's exclusion"}, func(t *testing.T, s cardShop, m misspelling) {
		s.start = "snapshot"
		s.create("cards")
		s.addCard(secret)
		s.exec("INSERT INTO $DB.notes VALUES (1, 'old note')")
		config := s.with(m)
		for _, args := range []string{"check", "run --once", "run --once", "check"} { // a start must not make the rule look old
			s.run(t, config, 1, args, unmatchedCode, "line ", s.database+".cards has a similar name")
		}
		if s.output() != "" {
			t.Fatalf("published:\n%s", s.output())
		}
		s.run(t, strings.ReplaceAll(config, ".card", ".cards"), 0, "run --once")
		if text := s.output(); !strings.Contains(text, "old note") || strings.Contains(text, secret) {
			t.Errorf("after the correction:\n%s", text)
		}
	})
}

func TestMisspelledProtectionHoldsBackALaterTable(t *testing.T) {
	eachMisspelling(t, "mariadb", []string{"filter", "destination's rule"}, func(t *testing.T, s cardShop, m misspelling) {
		config := s.with(m)
		s.run(t, config, 0, "check")
		p := process.Start(t, config)
		p.AwaitReady()
		s.exec("INSERT INTO $DB.notes VALUES (1, 'before')")
		s.awaitOutput(t, p, "before")
		s.create("cards")
		s.addCard("held row")
		s.exec("INSERT INTO $DB.notes VALUES (2, 'after')")
		s.awaitOutput(t, p, "after")
		p.Kill()

		s.addCard("held row")
		s.exec("INSERT INTO $DB.notes VALUES (3, 'restarted')")
		p = process.Start(t, config)
		if text := s.awaitOutput(t, p, "restarted"); strings.Contains(text, "held row") {
			t.Fatalf("published:\n%s", text)
		}
		holds(t, "status", command(t, patience, "", "status", "-c", p.ConfigFile()).out, s.database+".cards", "may have been meant")

		p.WriteConfig(s.with(misspelling{}))
		process.Command(t, "reload", "-c", p.ConfigFile()).Expect(0)
		s.awaitOutput(t, p, "held row") // the released table is loaded
		settled(t, s.db, p)
		p.Stop()
	})
}

func TestStopEndsWhenTheTableIsCreated(t *testing.T) {
	eachMisspelling(t, "mysql", []string{"sink's exclusion"}, func(t *testing.T, s cardShop, m misspelling) {
		s.create("cards")
		config := s.with(m)
		p := process.Start(t, config)
		s.awaitStop(t, p)
		s.addCard("during the stop")
		s.create("card")
		s.awaitOutput(t, p, "during the stop")
		settled(t, s.db, p)
		p.Stop()

		s.exec("DROP TABLE $DB.card")
		s.addCard("after the drop")
		s.run(t, config, 0, "check")
		s.run(t, config, 0, "run --once")
		holds(t, "the output", s.output(), "after the drop")
	})
}

func TestProtectionOfAnEarlierReleaseStopsNothing(t *testing.T) {
	testenv.FullOnly(t)
	eachMisspelling(t, "mysql", nil, func(t *testing.T, s cardShop, m misspelling) {
		config := s.with(m)
		s.create("cards")
		_, release := testenv.Release(t, "c59c06bf") // 0.9
		process.CommandOf(t, release, "run", "--once", "-c", writeFile(t, config)).Within(patience).Expect(0)
		s.addCard("as before")
		for _, args := range []string{"check", "run --once", "run --once"} {
			s.run(t, config, 0, args)
		}
		holds(t, "the output", s.output(), "as before")
	})
}

func TestReloadRefusesMisspelledProtections(t *testing.T) {
	t.Parallel()
	s := newCardShop(t, "mysql")
	s.create("cards")
	p := process.Start(t, s.with(misspelling{}))
	p.AwaitReady()
	reload := func(code int, m misspelling) string {
		t.Helper()
		p.WriteConfig(s.with(m))
		return process.Command(t, "reload", "-c", p.ConfigFile()).Expect(code)
	}
	for _, m := range misspellings {
		holds(t, m.name, reload(1, m), "SINK_RULE_UNMATCHED", s.database+".cards")
	}
	holds(t, "another database", reload(1, misspelling{tables: `, "!$DBx.cards"`}), s.database+".cards has its name")
	holds(t, "columns", reload(1, misspelling{sink: "columns: [{table: $DB.payments, mask: [pan]}]"}), s.database+".cards has no such rule")
	for _, m := range []misspelling{
		{sink: "columns: [{table: $DB.card, exclude: [pan], if_exists: true}]"},
		{sink: "columns: [{table: $DB.payments, mask: [iban]}]"},
		{tables: `, "!$DB.card", "$DB.cards"`},
		{tables: `, "!$DBx.cards", "$DB.cards"`},
	} {
		reload(0, m)
		s.addCard("published")
		settled(t, s.db, p)
	}
	p.Stop()
}

// I14: a stopped sink delays neither the snapshot nor the changes of another.
func TestMisspelledRuleStopsOnlyItsSink(t *testing.T) {
	t.Parallel()
	s := newCardShop(t, "mysql")
	s.start = "snapshot"
	s.create("cards")
	s.addCard("in the snapshot")
	other := s.lines + "-other"
	p := process.Start(t, s.with(misspellings[0])+fmt.Sprintf("      - {name: other, file: {path: %q, sync: false}}\n", other))
	s.awaitStop(t, p)
	s.addCard("in the binlog")
	process.Eventually(t, "the other sink's rows", patience, func() bool {
		data, _ := os.ReadFile(other)
		return strings.Contains(string(data), "in the snapshot") && strings.Contains(string(data), "in the binlog")
	})
	if s.output() != "" {
		t.Fatalf("published:\n%s", s.output())
	}
	s.create("card")
	s.awaitOutput(t, p, "in the snapshot", "in the binlog")
	p.Stop()
}
