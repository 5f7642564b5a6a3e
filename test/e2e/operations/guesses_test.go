//go:build integration

package operations

import (
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
)

// A backup from before the first start is held back, a template's tables are published, and neither is silent.
func TestGuessesAreVisibleAndAnsweredOnce(t *testing.T) {
	t.Parallel()
	s := newShop(t, "mysql84")
	s.exec("CREATE TABLE $DB.cards_bak LIKE $DB.cards", "INSERT INTO $DB.cards_bak SELECT * FROM $DB.cards",
		"CREATE TABLE $DB.tmp_events (id INT PRIMARY KEY)")
	s.more = "start: snapshot"
	holds(t, "check", s.run(nil, 0, "check"), s.expand("table $DB.cards_bak is held back"))
	holds(t, "run --once", s.run(nil, 1, "run --once"), "SINK_TABLE_HELD_BACK", s.expand("$DB.cards_bak"))
	s.expectRows("cards_bak")

	t.Log("the template was seen empty before this backlog, and counts as that until its first row")
	s.exec("CREATE TABLE $DB.events_1 LIKE $DB.tmp_events", "INSERT INTO $DB.events_1 VALUES (1)",
		"INSERT INTO $DB.tmp_events VALUES (0)", "CREATE TABLE $DB.events_2 LIKE $DB.tmp_events", "INSERT INTO $DB.events_2 VALUES (2)",
		"CREATE TABLE $DB.orders_1 LIKE $DB.orders", "INSERT INTO $DB.orders_1 VALUES (7, 2, 'theirs')", "DROP TABLE $DB.cards_bak")
	p := s.start(process.Options{})
	s.awaitRow(p, "events_1", `{"id":1}`)
	p.CatchUp(s.db, patience)
	holds(t, "the records", s.heldBack(p, "cards_bak", "events_2"), "it was dropped", s.expand(`"!(?only)$DB.tmp_*"`))
	holds(t, "the metrics", p.Get("/metrics"), "binlogmq_sink_held_back_tables{")
	inherits := func(r *admin.Report) bool {
		return slices.ContainsFunc(r.Destinations[0].InheritedRules, func(text string) bool { return strings.Contains(text, ".orders_1") })
	}
	p.Await("the inherited filter", patience, inherits)
	holds(t, "status", s.run(p, 0, "status"), `.orders_*", inherit: false}`) // the database's random name may end with a number

	t.Log("the printed lines load the tables, and cover later ones")
	holds(t, "recover", s.run(p, 1, "recover --choice acknowledge --yes"), "Applied only in part.", "events_2: held_back: only its fix ends this record")
	s.heldBack(p, "events_2")
	s.tables = `"$DB.*", "!$DB.cards", "!(?only)$DB.tmp_*"`
	s.sink = `filters: [{table: $DB.orders, where: "tenant == 1"}, {table: "$DB.orders_*", inherit: false}]`
	p.WriteConfig(s.text())
	s.run(p, 0, "reload")
	s.exec("CREATE TABLE $DB.events_3 LIKE $DB.tmp_events", "INSERT INTO $DB.events_3 VALUES (3)")
	s.awaitRow(p, "events_2", `{"id":2}`)
	s.awaitRow(p, "events_3", `{"id":3}`)
	s.awaitRow(p, "orders_1", `{"id":7,"tenant":2,"note":"theirs"}`)
	s.heldBack(p)
	p.Stop()
}

// A guess never changes a table that is already published, so only check names it.
func TestCheckNamesAPublishedBackup(t *testing.T) {
	t.Parallel()
	s := newShop(t, "mysql84")
	s.exec("CREATE TABLE $DB.cards_bak LIKE $DB.cards")
	excluding := s.tables
	s.tables = `"$DB.*"`
	s.run(nil, 0, "run --once")
	s.tables = excluding
	s.exec("INSERT INTO $DB.cards_bak VALUES (1, 'old')")
	holds(t, "check", s.run(nil, 0, "check"), s.expand("table $DB.cards_bak stays published"), s.expand(`"!$DB.cards_bak"`))
	s.run(nil, 0, "run --once")
	s.expectRows("cards_bak", `{"id":1,"pan":"old"}`)
}
