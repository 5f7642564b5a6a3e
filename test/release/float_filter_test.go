//go:build integration

package release

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// A FLOAT filter from 0.2 selects the same rows in a replay, after restarts, and in
// every command, until it is edited.
func TestFloatFilterOfRelease02(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	w, current := newWorkspace(t, testenv.NewMySQL(t, "mysql")), process.Binary(t)
	w.sql("CREATE TABLE dose (id SERIAL PRIMARY KEY, mg FLOAT)")
	configure := func(where string) {
		w.configure(`
    tables: [$DB.*]
    sinks: [{ name: out, kafka: { brokers: "$KAFKA" }, filters: [{ table: $DB.dose, where: "` + where + `" }] }]`)
	}
	const insert = "INSERT INTO dose (mg) VALUES (1.1), (2)"
	publish := func(binary string, total int) *process.Child {
		p := w.start(binary)
		w.sql(insert)
		if w.catchUp(p); len(w.topic("$DB.dose")) != total {
			t.Fatalf("%d messages, want %d", len(w.topic("$DB.dose")), total)
		}
		return p
	}
	configure("mg == 1.1")
	old := checkout(t, release02)
	publish(old.binary, 1).Kill()
	w.saveFixture(old)
	w.sql(insert)
	publish(current, 3).Stop()
	publish(current, 4).Stop()
	w.mustRun(current, "verify --strict")
	for command, want := range map[string]string{"preview": `"mg":"1.1"`, "check": "once this filter from release 0.2 is edited"} {
		if out := w.mustRun(current, command); !strings.Contains(out, want) {
			t.Errorf("%s lacks %s:\n%s", command, want, out)
		}
	}

	configure("1.1 == mg")
	p := publish(current, 4)
	p.Stop()
	for _, out := range []string{p.Log(), w.mustRun(current, "check")} {
		if !strings.Contains(out, "no row equals it") || !strings.Contains(out, "&& mg < 1.1000001") {
			t.Errorf("no warning with a range:\n%s", out)
		}
	}
}
