//go:build integration

package verify

import (
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// I16: a mirror neither fills nor compares a held-back table, and fills it once it is released.
func TestMirrorHoldsBackCopies(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t", "cards")...)
	sink := func(more string) string {
		return p.flatSink("k", "", `mirror: true, `+promptly+`, tables: ["!$DB.cards"`+more+`], filters: [{table: $DB.t, where: "id < 3"}]`)
	}
	p.start("snapshot", sink(""))
	p.endsEqual("k", "t", "1 2")
	p.exec("CREATE TABLE vault LIKE cards", "INSERT INTO vault SELECT * FROM cards", "CREATE TABLE archive LIKE t", "INSERT INTO archive SELECT * FROM t")
	p.endsEqual("k", "archive", "1 2")
	p.catchUp(1)
	p.expectText(p.command(1, "", "verify --admin "+p.child.Admin()).stdout, "SINK_TABLE_HELD_BACK", "$DB.vault", "!k.vault")
	p.child.Await("only a record of the copy", patience, func(r *admin.Report) bool {
		notes := r.Destinations[0].Sinks[0].Notes()
		hasState := slices.ContainsFunc(notes.Tables, func(s admin.TableState) bool { return s.Table == p.db+".vault" })
		return !hasState && len(notes.Drift) == 1 && notes.Drift[0].Cause == "held_back"
	})
	p.holds("k.vault", "")

	p.restartWith(sink(`, "$DB.vault"`))
	p.endsEqual("k", "vault", "1 2 3")
}
