//go:build integration

package verify

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

var keepingMirror = strings.Replace(eagerMirror, "every: 0", "every: 0, on_drop: keep", 1)

func TestKeptTables(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"))
	for _, table := range []string{"live", "early", "emptied", "back", "masked"} {
		p.exec("CREATE TABLE "+table+" (id INT PRIMARY KEY, v TEXT)", "INSERT INTO "+table+" VALUES (1, 'a'), (2, 'b')")
	}
	p.start("", p.sinkNamed("k", eagerMirror))
	proof := p.reach("k", "live", admin.TableEqual, "").Since
	p.exec("DROP TABLE early")
	p.reach("k", "early", admin.TableNeedsApproval, "auto_repair.on_drop")

	p.reloadSinks(p.sinkNamed("k", keepingMirror))
	p.exec("DROP TABLE emptied, back", "RENAME TABLE masked TO renamed")
	for _, table := range []string{"early", "emptied", "back", "masked"} {
		p.reach("k", table, admin.TableKept, "2 of its keys")
	}
	if now := p.reach("k", "live", admin.TableEqual, "").Since; !now.Equal(proof) {
		t.Errorf("on_drop has replaced the proof of %s with one of %s", proof, now)
	}
	p.expectText(p.control("status"), "4 kept", "!$DB.early", "!approval", "!--choice delete")
	out := p.control("recover")
	p.expectText(out, "nothing to recover", "table $DB.early: kept", "!approval", "!--choice delete")
	if n := strings.Count(out, p.db+".early"); n != 1 {
		t.Errorf("recover lists a kept table %d times:\n%s", n, out)
	}
	p.awaitDrift("k")
	p.expectText(p.child.Get("/metrics"), "!binlogmq_sink_drift{")
	p.expectText(p.control("recover --choice delete --yes"), "nothing to delete")
	p.runPrinted(p.reach("k", "emptied", admin.TableKept, ""))
	p.awaitForgotten("emptied")
	p.holds("k.emptied", "")

	p.exec("CREATE TABLE back LIKE live", "INSERT INTO back VALUES (3, 'c')")
	p.catchUp(1)
	p.endsEqual("k", "back", "c")
	p.child.Stop()
	p.command(0, "", "run --once")

	masking := p.sinkNamed("k", keepingMirror+", columns: [{table: $DB.masked, mask: [v], if_exists: true}]")
	p.start("", masking)
	p.restartWith(masking)
	p.runPrinted(p.reach("k", "masked", admin.TableNeedsApproval, "column rule"))
	p.awaitForgotten("masked")
	p.holds("k.masked", "")
	p.reach("k", "early", admin.TableKept, "")
	p.holds("k.early", "a b")
}

// Flat messages do not say which table a key belongs to, unlike those of maxwell.
func TestKeptKeysInASharedTopic(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE a (id INT PRIMARY KEY, v TEXT)", "CREATE TABLE b LIKE a", "CREATE TABLE c LIKE a",
		"INSERT INTO a VALUES (1, 'a'), (2, 'a')", "INSERT INTO b VALUES (3, 'b')", "INSERT INTO c VALUES (4, 'c')")
	shared := func(name, codec string) string {
		return strings.NewReplacer("{table}", "all", "every: 0", "every: 1s", "flat", codec).Replace(p.sinkNamed(name, keepingMirror+", unique_keys: false"))
	}
	p.start("snapshot", shared("k", "flat"), shared("m", "maxwell"))
	for _, table := range []string{"b", "c"} {
		p.exec("DROP TABLE " + table)
		for _, sink := range []string{"k", "m"} {
			p.reach(sink, table, admin.TableKept, "")
			proof := p.reach(sink, "a", admin.TableEqual, "").Since
			p.child.Await("an audit", patience, func(*admin.Report) bool { return p.reach(sink, "a", admin.TableEqual, "").Since.After(proof) })
			p.reach(sink, "b", admin.TableKept, "")
		}
	}
	p.expect(0, "", nil)

	t.Log("kept keys hide no others")
	p.unlogged("DELETE FROM a WHERE id = 2")
	waiting := p.reach("k", "a", admin.TableNeedsApproval, "3 of its keys")
	p.holds("k.all", "a a b c")
	p.runPrinted(waiting)
	p.reach("k", "a", admin.TableEqual, "")
	p.holds("k.all", "a")
}
