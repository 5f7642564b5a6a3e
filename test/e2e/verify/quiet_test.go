//go:build integration

package verify

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// A young application has empty tables, tables without a key, cascades and migrations. None of that needs a person.
func TestRoutineWorkIsQuiet(t *testing.T) {
	t.Parallel()
	const ofCart = "cart INT, FOREIGN KEY (cart) REFERENCES carts (id) ON DELETE CASCADE)"
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE carts (id INT PRIMARY KEY, mail TEXT)", "CREATE TABLE items (id INT PRIMARY KEY, "+ofCart,
		"CREATE TABLE tags ("+ofCart, "CREATE TABLE drafts (id INT PRIMARY KEY)", "CREATE TABLE visits (n INT)",
		"INSERT INTO carts VALUES (1, 'a'), (2, 'b')", "INSERT INTO items VALUES (1, 1), (2, 2)", "INSERT INTO visits VALUES (1)")
	changeLogSink := p.kafka("log", "sequenced", "mirror: false")
	p.start("snapshot", p.kafka("k", "sequenced", mirror+quickMirror), changeLogSink)
	p.reach("k", "items", admin.TableEqual, "")
	p.expectText(p.child.Log(), "table=$DB.carts rows=2", "!table=$DB.drafts", "!snapshot table started")

	p.exec("DELETE FROM carts WHERE id=1", "RENAME TABLE drafts TO notes")
	want := "  tables      sink k: 3 equal, 2 without a key\n" +
		"  tables      sink log: 4 drift records (2 cascade, 1 drop, 1 rename), which binlogmq recover lists\n"
	p.child.Await("the status\n"+want, patience, func(*admin.Report) bool { return strings.HasSuffix(p.control("status"), want) })
	p.expectText(p.control("recover"), "table $DB.items: cascade", "table $DB.notes: rename", "table $DB.visits: cannot converge")

	masked := p.kafka("k", "sequenced", mirror+quickMirror+`, tables: ["$DB.*"], columns: [{table: $DB.carts, mask: [mail]}]`)
	p.child.WriteConfig(p.configure("snapshot", masked, changeLogSink))
	p.expectText(p.control("reload"), ": 3 changes\n", "sinks[k].tables: [$DB.*]\n")
	p.expectText(p.child.Get("/api/events")+p.child.Log(), "sinks[k].columns[0].mask", "!mask_length")
}
