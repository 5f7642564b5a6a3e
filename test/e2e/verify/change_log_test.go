//go:build integration

package verify

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/consume"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/workload"
)

// kafkaValues returns the values in a topic, one on each line.
func (p *pipeline) kafkaValues(topic string) (values string) {
	consume.Kafka(p.t, testenv.Kafka(p.t).Bootstrap, p.expand(topic), false, func(m workload.Message) { values += string(m.Value) + "\n" })
	return values
}

func TestChangeLogLeavesOutWorkTables(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t", "_notes_old")...)
	sink := strings.Replace(p.kafka("k", "sequenced", "codec: maxwell, mirror: false"), "{table}", "all", 1)
	p.start("snapshot", sink)
	// These are the statements of pt-online-schema-change.
	p.exec("CREATE TABLE _t_new LIKE t", "ALTER TABLE _t_new ADD note INT", "INSERT INTO _t_new SELECT *, NULL FROM t",
		"RENAME TABLE t TO _t_old, _t_new TO t", "DROP TABLE _t_old", "INSERT INTO t VALUES (4, 4, 7)")
	p.catchUp(1)
	p.expectText(p.kafkaValues("$DB.k.all"), `"note":7`, "!_t_new", "!_notes_old")
	p.expectText(p.child.Log(), "migration tool's copy", "$DB._t_new", "!_notes_old") // no snapshot has read that one
	p.checkSays("migration tool's copy: $DB._notes_old")
	p.awaitDrift("k")
	p.expect(0, "", nil)

	// A table that is named later is loaded like any added one.
	p.child.Stop()
	p.configure("snapshot", strings.Replace(sink, "codec:", `tables: ["$DB.*", $DB._notes_old], codec:`, 1))
	p.command(0, "", "run --once")
	if n := strings.Count(p.kafkaValues("$DB.k.all"), `"table":"_notes_old"`); n != 3 {
		t.Errorf("the named table has %d messages", n)
	}
}

// The snapshot of the added table ends while the sink cannot save its new settings.
func TestTableAddedJustBeforeAStopIsLoadedOnce(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), append(threeRows("t"), keylessLog...)...)
	p.start("snapshot", p.kafka("k", "sequenced", "tables: [$DB.t], mirror: false"))
	p.child.Stop()

	sink := p.kafka("k", "sequenced", "tables: [$DB.t, $DB.log], mirror: false")
	unreachable := strings.Replace(sink, testenv.Kafka(t).Bootstrap[0], process.FreeAddress(t), 1)
	p.child = process.Start(t, p.configure("snapshot", unreachable))
	p.child.Await("the snapshot of the added table", patience, func(r *admin.Report) bool {
		s := r.Destinations[0].Snapshot
		return s != nil && s.Chunks > 0 && len(s.Queue) == 0 && strings.Contains(p.child.Log(), "snapshot requested")
	})
	p.child.Kill()

	p.start("snapshot", sink)
	if values := p.kafkaValues("$DB.k.log"); strings.Count(values, "\n") != 3 {
		t.Fatalf("three rows became these messages:\n%s", values)
	}
	p.awaitDrift("k")
}
