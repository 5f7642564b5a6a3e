//go:build integration

package release

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestUpgradeMirror stops the pipeline of a release's init --mirror with drift that is not
// repaired yet, and with deletes that wait. The current binary must repair the former,
// and hold back the latter until they are approved. A table that was equal stays so, without a comparison.
func TestUpgradeMirror(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release03, func(t *testing.T, r release) {
		t.Run("killed", func(t *testing.T) {
			t.Parallel()
			upgradeMirror(t, r, (*process.Child).Kill)
		})
		t.Run("stopped", func(t *testing.T) {
			testenv.FullOnly(t)
			upgradeMirror(t, r, (*process.Child).Stop)
		})
	})
}

func upgradeMirror(t *testing.T, r release, stop func(*process.Child)) {
	w, current := newWorkspace(t, testenv.MySQL(t, "mysql")), process.Binary(t)
	w.sql("CREATE TABLE parent (id INT PRIMARY KEY, p INT) SELECT n id, 0 p FROM " + numbers(120))
	for table, action := range map[string]string{"cascaded": "CASCADE", "nulled": "SET NULL", "emptied": "CASCADE", "truncated": "CASCADE", "dropped": "CASCADE"} {
		w.sql("CREATE TABLE "+table+" (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES parent (id) ON DELETE "+action+")",
			"INSERT INTO "+table+" SELECT id, id FROM parent")
	}
	if r.since(t, release05) { // its cascades delete keys without an approval
		w.sql("ALTER TABLE emptied DROP FOREIGN KEY emptied_ibfk_1")
	}
	w.sql("CREATE TABLE settled (id INT PRIMARY KEY, p INT)")
	w.mustRun(r.binary, "init mysql://$USER@$HOST:$PORT/$DB --mirror --kafka $KAFKA --admin $ADMIN --no-check")
	written := w.read("config.yaml")
	start := func(binary, delay string) *process.Child {
		repair := "auto_repair: { load: 100%, delay: " + delay + " }"
		w.write("config.yaml", strings.NewReplacer("auto_repair: true", repair, "mirror: true", "mirror: true\n        "+repair).Replace(written))
		return w.start(binary)
	}

	p := start(r.binary, "1h")
	w.awaitSnapshot(p)
	if r.since(t, release04) { // a first comparison that is still running would repair the cascade despite the delay
		for _, table := range []string{"cascaded", "nulled", "emptied", "truncated", "dropped"} {
			w.awaitProof(p, table)
		}
	}
	w.sql("SET sql_log_bin = 0", "DELETE FROM emptied", "SET sql_log_bin = 1", "DROP TABLE dropped", "DELETE FROM parent WHERE id = 1")
	if r.since(t, release05) { // it repairs a cascade by its keys, and needs another reason to compare
		w.sql("REPAIR TABLE emptied")
	}
	w.sql("TRUNCATE settled", "INSERT INTO settled VALUES (1, 1)")
	w.saveAndStop(p, (*process.Child).Stop)

	p = start(r.binary, "1s") // before 0.5, after a restart, a cascade compares whole tables
	w.awaitWaitingDeletes(p, "emptied", "dropped")
	w.awaitRepaired(p, "cascaded", "nulled", "truncated", "settled")
	proof := w.awaitProof(p, "settled")
	p.Stop()

	p = start(r.binary, "1h")
	w.sql("DELETE FROM parent WHERE id = 2", "TRUNCATE truncated")
	w.saveAndStop(p, stop)
	w.requireKeys(119, "cascaded", "truncated")
	w.saveFixture(r)
	epochs := w.epochs(r.binary)

	p = start(current, "1s")
	w.awaitWaitingDeletes(p, "emptied", "dropped")
	w.awaitRepaired(p, "cascaded", "nulled", "truncated")
	w.requireMirrored("parent", "cascaded", "nulled", "truncated")
	w.requireKeys(120, "emptied", "dropped")

	w.mustRun(current, "recover --choice delete --yes")
	w.awaitRepaired(p, "emptied", "dropped")
	w.requireKeys(0, "emptied", "dropped")
	if r.since(t, release04) {
		if now := w.awaitProof(p, "settled"); !now.Equal(proof) {
			t.Errorf("the upgrade compared an equal table: its proof is from %s, want %s", now, proof)
		}
	}
	p.Stop()
	if now := w.epochs(current); !slices.Equal(now, epochs) {
		t.Errorf("the epochs changed from %d to %d", epochs, now)
	}
	if got, want := len(w.topic("$DB.parent")), 120+2+2; got != want {
		t.Errorf("parent has %d messages, want %d: its snapshot, and two deletes with their tombstones", got, want)
	}
}

