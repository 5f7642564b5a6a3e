//go:build integration

package verify

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestPurgedCursor(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.NewMySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1)")
	p.start("snapshot", p.kafka("out", "sequenced", ""))
	p.child.Stop()
	p.exec("INSERT INTO t VALUES (2)")
	purge(t, p.mysql)
	p.says(1, "", "", "SOURCE_BINLOG_PURGED", "binlogmq recover -c", "--sink out")
}

func TestNoTableIsEqualAfterAPurge(t *testing.T) {
	t.Parallel()
	testenv.FullOnly(t)
	p := newPipeline(t, testenv.NewMySQL(t, "mysql"), "CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1)")
	sink := p.kafka("k", "sequenced", mirror+"mirror: true, auto_repair: {delay: 100ms}")
	p.start("snapshot", sink)
	p.reach("k", "t", admin.TableEqual, "")
	p.child.Stop()
	p.exec("INSERT INTO t VALUES (2)")
	purge(t, p.mysql)

	p.child = process.Start(t, p.configure("snapshot", sink)+"on_failure: wait\n")
	p.child.Await("the stop", patience, func(r *admin.Report) bool { return r.Destinations[0].Phase == "failed" })
	if out := p.control("status"); strings.Contains(out, "1 equal") {
		t.Errorf("status:\n%s", out)
	}
	p.control("recover --choice snapshot --yes")
	p.reach("k", "t", admin.TableEqual, "")
}

// TestRepairsAGap expects the rows that were deleted in a purged binlog to leave the topic.
func TestRepairsAGap(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.NewMySQL(t, "mysql"), shop...)
	lose := func(id string) {
		p.child.Stop()
		p.exec("DELETE FROM payment WHERE id="+id, "UPDATE payment SET v=v+1")
		purge(t, p.mysql)
	}
	sink := p.kafka("k", "sequenced", mirror+"auto_repair: {delay: 100ms}")
	p.destination = "on_lost_position: snapshot"
	p.start("snapshot", sink)
	lose("1")
	p.start("snapshot", sink)
	p.awaitCopies("k")
	if !testenv.Full() {
		return // the second gap is a slow variant
	}

	// The choice also works for a sink without auto_repair.
	lose("2")
	p.destination, sink = "", p.kafka("k", "sequenced", mirror)
	p.configure("snapshot", sink)
	p.command(0, "", "recover --choice snapshot --yes")
	p.start("snapshot", sink)
	p.awaitDrift("k")
	p.awaitCopies("k")
}

func TestMirrorReportsATableWhoseDropItMissed(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), slices.Concat(threeRows("hidden"), threeRows("logged"), threeRows("kept"))...)
	sink := p.flatSink("k", "", "mirror: true, auto_repair: {delay: 500ms, load: 100%}")
	p.start("snapshot", sink)
	for _, table := range []string{"hidden", "logged", "kept"} {
		p.endsEqual("k", table, "1 2 3")
	}
	p.child.Stop()
	p.unlogged("DROP TABLE hidden")
	p.exec("DROP TABLE logged")
	log := p.command(1, "", "run --once").stderr
	if _, last, _ := strings.Cut(log, "ENGINE_INCOMPLETE"); !strings.Contains(last, ".hidden is not repaired") {
		t.Errorf("the error does not name the table:\n%s", log)
	}

	p.start("snapshot", sink)
	missed := p.reach("k", "hidden", admin.TableCannotConverge, "does not exist")
	waiting := p.reach("k", "logged", admin.TableNeedsApproval, "3 of its keys")
	if log := p.run(0, "", "").stderr; strings.Count(log, "dropped table not verified") != 2 {
		t.Errorf("verify does not name both tables:\n%s", log)
	}
	p.runPrinted(waiting)
	_, missed.Fix, _ = strings.Cut(missed.Fix, "then run: ")
	p.runPrinted(missed)
	p.awaitNotes("only the remaining table", func(n admin.SinkNotes) bool { return len(n.Tables) == 1 && len(n.Drift) == 0 })
	p.holds("k.logged", "")
}

func TestMirrorReportsATableWhoseDropWasPurged(t *testing.T) {
	t.Parallel()
	testenv.FullOnly(t)
	p := newPipeline(t, testenv.NewMySQL(t, "mysql"), slices.Concat(threeRows("dropped"), threeRows("kept"))...)
	p.destination = "on_lost_position: snapshot"
	sink := p.flatSink("k", "", "mirror: true, auto_repair: {delay: 500ms, load: 100%}")
	p.start("snapshot", sink)
	p.endsEqual("k", "dropped", "1 2 3")
	p.endsEqual("k", "kept", "1 2 3")
	p.child.Stop()
	p.exec("DROP TABLE dropped", "DELETE FROM kept WHERE id=1")
	purge(t, p.mysql)

	p.start("snapshot", sink)
	p.reach("k", "dropped", admin.TableCannotConverge, "does not exist")
	p.endsEqual("k", "kept", "2 3")
}

// purge removes all binlog files that hold changes.
func purge(t *testing.T, server *testenv.Server) {
	t.Helper()
	server.Exec("FLUSH BINARY LOGS")
	file, _ := server.LogEnd()
	// The source keeps a file until it notices that its reader has left.
	for deadline := time.Now().Add(time.Minute); server.Query("SHOW BINARY LOGS")[0][0] != file; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the source does not purge its binlog")
		}
		server.Exec("PURGE BINARY LOGS TO '" + file + "'")
	}
}
