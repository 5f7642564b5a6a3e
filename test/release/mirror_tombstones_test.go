//go:build integration

package release

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// TestNewTombstonesWaitForTheReplay kills 1.0 after changes whose messages now have a tombstone more. The
// replay must repeat the messages of 1.0 (I5), or the broker would drop the wrong ones. Repairs then add the tombstones.
func TestNewTombstonesWaitForTheReplay(t *testing.T) {
	t.Parallel()
	old, current := checkout(t, release10), process.Binary(t)
	w := newWorkspace(t, testenv.MySQL(t, "mysql"))
	w.sql("CREATE TABLE moved (id INT PRIMARY KEY)", "CREATE TABLE unwrapped (id INT PRIMARY KEY)")
	configure := func(line string) {
		const common = `kafka: { brokers: [$KAFKA], topics: { partitions: 1 } }, topic: "{schema}.{table}", mirror: true, auto_repair: { delay: 100ms, load: 100% }`
		w.configure(`
    tables: [$DB.*]
    sinks:
      - { name: moved, tables: [$DB.moved], codec: flat, key_change: update, ` + common + ` }
      - { name: unwrapped, tables: [$DB.unwrapped], codec: debezium, ` + common + `,
          debezium: { schemas.enable: false, unwrap: { delete.tombstone.handling.mode: rewrite } }, ` + line + ` }`)
		w.write("config.yaml", strings.Replace(w.read("config.yaml"), "meta: {", "meta: { save_interval: 1h,", 1))
	}
	// ids lists the keys of a table's messages. A tombstone has a minus.
	ids := func(table string) (all []string) {
		for _, m := range w.topic("$DB." + table) {
			id := strings.Trim(string(m.Key), `{"id:}`)
			if m.Value == nil {
				id = "-" + id
			}
			all = append(all, id)
		}
		return all
	}
	requireIDs := func(table, want string) {
		t.Helper()
		if got := strings.Join(ids(table), " "); got != want {
			t.Fatalf("the topic of %s has the keys %s, want %s", table, got, want)
		}
	}

	configure("")
	p := w.start(old.binary)
	w.awaitSnapshot(p)
	w.sql("INSERT INTO moved VALUES (1)", "INSERT INTO unwrapped VALUES (1), (2)")
	w.catchUp(p)
	w.sql("UPDATE moved SET id = 2", "DELETE FROM unwrapped WHERE id = 1") // no new topic saves the cursors
	w.catchUp(p)
	p.Kill()
	requireIDs("moved", "1 2")
	requireIDs("unwrapped", "1 2 1")

	out, _ := w.run(current, "check")
	for _, part := range []string{"ENGINE_DEFAULT_CHANGED", "sink unwrapped", "`tombstones: false`", "`tombstones: true`"} {
		if !strings.Contains(out, part) {
			t.Fatalf("check does not print %s:\n%s", part, out)
		}
	}
	configure("tombstones: true")
	p = w.start(current)
	process.Eventually(t, "the tombstone of the old key", patience, func() bool { return slices.Contains(ids("moved"), "-1") })
	w.catchUp(p)
	if replays := strings.Count(p.Log(), "replay with previous settings complete"); replays != 2 {
		t.Errorf("%d sinks have replayed:\n%s", replays, p.Log())
	}
	w.sql("UPDATE moved SET id = 3", "DELETE FROM unwrapped WHERE id = 2")
	w.catchUp(p)
	requireIDs("moved", "1 2 -1 -2 3")
	withValues := slices.DeleteFunc(ids("unwrapped"), func(id string) bool { return id[0] == '-' })
	if got := fmt.Sprint(withValues); got != "[1 2 1 2]" || !slices.Contains(ids("unwrapped"), "-2") {
		t.Errorf("the topic of unwrapped has the keys %s", ids("unwrapped"))
	}
	p.Await("equal tables", patience, func(r *admin.Report) bool {
		return !slices.ContainsFunc(r.Destinations[0].Sinks, func(s admin.Sink) bool {
			tables := s.Notes().Tables
			return len(tables) != 1 || tables[0].State != admin.TableEqual
		})
	})
}

// The line that accepts a new default changes no setting, but a reload must still resume the sink.
func TestReloadAcceptsNewTombstones(t *testing.T) {
	t.Parallel()
	old, current := checkout(t, release10), process.Binary(t)
	w := newWorkspace(t, testenv.MySQL(t, "mysql"))
	w.sql("CREATE TABLE items (id INT PRIMARY KEY)")
	w.configure(`
    tables: [$DB.*]
    sinks:
      - { name: other, file: { path: $DIR/other.jsonl } }
      - { name: unwrapped, kafka: { brokers: [$KAFKA] }, topic: "{schema}.{table}", mirror: true, codec: debezium,
          debezium: { schemas.enable: false, unwrap: { delete.tombstone.handling.mode: rewrite } } }`)
	p := w.start(old.binary)
	w.awaitSnapshot(p)
	w.sql("INSERT INTO items VALUES (1)")
	w.catchUp(p)
	p.Stop()

	p = w.launch(current)
	p.Await("the stop", patience, func(r *admin.Report) bool {
		return slices.ContainsFunc(r.Destinations[0].Sinks, func(s admin.Sink) bool { return strings.Contains(s.Error, "ENGINE_DEFAULT_CHANGED") })
	})
	w.sql("DELETE FROM items")
	w.edit("mirror: true,", "mirror: true, tombstones: true,")
	if out := w.mustRun(current, "reload"); !strings.Contains(out, w.expand("restart sink $DB/unwrapped")) {
		t.Fatalf("reload leaves the sink stopped:\n%s", out)
	}
	process.Eventually(t, "the tombstone", patience, func() bool {
		return slices.ContainsFunc(w.topic("$DB.items"), func(m workload.Message) bool { return m.Value == nil })
	})
}
