//go:build integration

package verify

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// A tableCopy reads the column other as a number, so it never takes a stub for the value.
const longNumbers = "CREATE TABLE t (id INT PRIMARY KEY, parent INT, other MEDIUMTEXT, v INT NOT NULL DEFAULT 0)"

// limitTopic sets the size limit of the topic of table t.
func (p *pipeline) limitTopic(sink, bytes string) {
	p.t.Helper()
	if sink == "p" {
		testenv.Pulsar(p.t).Admin("POST", p.expand("persistent://public/default/$DB.p.t/maxMessageSize"), bytes)
	} else {
		p.limitKafkaTopic("$DB.k.t", bytes)
	}
}

// I17: a stub is equal only while the sink would send it again.
func TestMirrorReplacesOutdatedStubs(t *testing.T) {
	onBothBrokers(t, func(t *testing.T, sink string) {
		// The first value fits 20,000 bytes, but not with its key and headers.
		p := newPipeline(t, testenv.MySQL(t, "mysql"), longNumbers,
			"INSERT INTO t (id, other) VALUES (1, REPEAT('1', 19930)), (2, REPEAT('2', 30000)), (3, REPEAT('3', 60000))")
		p.start("snapshot", p.sinkNamed(sink, eagerMirror+", oversize: stub, max_message_bytes: 20000"))
		p.reach(sink, "t", admin.TableEqual, "")
		p.expect(0, repairAll, findings{"t": "oversized=3"})
		p.expectText(p.run(0, "", "").stdout, "set max_message_bytes", "!--strict")

		p.reloadSinks(p.sinkNamed(sink, eagerMirror+", oversize: stub, max_message_bytes: 40000"))
		p.reach(sink, "t", admin.TableEqual, "")
		p.expect(0, "", findings{"t": "oversized=1"})

		p.reloadSinks(p.sinkNamed(sink, eagerMirror))
		p.reach(sink, "t", admin.TableEqual, "")
		p.expect(0, "--strict", findings{"t": ""})
		p.awaitCopy(sink, "t")
		if n := p.copyOf(sink, "t").repairs("fill"); n != 3 {
			t.Errorf("3 stubs were replaced with %d messages", n)
		}
	})
}

func TestOutdatedStubWhoseRowDoesNotFit(t *testing.T) {
	testenv.FullOnly(t)
	onBothBrokers(t, func(t *testing.T, sink string) {
		p := newPipeline(t, testenv.MySQL(t, "mysql"), longNumbers, "INSERT INTO t (id, other) VALUES (1, '1')")
		p.start("snapshot", p.sinkNamed(sink, eagerMirror))
		p.limitTopic(sink, "20000")
		p.restartWith(p.sinkNamed(sink, eagerMirror+", oversize: stub"))
		p.exec("INSERT INTO t (id, other) VALUES (2, REPEAT('2', 30000))")
		p.catchUp(1)

		t.Log("an epoch keeps its limit, so a repair would only send another stub")
		p.limitTopic(sink, "40000")
		p.expect(0, "", findings{"t": "oversized=1"})
		p.limitTopic(sink, "20000")

		// By default, Kafka would get the row with gzip.
		p.reloadSinks(strings.Replace(p.sinkNamed(sink, eagerMirror), "sequenced", "sequenced, compression: none", 1))
		p.expect(1, "", findings{"t": "outdated_stub=1"})
		p.reach(sink, "t", admin.TableCannotConverge, "do not fit")
		p.exec("UPDATE t SET v = 1 WHERE id = 1")
		p.catchUp(1)

		p.limitTopic(sink, largeTopic)
		p.reach(sink, "t", admin.TableEqual, "")
		p.awaitCopy(sink, "t")
	})
}

func TestVerifyRepairsOutdatedStubs(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), longNumbers, "INSERT INTO t (id, other) VALUES (1, REPEAT('1', 30000))")
	p.start("snapshot", p.sinkNamed("k", mirror+"oversize: dead_letter, dead_letter_topic: $DB.dead, max_message_bytes: 20000"))
	p.expect(0, "", findings{"t": "oversized=1"})

	// The new epoch has not used the topic yet, so the limit is the broker's.
	p.restartWith(p.sinkNamed("k", mirror+"oversize: stub"))
	p.expect(1, "", findings{"t": "outdated_stub=1"})
	p.expect(0, "--repair --strict --yes", findings{"t": ""})
	p.awaitCopy("k", "t")
}

// Release 0.8 did not save the settings that make stubs with its proofs.
func TestUpgradeWithStubs(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), longNumbers, "INSERT INTO t (id, other) VALUES (1, REPEAT('1', 30000))")
	const stubs = eagerMirror + ", oversize: stub, max_message_bytes: 20000"
	_, release := testenv.Release(t, "787a52b4")
	p.child = process.StartWith(t, p.configure("snapshot", p.sinkNamed("same", stubs), p.sinkNamed("changed", stubs)), process.Options{Binary: release})
	p.child.AwaitReady()
	proof := p.reach("same", "t", admin.TableEqual, "").Since
	p.reach("changed", "t", admin.TableEqual, "")

	p.restartWith(p.sinkNamed("same", stubs), p.sinkNamed("changed", eagerMirror))
	p.reach("changed", "t", admin.TableEqual, "")
	if got := p.liveValues("changed.t", "other"); strings.Contains(got, "binlogmq_stub") {
		t.Errorf("the table is equal, but its topic has %s", got)
	}
	if now := p.reach("same", "t", admin.TableEqual, "").Since; !now.Equal(proof) {
		t.Errorf("the upgrade has replaced the proof of %s with one of %s", proof, now)
	}
}
