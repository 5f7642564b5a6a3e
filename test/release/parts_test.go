//go:build integration

package release

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// manyTables makes both the schema history and a cursor large enough to be saved in parts.
const manyTables = 220

// TestLargeStateMigrates kills the current binary at each step of splitting a release's
// state into parts, unless the release has split it. It then resumes, in place and from an export.
func TestLargeStateMigrates(t *testing.T) {
	testenv.FullOnly(t)
	current := testenv.KillableBinary(t)
	forReleasesSince(t, release01, func(t *testing.T, r release) {
		w := newWorkspace(t, testenv.NewMySQL(t, "mysql"))
		table := func(i int) string { return fmt.Sprintf("t%060d", i) }
		for i := range manyTables {
			w.sql("CREATE TABLE " + table(i) + " (id INT PRIMARY KEY)")
		}
		w.configure(`
    tables: [$DB.*]
    sinks:
      - { name: large, topic: "{schema}.{table}", file: { path: $DIR/lines } }
      - { name: kafka, topic: $DB, headers: [seq, epoch], kafka: { brokers: ["$KAFKA"], delivery: sequenced } }`)
		if r.commit == release01 {
			w.edit(", token: $TOKEN", "") // it has no such key
		}
		rows := 0
		insert := func(i int) {
			rows++
			w.sql(fmt.Sprintf("INSERT INTO %s (id) VALUES (%d)", table(i), rows))
		}
		migrate := func() {
			insert(0) // needs the definition from the history
			w.sql(fmt.Sprintf("ALTER TABLE %s ADD c%d INT FIRST", table(0), rows))
			insert(0)
		}
		p := w.start(r.binary)
		for i := range manyTables {
			insert(i)
		}
		w.catchUp(p)
		p.Kill()
		epochs := w.epochs(current)
		resume := func() {
			p := w.start(current)
			w.catchUp(p)
			p.Stop()
			w.requireNoOrphans()
			if now := w.epochs(current); !slices.Equal(now, epochs) {
				t.Fatalf("the epochs changed from %d to %d", epochs, now)
			}
		}

		migrate()
		if r.since(t, release04) {
			resume()
		} else {
			w.killWhileSplitting(current, resume)
			refusal, err := w.command(r.binary, "cursor export -c config.yaml").CombinedOutput()
			if err == nil || !regexp.MustCompile(`(version|format) \d`).Match(refusal) {
				t.Errorf("the release does not refuse the new format by its version: %v: %.500s", err, refusal)
			}
		}

		w.write("export.json", w.mustRun(current, "cursor export"))
		output(t, w.dir, "rm", "-r", "data")
		w.mustRun(current, "cursor import --from export.json --yes")
		migrate()
		resume()
		if got := len(w.topic("$DB")); got != rows {
			t.Errorf("%d rows became %d messages", rows, got)
		}
	})
}

// killWhileSplitting kills a binary at each step of splitting the state, and resumes after each kill.
func (w *workspace) killWhileSplitting(binary string, resume func()) {
	output(w.t, w.dir, "cp", "-r", "data", "released")
	for _, hit := range []string{"1", "2"} { // the cursor and the history
		w.killReleasedStateAt(binary, "settled:"+hit)
		resume()
	}
	for _, step := range []string{"part", "committed"} {
		for hit, both := 1, false; !both; hit++ {
			w.killReleasedStateAt(binary, fmt.Sprint(step, ":", hit))
			files := output(w.t, w.dir, "ls", "data")
			both = strings.Contains(files, "@schema.part-") && strings.Contains(files, "@cursor-sink-large.part-")
			resume()
		}
	}
}

// killReleasedStateAt restores the release's state, and runs it up to a kill point of package layered.
func (w *workspace) killReleasedStateAt(binary, point string) {
	w.t.Helper()
	output(w.t, w.dir, "rm", "-r", "data")
	output(w.t, w.dir, "cp", "-r", "released", "data")
	options := process.Options{Binary: binary, Env: []string{"MYSQL_PWD=" + w.password, "BINLOGMQ_KILLPOINT=kill:layered." + point}}
	p := process.StartFile(w.t, filepath.Join(w.dir, "config.yaml"), w.admin, options)
	if p.Wait(patience); !strings.Contains(p.Log(), "killpoint layered.") {
		w.t.Fatalf("the process ended before %s", point)
	}
}

// requireNoOrphans compares the parts in the state directory with those that are named.
func (w *workspace) requireNoOrphans() {
	w.t.Helper()
	partName := regexp.MustCompile(`[\w-]+\.part-\d[ab]`)
	files, err := os.ReadDir(filepath.Join(w.dir, "data"))
	if err != nil {
		w.t.Fatal(err)
	}
	var stored, named []string
	for _, f := range files {
		switch part := partName.FindString(f.Name()); {
		case strings.HasSuffix(f.Name(), ".tmp"):
		case part != "":
			stored = append(stored, part)
		default:
			named = append(named, partName.FindAllString(w.read("data/"+f.Name()), -1)...)
		}
	}
	if slices.Sort(named); !slices.Equal(stored, named) || !slices.ContainsFunc(named, func(part string) bool { return strings.HasPrefix(part, "cursor-") }) {
		w.t.Fatalf("the state has the parts %s, and names %s", stored, named)
	}
}
