//go:build integration

package verify

import (
	"regexp"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestKeyChangeFromAPartialRow(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), append(threeRows("moved"), wideRows...)...)
	p.start("snapshot", p.flatSink("k", "", unauditedMirror),
		p.kafka("log", "sequenced", "codec: maxwell, mirror: false"),
		p.kafka("merged", "sequenced", "codec: maxwell, mirror: false, "+allowsPartialRows))
	p.exec("SET binlog_row_image=MINIMAL", "UPDATE t SET n=1", "UPDATE moved SET id=9 WHERE id=3")
	p.catchUp(3)
	p.awaitLive("k.moved", "v", "1 2 3")
	p.awaitLive("k.moved", "id", "1 2 9")
	p.awaitDrift("merged", "moved partial_row")

	record := p.awaitDrift("log", "moved partial_row", "t partial_row").Drift[0]
	p.expectText(record.Detail, "binlog_row_image")
	p.expect(1, "--sink log", findings{"moved": "partial_row=1", "t": "partial_row=2"})
	p.expect(0, "--sink log "+repairAll, nil)
	p.awaitDrift("log")
}

func TestAdviceThatChangesKeysLeavesARecord(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), "CREATE TABLE t (id BIGINT UNSIGNED PRIMARY KEY)", "INSERT INTO t VALUES (1), (2)",
		"CREATE TABLE same_keys (id INT PRIMARY KEY, n BIGINT UNSIGNED)", "INSERT INTO same_keys VALUES (1, 1)")
	sinks := func(options string) []string {
		settings := "codec: debezium, debezium: {" + options + "}, "
		return []string{p.kafka("log", "sequenced", settings+"mirror: false"), p.sinkNamed("k", settings+unauditedMirror)}
	}
	p.destination = "\non_failure: wait" // both sinks stop
	p.start("snapshot", sinks("")...)
	p.reach("k", "t", admin.TableEqual, "")
	p.exec("INSERT INTO t VALUES ("+largestUnsigned+")", "DELETE FROM t WHERE id=1")
	p.expectText(p.awaitSinkError("log", "SINK_ENCODE_FAILED"), preciseUnsigned, "a new topic")

	p.child.WriteConfig(p.configure("snapshot", sinks(preciseUnsigned)...))
	p.control("reload")
	p.awaitDrift("log", "t key_change")
	p.reach("k", "t", admin.TableEqual, "")
	p.expect(0, "--sink k --strict", nil)
}

var partitionsLine = regexp.MustCompile("`(?:kafka|pulsar).topics.(partitions: [0-9]+)`")

func TestMirrorKeepsItsPartitionCount(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), eightRows...)
	sinks := p.everyDelivery(eagerMirror)
	p.start("snapshot", sinks...)
	p.child.Stop()
	p.growTopics(5)
	p.exec("DELETE FROM t WHERE id > 4")
	p.start("snapshot", sinks...)
	p.awaitWarning("the mirror uses only 2 of 5 partitions", "kafka.topics.partitions: 5", "pulsar.topics.partitions: 5")
	line := partitionsLine.FindStringSubmatch(p.control("status"))[1]

	// Other settings start an epoch, in which the sinks look their topics up again.
	sinks = p.everyDelivery(eagerMirror + ", skip_unchanged: true")
	p.restartWith(sinks...)
	p.expect(0, "--strict", nil)
	p.exec("DELETE FROM t WHERE id = 4", "UPDATE t SET v=1")
	p.catchUp(len(sinks))
	p.expect(0, "--strict", nil)
	p.holds("s.t", "1 1 1")
	p.expectText(p.child.Log(), "!partitions_added", "!restart gracefully")

	for i := range sinks {
		sinks[i] = strings.Replace(sinks[i], "partitions: 2", line, 1)
	}
	p.reloadSinks(sinks...)
	p.awaitLoggedDrift("partitions_added")
	p.expectText(p.control("status"), "!the mirror uses only")
}
