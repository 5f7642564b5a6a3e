//go:build integration

package verify

import (
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// onBothBrokers runs a test with a sink named k on Kafka, and with one named p on Pulsar.
func onBothBrokers(t *testing.T, test func(t *testing.T, name string)) {
	t.Parallel()
	for broker, name := range map[string]string{"kafka": "k", "pulsar": "p"} {
		t.Run(broker, func(t *testing.T) {
			t.Parallel()
			test(t, name)
		})
	}
}

// sinkNamed returns a sink whose topics have one partition.
func (p *pipeline) sinkNamed(name, settings string) string {
	if name == "p" {
		return p.pulsar(name, "", settings)
	}
	return strings.Replace(p.kafka(name, "sequenced", settings), "partitions: 2", "partitions: 1", 1)
}

// reloadSinks returns what reload prints.
func (p *pipeline) reloadSinks(sinks ...string) string {
	p.t.Helper()
	p.child.WriteConfig(p.configure("", sinks...))
	o := p.command(0, "", "reload --admin "+p.child.Admin())
	return o.stdout + o.stderr
}

// awaitSnapshots returns once that many sinks have started, and have published what they requested.
func (p *pipeline) awaitSnapshots(sinks int) {
	p.t.Helper()
	p.catchUp(sinks)
	p.child.Await("the snapshots", patience, func(r *admin.Report) bool { return len(r.Destinations[0].Snapshot.Queue) == 0 })
	p.catchUp(sinks)
}

// expectMessages counts the messages of a keyless table's topic, up to a row that it inserts and deletes.
func (p *pipeline) expectMessages(sink, table, topic string, want int) {
	p.t.Helper()
	p.exec("INSERT INTO " + table + " VALUES (-1)")
	p.unlogged("DELETE FROM " + table + " WHERE id = -1")
	p.catchUp(2)
	p.countMessages(sink, topic, want)
}

// countMessages is expectMessages for a topic that has that row.
func (p *pipeline) countMessages(sink, topic string, want int) {
	p.t.Helper()
	c := p.copyOf(sink, topic)
	process.Eventually(p.t, "the last message of "+topic, patience, func() bool { return strings.Contains(fmt.Sprint(c.sorted()), "-1,") })
	if got := c.repairs("") - 1; got != want {
		p.t.Errorf("sink %s: topic %s has %d messages, want %d", sink, topic, got, want)
	}
}

func TestKeylessTableGetsOneSnapshot(t *testing.T) {
	const promise, refusal = "will publish the missing rows of ", "which have no key: "
	onBothBrokers(t, func(t *testing.T, name string) {
		if name == "p" {
			testenv.FullOnly(t)
		}
		p := newPipeline(t, testenv.MySQL(t, "mysql"))
		for _, table := range []string{"idle", "busy", "added", "unwanted", "skipped", "secret"} {
			p.exec("CREATE TABLE "+table+" (id INT)", "INSERT INTO "+table+" SELECT n FROM "+numbers(30), "ANALYZE TABLE "+table)
		}
		p.destination = `snapshot: {tables: ["$DB.*", "!$DB.unwanted"], where: {$DB.added: "id <= 20"}}`
		other := p.sinkNamed("other", "codec: flat")
		p.start("", p.sinkNamed(name, "codec: flat, tables: [$DB.idle, $DB.busy]"), other)
		p.exec("INSERT INTO busy VALUES (31)")
		p.catchUp(2)

		t.Log("the sink becomes a mirror")
		out := p.reloadSinks(p.sinkNamed(name, eagerMirror+", tables: [$DB.idle, $DB.busy]"), other)
		p.expectText(out, promise+"$DB.idle:", refusal+"$DB.busy;", "--sink "+name+" --tables '$DB.busy'")
		p.awaitSnapshots(2)

		t.Log("it gains tables")
		const all = eagerMirror + `, tables: ["$DB.*", "!$DB.secret"], filters: [{table: $DB.skipped, skip: [snapshot]}]`
		p.expectText(p.reloadSinks(p.sinkNamed(name, all), other), promise+"$DB.added:", refusal+"$DB.skipped, $DB.unwanted;")
		p.awaitSnapshots(2)

		t.Log("DDL and a crash start no snapshot")
		p.exec("CREATE TABLE held (id INT)", "RENAME TABLE held TO replaced, secret TO held", "DROP TABLE replaced")
		p.reach(name, "held", admin.TableCannotConverge, "no key")
		p.child.Kill()
		p.start("", p.sinkNamed(name, all), other)
		p.awaitSnapshots(2)
		for table, want := range map[string]int{"idle": 30, "busy": 1, "added": 20, "unwanted": 0, "skipped": 0, "held": 0} {
			p.expectMessages(name, table, table, want)
		}
		p.countMessages("other", "idle", 0)

		t.Log("its topics change")
		moved := func(settings string) string {
			return strings.Replace(p.sinkNamed(name, settings), "{table}", "{table}2", 1)
		}
		p.expectText(p.reloadSinks(moved(all), other), promise+"$DB.added, $DB.busy, $DB.idle:", refusal+"$DB.held,", "!has filled")
		p.awaitSnapshots(2)
		for table, want := range map[string]int{"idle": 30, "busy": 31, "held": 0} {
			p.expectMessages(name, table, table+"2", want)
		}

		t.Log("a message key is not enough for a fill")
		out = p.reloadSinks(moved(all+", key_columns: [{table: $DB.idle, columns: [id]}]"), other)
		p.expectText(out, "!"+promise, refusal+"$DB.idle")
	})
}

func TestKeylessTableIsNotAlsoAnAddedTable(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), eightRows...)
	p.exec("CREATE TABLE added AS SELECT id FROM t", "ANALYZE TABLE added")
	p.destination = "snapshot: {added_tables: true}"
	p.start("latest", p.sinkNamed("k", eagerMirror+", tables: [$DB.t]"))
	p.restartWith(p.sinkNamed("k", eagerMirror), p.sinkNamed("new", eagerMirror))
	p.awaitSnapshots(2)
	p.expectMessages("k", "added", "added", 8)
	p.countMessages("new", "added", 8)
}

// The destination's tables decide the ordinals, so the sink first replays with its old settings.
func TestKeylessTableJoinsTheDestinationAfterACrash(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), eightRows...)
	p.exec("CREATE TABLE added AS SELECT id FROM t", "ANALYZE TABLE added")
	sinks := []string{p.sinkNamed("k", eagerMirror), p.sinkNamed("p", eagerMirror)}
	p.child = process.Start(t, strings.Replace(p.configure("", sinks...), p.db+".*", p.db+".t", 1))
	p.awaitSnapshots(2)
	p.exec("UPDATE t SET v = 1")
	p.child.Kill()
	p.checkSays("will publish the missing rows of $DB.added:")
	p.start("", sinks...)
	p.awaitSnapshots(2)
	p.expectMessages("k", "added", "added", 8)
	p.countMessages("p", "added", 8)
}
