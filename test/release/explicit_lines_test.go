//go:build integration

package release

import (
	"regexp"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

var numbering = regexp.MustCompile(`"numbering": \{[^}]*"capture"[^}]*\}`)

// TestExplicitLinesKeepState adds the lines that say what 0.9 implied, "*.*" and hash_format: plain, after its crash.
func TestExplicitLinesKeepState(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	old, current := checkout(t, release09), process.Binary(t)
	w := newWorkspace(t, testenv.NewMySQL(t, "mysql")) // private, because all its databases are captured
	w.sql("CREATE TABLE t (id INT PRIMARY KEY, v TEXT)", "INSERT INTO t VALUES (1, 'text')")
	configure := func(tables, format string) {
		w.configure(tables + `
    sinks:
      - { name: k, kafka: { brokers: [$KAFKA] }, tables: [$DB.*], mirror: true, codec: flat, headers: [seq, epoch], columns: [{ table: $DB.t, hash: [v]` + format + ` }] }`)
	}
	stored := func(binary string) string {
		return numbering.FindString(w.mustRun(binary, "cursor export"))
	}
	configure("", "")
	p := w.start(old.binary)
	w.awaitSnapshot(p)
	w.awaitProof(p, "t")
	w.sql("INSERT INTO t VALUES (2, 'text')")
	w.catchUp(p)
	p.Kill()
	w.saveFixture(old)
	before := stored(old.binary)

	configure("\n    tables: [\"*.*\"]", ", hash_format: plain")
	w.mustRun(current, "check")
	p = w.start(current)
	w.sql("INSERT INTO t VALUES (3, 'text')")
	w.catchUp(p)
	w.mustRun(current, "verify")
	p.Stop()
	if after := stored(current); after != before || after == "" {
		t.Errorf("the numbering changed from %s to %s", before, after)
	}
	messages := w.topic("$DB.t")
	if len(messages) != 3 || messages[0].Headers["epoch"] != messages[2].Headers["epoch"] {
		t.Errorf("want three messages of one epoch, got %+v", messages)
	}
}
