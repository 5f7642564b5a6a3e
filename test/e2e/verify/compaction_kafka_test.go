//go:build integration

package verify

import (
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

var quickCompaction = []string{"cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0", "delete.retention.ms=1"}

// The cascade index knows the children of parent 2. Their tombstones are gone before it is used again.
func TestKafkaCompactionCausesNoSecondDelete(t *testing.T) {
	testenv.FullOnly(t)
	p := newGenerations(t)
	topic := p.db + ".k.child"
	testenv.Kafka(t).CreateTopic(topic, 1, quickCompaction...)
	p.startMirrors(t.TempDir(), p.kafka("k", "sequenced", mirror+quickMirror))
	p.awaitCopy("k", "child")
	p.cascadeByKey("DELETE FROM parent WHERE id=1")

	p.exec("DELETE FROM grandchild WHERE parent%10=2", "DELETE FROM child WHERE parent=2")
	p.awaitCopy("k", "child")
	p.child.Await("compaction", patience, func(*admin.Report) bool {
		p.exec("UPDATE child SET v=v+1 WHERE id=15") // only a write rolls the segment
		p.catchUp(1)
		return !p.hasKey(topic, `{"id":12}`) && !p.hasKey(topic, `{"id":22}`) && !p.hasKey(topic, `{"id":32}`)
	})
	p.exec("DELETE FROM parent WHERE id IN (2, 3)")
	p.awaitProofs()
	p.exec("UPDATE child SET v=-1") // follows any repair
	p.awaitCopy("k", "child")
	if deletes := p.copyOf("k", "child").repairs("cascade"); deletes != 6 {
		t.Errorf("%d repairs, want those of parents 1 and 3", deletes)
	}
	p.expect(0, "--strict", nil)
}

// I17: once the deleted children are compacted away, only their saved keys lead to the grandchildren.
func TestCascadeSurvivesCompactionAndACrash(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	g := newFamilyMirror(t, testenv.MySQL(t, "mysql"))
	topic := g.db + ".k.child"
	testenv.Kafka(t).CreateTopic(topic, 1, quickCompaction...)
	g.addParent()
	g.begin(repairNow)
	g.child.Stop()

	g.child = process.StartWith(t, g.config(repairNow), process.Options{
		Binary: testenv.KillableBinary(t),
		Env:    []string{"BINLOGMQ_KILLPOINT=block:cascade.task:1"},
	})
	g.child.AwaitReady()
	g.exec("DELETE FROM parent WHERE id=2")
	g.child.Await("compaction", patience, func(*admin.Report) bool {
		g.exec("UPDATE child SET v=v+1 WHERE id=1001") // only a write rolls the segment
		g.catchUp(1)
		return !g.hasKey(topic, `{"id":2001}`)
	})
	g.child.Kill()

	g.launch(repairNow)
	g.expectNoScan("compaction and a crash")
}
