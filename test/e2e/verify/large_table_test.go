//go:build integration

package verify

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/link"
)

const largeRows = 300_000 // their briefs exceed the sorter's memory

func newLargeMirror(t *testing.T, settings string) *pipeline {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.NewMySQL(t, "mysql"), "CREATE TABLE t ("+shopColumns+")",
		"INSERT INTO t (id) SELECT a.n * 500 + numbers.n FROM (SELECT n FROM "+numbers(largeRows/500)+") a, "+numbers(500))
	p.start("snapshot", p.flatSink("k", "", "mirror: true, auto_repair: {delay: 100ms, load: 100%, "+settings+"}"))
	return p
}

func TestComparesInSeveralPasses(t *testing.T) {
	p := newLargeMirror(t, "every: 1s, temp_bytes: 1MiB")
	p.child.Await("the progress of a second pass", patience, func(r *admin.Report) bool {
		c := r.Destinations[0].Sinks[0].Notes().Comparing
		return c != nil && slices.Equal(c.Tables, []string{p.db + ".t"}) && c.Pass == 2 && c.Passes == 2 && c.Done > 0
	})
	p.child.Await("status to show it", patience, func(*admin.Report) bool { return strings.Contains(p.control("status"), "pass 2 of about 2") })
	p.unlogged("DELETE FROM t WHERE id % 1000 = 0", "UPDATE t SET v=1 WHERE id % 1000 = 1")
	p.awaitCopy("k", "t")
	p.requireOneHintInAudits("raise auto_repair.temp_bytes")
}

func TestWarnsOfAuditsThatOutlastTheirInterval(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	m := newCountedMirror(t, testenv.MySQL(t, "mysql"), threeRows("t")...)
	m.start("snapshot", m.sink("every: 1s"))
	m.awaitProofs()
	m.source.Set(link.Faults{RoundTrip: 250 * time.Millisecond})
	m.requireOneHintInAudits("raise auto_repair.every")
}

// requireOneHintInAudits first waits for proofs, because an audit skips a table that is being repaired.
func (p *pipeline) requireOneHintInAudits(hint string) {
	p.t.Helper()
	p.awaitProofs()
	audits := func() int { return strings.Count(p.child.Log(), "audit finished") }
	before := audits()
	p.child.Await("the current audit and two more", patience, func(*admin.Report) bool { return audits() >= before+3 })
	if n := strings.Count(p.child.Log(), hint); n != 1 {
		p.t.Errorf("%q was logged %d times", hint, n)
	}
}

// The repair lists the keys and looks them up, and one comparison follows.
func TestNewColumnCostsOneComparison(t *testing.T) {
	p := newLargeMirror(t, "every: 0, temp_bytes: 24MiB")
	p.awaitProofs()
	before := p.rowsRead()
	p.exec("ALTER TABLE t ADD priority INT NOT NULL DEFAULT 3")
	p.awaitProofs()
	if reads := float64(p.rowsRead()-before) / largeRows; reads > 3.5 {
		t.Errorf("the table was read %.1f times", reads)
	}
	if r, _ := p.child.Report(); r.Destinations[0].Sinks[0].Notes().Checked[0].Rows != largeRows {
		t.Errorf("not every row was repaired once: %+v", r.Destinations[0].Sinks[0].Notes().Checked)
	}
	p.awaitCopy("k", "t")
}

func TestStaleRowsCostOneScan(t *testing.T) {
	p := newLargeMirror(t, "every: 0")
	p.awaitProofs()
	p.unlogged("UPDATE t SET v=1 WHERE id % 3000 = 0")
	before := p.rowsRead()
	p.exec("ALTER TABLE t ADD note INT, ALGORITHM=INSTANT")
	p.awaitProofs()
	if reads := float64(p.rowsRead()-before) / largeRows; reads > 1.2 {
		t.Errorf("the table was read %.1f times", reads)
	}
	p.awaitCopy("k", "t")
}

func TestOnlyANewValueIsPublishedWithoutAComparison(t *testing.T) {
	testenv.FullOnly(t)
	const rows, filled = 20_000, 15_000
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t ("+shopColumns+")")
	p.fill("t", "v", rows)
	p.exec("ANALYZE TABLE t")
	p.destination = fmt.Sprintf(`snapshot: {where: {$DB.t: "id <= %d"}}`, filled)
	p.start("snapshot", p.flatSink("k", "", "mirror: true, auto_repair: {delay: 100ms, load: 100%}, columns: [{table: $DB.t, exclude: [secret], if_exists: true}]"))
	requireRepairs := func(rows, deletes int64) {
		t.Helper()
		p.awaitProofs()
		r, _ := p.child.Report()
		if got := r.Destinations[0].Sinks[0].Notes().Checked[0]; got.Rows != rows || got.Deletes != deletes {
			t.Fatalf("want %d repaired rows and %d deletes: %+v", rows, deletes, got)
		}
	}
	requireRepairs(0, 0)
	p.exec("ALTER TABLE t ADD note INT, ADD secret INT NOT NULL DEFAULT 1")
	requireRepairs(0, 0)

	// Only the comparison that follows finds the deleted row, and the published one outside the condition.
	p.exec(fmt.Sprintf("UPDATE t SET v=2 WHERE id=%d", rows))
	p.unlogged("DELETE FROM t WHERE id=1")
	p.exec("ALTER TABLE t ADD priority INT NOT NULL DEFAULT 3")
	requireRepairs(filled, 1)
	p.child.Await("both repairs in the log", patience, func(*admin.Report) bool { return strings.Count(p.child.Log(), "table repaired") == 2 })
}