// saveAndStop stops with the cursor saved after all events, so that only the drift records remember them.
func (w *workspace) saveAndStop(p *process.Child, stop func(*process.Child)) {
	w.catchUp(p)
	p.Await("a saved cursor", patience, func(r *admin.Report) bool { return r.Destinations[0].Sinks[0].CursorAge == 0 })
	stop(p)
}

// awaitProof returns when a table was last proven equal.
func (w *workspace) awaitProof(p *process.Child, table string) (proof time.Time) {
	p.Await("a proof for "+table, patience, func(r *admin.Report) bool {
		for _, c := range r.Destinations[0].Sinks[0].Notes().Checked {
			if c.Table == w.name+"."+table {
				proof = c.Equal
			}
		}
		return !proof.IsZero()
	})
	return proof
}

func (w *workspace) awaitWaitingDeletes(p *process.Child, tables ...string) {
	w.t.Helper()
	for _, table := range tables {
		p.Await("the waiting deletes of "+table, patience, func(r *admin.Report) bool {
			return slices.ContainsFunc(w.driftOf(r, table), func(d admin.Drift) bool { return d.NeedsApproval && d.DeletesWaiting > 0 })
		})
	}
}

// epochs lists the saved epochs of the sinks.
func (w *workspace) epochs(binary string) (epochs []int64) {
	var shown struct {
		Cursors []struct{ Sink struct{ Epoch int64 } }
	}
	out := w.mustRun(binary, "cursor show --json")
	if err := json.Unmarshal([]byte(out), &shown); err != nil || len(shown.Cursors) == 0 || shown.Cursors[0].Sink.Epoch == 0 {
		w.t.Fatalf("no epoch in %s: %v", out, err)
	}
	for _, cursor := range shown.Cursors {
		epochs = append(epochs, cursor.Sink.Epoch)
	}
	return epochs
}

// compacted returns the column p by message key, as a consumer of a table's topic has it.
func (w *workspace) compacted(table string) map[string]string {
	rows := map[string]string{}
	for _, m := range w.topic("$DB." + table) {
		if m.Value == nil {
			delete(rows, string(m.Key))
			continue
		}
		var value struct{ Data [1]struct{ P string } }
		if err := json.Unmarshal(m.Value, &value); err != nil {
			w.t.Fatal(err)
		}
		rows[string(m.Key)] = value.Data[0].P
	}
	return rows
}

func (w *workspace) requireKeys(want int, tables ...string) {
	w.t.Helper()
	for _, table := range tables {
		if got := len(w.compacted(table)); got != want {
			w.t.Errorf("the topic of %s has %d keys, want %d", table, got, want)
		}
	}
}

func (w *workspace) requireMirrored(tables ...string) {
	w.t.Helper()
	for _, table := range tables {
		result, err := w.conn.Execute("SELECT id, IFNULL(p, '') FROM " + table)
		if err != nil {
			w.t.Fatal(err)
		}
		want := map[string]string{}
		for _, row := range result.Values {
			want[fmt.Sprintf(`{"id":"%d"}`, row[0].AsInt64())] = string(row[1].AsString())
		}
		if got := w.compacted(table); !maps.Equal(got, want) {
			w.t.Errorf("the topic of %s has %v, want %v", table, got, want)
		}
	}
}
