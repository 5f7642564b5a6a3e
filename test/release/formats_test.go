//go:build integration

package release

import (
	"encoding/base64"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// storedFormats has the formats that each release introduces, with a pattern that
// finds them in storedText. They prove that the test's state is in those formats.
var storedFormats = map[string]map[string]string{
	release03: {
		"cursor record 3":  `"binlogmq_cursor": ?3`,
		"export 2":         `"binlogmq_cursors": ?2`,
		"bridge state 5":   `\{"v":5,`,
		"rule semantics 2": `"semantics":2`,
		"Pulsar state 4":   `(?m)^\x04`,
		"schema history 3": `"name":"schema".*"format":3`,
		"snapshot state 3": `"name":"snapshot".*"format":3`,
		"drift 1":          `"name":"drift".*"version":1`,
		"failures 1":       `"name":"failures"`,
	},
	release04: {
		"cursor record 4":     `"binlogmq_cursor": ?4`,
		"bridge state 7":      `\{"v":7,`,
		"document envelope 3": `"binlogmq_document":3,.*"name":"schema"`,
		"list of parts 1":     `"binlogmq_parts":1`,
		"replica":             `"name":"replica".*"seed"`,
		"drift 1":             `"name":"drift".*"version":1`,
		"failures 1":          `"name":"failures"`,
	},
}

// laterFormats is for the later releases. Their new formats need other sources and sinks; see formats*_test.go.
var laterFormats = map[string]string{
	"cursor record 4 or 6": `"binlogmq_cursor": ?[46]`,
	"bridge state 7":       `\{"v":7,`,
	"drift 1":              `"name":"drift".*"version":1`,
	"failures 1":           `"name":"failures"`,
}

// TestStoredFormats makes a release write the formats that only some pipelines need.
// The current binary resumes them after a crash, in place and from an export.
func TestStoredFormats(t *testing.T) {
	t.Parallel()
	forReleasesSince(t, release03, func(t *testing.T, r release) {
		t.Run("in place", func(t *testing.T) { resumeFormats(t, r, false) })
		t.Run("imported", func(t *testing.T) { resumeFormats(t, r, true) })
	})
}

func resumeFormats(t *testing.T, r release, imported bool) {
	w, pulsar, current := newWorkspace(t, testenv.MySQL(t, "mysql")), testenv.Pulsar(t), process.Binary(t)
	w.sql("CREATE TABLE t (id INT PRIMARY KEY)", "CREATE TABLE other LIKE t", "INSERT INTO t VALUES (1)")
	w.sql(wideTable(400)) // makes the schema history large enough to be saved in parts
	w.configure(fmt.Sprintf(`
    tables: [$DB.*]
    start: snapshot
    sinks:
      - { name: kafka, tables: [$DB.t, $DB.other], kafka: { brokers: ["$KAFKA"] }, filters: [{ table: $DB.t, where: "id > 0" }] }
      - { name: pulsar, pulsar: { url: %q, admin_url: %q, hold: { time: 1h } }, tables: [$DB.t] }
      - { name: stopped, tables: [$DB.t], file: { path: $DIR/lines }, filters: [{ table: $DB.t, where: "1 / (id - 2) < 9" }] }`, pulsar.URL, pulsar.AdminURL))
	p := w.start(r.binary)
	w.awaitSnapshot(p)
	w.sql("TRUNCATE other", "INSERT INTO t VALUES (2)")
	p.Await("a saved failure", patience, func(*admin.Report) bool {
		return strings.Contains(w.mustRun(r.binary, "cursor show --json"), "SINK_FILTER_FAILED")
	})
	p.Kill()
	w.write("export.json", w.mustRun(r.binary, "cursor export"))
	if r.since(t, release05) {
		w.requireFormats(laterFormats)
	} else {
		w.requireFormats(storedFormats[r.commit])
	}
	if !imported {
		w.saveFixture(r)
	}
	// Both binaries read the file. 0.3 lacks mirror, and 1.0 repairs despite mirror: false.
	const changeLog = "auto_repair: false,"
	w.edit("name: kafka,", "name: kafka, "+changeLog)
	w.edit("name: pulsar,", "name: pulsar, "+changeLog)
	w.requireSameState(r.binary, current)
	epochs := w.epochs(r.binary)
	if imported {
		w.write("config.yaml", strings.Replace(w.read("config.yaml"), "/data", "/imported", 1))
		w.mustRun(current, "cursor import --from export.json --yes")
	}

	w.sql("INSERT INTO t VALUES (3)")
	p = w.start(current)
	p.Await("the same stop", patience, func(r *admin.Report) bool {
		return slices.ContainsFunc(r.Destinations[0].Sinks, func(k admin.Sink) bool { return strings.Contains(k.Error, "SINK_FILTER_FAILED") })
	})
	for _, line := range []string{"status", "recover"} {
		out, _ := w.run(current, line)
		if !regexp.MustCompile("ERROR .*pipeline " + w.name).MatchString(out) {
			t.Errorf("the piped error of %s does not name its destination:\n%s", line, out)
		}
	}
	w.mustRun(current, "recover --sink stopped --choice skip --yes")
	w.catchUp(p)
	p.Stop()
	if now := w.epochs(current); !slices.Equal(now[:2], epochs[:2]) {
		t.Errorf("the epochs of the running sinks changed from %d to %d", epochs[:2], now[:2])
	}
	var keys []string
	for _, m := range w.topic("$DB.t") {
		keys = append(keys, string(m.Key))
	}
	consume.Pulsar(t, pulsar.URL, w.expand("persistent://public/default/$DB.t"), func(m workload.Message) { keys = append(keys, string(m.Key)) })
	if want := slices.Repeat([]string{`{"id":"1"}`, `{"id":"2"}`, `{"id":"3"}`}, 2); !slices.Equal(keys, want) {
		t.Errorf("Kafka and Pulsar have %s, want %s", keys, want)
	}
}

// requireFormats fails unless the stored state matches the pattern of each format.
func (w *workspace) requireFormats(patterns map[string]string) {
	w.t.Helper()
	stored := w.storedText()
	for format, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(stored) {
			w.t.Fatalf("the state lacks %s:\n%q", format, stored)
		}
	}
}

// requireSameState fails unless both binaries show the same stored state.
func (w *workspace) requireSameState(released, current string) {
	w.t.Helper()
	for _, line := range []string{"cursor show --json", "schema show --json", "recover --json"} {
		was, _ := w.run(released, line)
		now, _ := w.run(current, line)
		for _, d := range compareValues(line, stableJSON("", decodeJSON(was)), stableJSON("", decodeJSON(now)), true) {
			w.t.Errorf("the release reads %s as %s, and the current binary as %s", d.at, d.was, d.now)
		}
	}
}

func wideTable(columns int) string {
	statement := "CREATE TABLE wide (id INT PRIMARY KEY"
	for i := range columns {
		statement += fmt.Sprintf(", c%050d INT", i)
	}
	return statement + ")"
}

// storedText returns the text of all files in the workspace.
func (w *workspace) storedText() (text string) {
	err := fs.WalkDir(os.DirFS(w.dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			text += withNestedStates(w.read(path))
		}
		return err
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return text
}

var nestedState = regexp.MustCompile(`"(?:state|sink)": ?"([^"]+)"`)

// withNestedStates appends a line for each state that text holds in base64.
func withNestedStates(text string) string {
	text += "\n"
	for _, match := range nestedState.FindAllStringSubmatch(text, -1) {
		if state, err := base64.StdEncoding.DecodeString(match[1]); err == nil {
			text += withNestedStates(string(state))
		}
	}
	return text
}
