//go:build integration

package verify

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

var ordersWithOutbox = []string{
	"CREATE TABLE t (id INT PRIMARY KEY, v INT)",
	"CREATE TABLE box (id INT PRIMARY KEY, aggregatetype CHAR(9), aggregateid CHAR(9), payload TEXT)",
	"INSERT INTO t VALUES (1, 1)",
	insertEvent(1),
}

func insertEvent(n int) string {
	return fmt.Sprintf(`INSERT INTO box VALUES (%d, 'order', '%[1]d', '{"v": %[1]d}')`, n)
}

// outboxOf returns the rule of a sink that sends the events of box to the topic $DB.SINK.events.
func outboxOf(sink string) string {
	return `outbox: [{table: "*.box", topic: "$DB.` + sink + `.events"}]`
}

// prints runs a command, and checks all that it prints.
func (p *pipeline) prints(line string, parts ...string) {
	p.t.Helper()
	o := p.command(0, "", line)
	p.expectText(o.stdout+o.stderr, parts...)
}

// I3, I17: neither a missing event nor a repeated one is silent, on a mirror and on a plain sink.
func TestSkippedOutboxEventStaysOnRecord(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, testenv.NewMySQL(t, "mysql"), ordersWithOutbox...) // other tests must not meet its statements
	sinks := []string{
		p.flatSink("m", "", "mirror: true, auto_repair: {delay: 100ms, load: 100%}, "+outboxOf("m")),
		p.flatSink("k", "", outboxOf("k")),
	}
	const filter = "filters: [{table: '*.box', skip: [snapshot]}]"
	p.configure("snapshot", sinks...)
	p.checkSays("delivered before: $DB.box", filter)
	p.start("snapshot", sinks...)
	p.reach("m", "t", admin.TableEqual, "")
	p.checkSays("!delivered before")
	if tables := p.child.Get("/api/tables"); strings.Contains(tables, admin.TableUnchecked) {
		t.Errorf("the outbox has a state: %s", tables)
	}

	p.child.Stop()
	p.exec("SET binlog_format=STATEMENT", "BEGIN", "UPDATE t SET v = 2", insertEvent(2), "COMMIT")
	p.command(1, "", "run")
	p.prints("recover --choice skip --yes", "may include events of the outbox $DB.box", "!each stored row")
	p.start("snapshot", sinks...)
	p.awaitDrift("m", "box skipped")
	p.endsEqual("m", "t", "2")
	p.awaitDrift("k", "*.* skipped", "box skipped")
	p.run(0, "", "--sink k --repair --delete-extra --strict --yes")
	p.awaitDrift("k", "box skipped")
	p.holds("m.events", "1")
	p.holds("k.events", "1")

	p.child.Kill()
	file, offset := p.mysql.LogEnd()
	p.start("snapshot", sinks...)
	running := " --admin " + p.child.Admin()
	p.prints("snapshot start --wait --tables $DB.t"+running, "!outbox")
	p.prints("snapshot start --wait --sinks m --tables $DB.box"+running, "sink m: ", "delivered before: $DB.box", filter, "!sink k: ")
	p.prints(fmt.Sprintf("sink rewind --sink k --at %s:%d --yes", file, offset)+running, "sink k may REPEAT events of the outbox $DB.box")
	p.prints("status"+running, "table $DB.box: skipped", "outbox events may be missing")
	p.prints("recover"+running, "nothing has stopped, but outbox events may be missing")
	hasSeries := func(line string) bool {
		return strings.HasPrefix(line, "binlogmq_sink_drift{") && strings.Contains(line, p.expand(`table="$DB.box"`))
	}
	if !slices.ContainsFunc(strings.Split(p.child.Get("/metrics"), "\n"), hasSeries) {
		t.Error("the outbox has no drift metric")
	}
	fix := p.awaitDrift("m", "box skipped").Drift[0].Fix
	p.runPrinted(admin.TableState{Fix: fix})
	p.awaitDrift("m")
	p.awaitDrift("k", "box skipped")
}

// fileWithOutbox returns a sink that needs no broker. rule has further keys of its outbox rule.
func fileWithOutbox(t *testing.T, rule string) string {
	return fmt.Sprintf(`{name: f, file: {path: %q, sync: false}, outbox: [{table: $DB.box, %s}]}`, filepath.Join(t.TempDir(), "lines"), rule)
}

func TestEverySkipRecordsTheOutbox(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.NewMySQL(t, "mysql"), ordersWithOutbox...) // other tests must not meet its statements
	sink := fileWithOutbox(t, "on_bad_row: skip")
	p.destination = "statement_format: skip"
	p.start("latest", sink)
	acknowledge := func(records ...string) {
		t.Helper()
		p.awaitDrift("f", records...)
		p.control("recover --choice acknowledge --yes")
		p.awaitDrift("f")
	}
	offline := func(line, warning string) {
		t.Helper()
		p.child.Stop()
		p.exec("UPDATE t SET v = v + 1")
		p.prints(line+" --yes", warning+" events of the outbox $DB.box")
		p.start("latest", sink)
	}

	p.exec("TRUNCATE box", "INSERT INTO box VALUES (2, NULL, 'a', '{}')")
	acknowledge("box skipped")
	p.exec("SET binlog_format=STATEMENT", insertEvent(3))
	acknowledge("*.* skipped", "box skipped")

	export := filepath.Join(t.TempDir(), "export.json")
	p.exec("TRUNCATE t") // so that the export has a drift document
	p.catchUp(1)
	p.awaitDrift("f", "t truncate")
	p.child.Stop()
	if err := os.WriteFile(export, []byte(p.command(0, "", "cursor export").stdout), 0o600); err != nil {
		t.Fatal(err)
	}
	p.start("latest", sink)
	acknowledge("t truncate")
	for _, line := range []string{"cursor set --at latest", "cursor set --sink f --at latest", "cursor forget --of f"} {
		offline(line, "may SKIP or REPEAT")
		acknowledge("*.* lost_position", "box lost_position")
	}

	p.exec("INSERT INTO box VALUES (4, NULL, 'a', '{}')")
	p.awaitDrift("f", "box skipped")
	p.child.Stop()
	p.prints("cursor import --yes --from "+export, "may SKIP or REPEAT events of the outbox $DB.box")
	p.prints("recover", "$DB.box: skipped", "$DB.box: lost_position", "$DB.t: truncate")
}

func TestPurgeRecordsTheOutbox(t *testing.T) {
	t.Parallel()
	testenv.FullOnly(t)
	p := newPipeline(t, testenv.NewMySQL(t, "mysql"), ordersWithOutbox...)
	sink := fileWithOutbox(t, "")
	p.start("latest", sink)
	for i, policy := range []string{"stop", "earliest", "snapshot"} {
		p.child.Stop()
		p.exec(insertEvent(2 + i))
		purge(t, p.mysql)
		p.destination = "on_lost_position: " + policy
		p.configure("latest", sink)
		if policy == "stop" {
			p.prints("recover --choice latest --yes", "may include events of the outbox $DB.box")
		}
		p.start("latest", sink)
		p.awaitDrift("f", "*.* lost_position", "box lost_position")
		p.control("recover --choice acknowledge --yes")
	}
}

// I10, I17: without READ, recovery takes another producer's records for its own, and loses as many changes.
func TestAssumedRecordsAreDrift(t *testing.T) {
	t.Parallel()
	testenv.FullOnly(t)
	t.Run("current", func(t *testing.T) { assumeRecords(t, process.Binary(t)) })
	t.Run("saved by 0.9", func(t *testing.T) {
		_, release := testenv.Release(t, "c59c06bf")
		assumeRecords(t, release)
	})
}

// assumeRecords lets a binary make the assumption, and expects the current one to report it.
func assumeRecords(t *testing.T, binary string) {
	kafka := testenv.NewSecureKafka(t, testenv.KafkaShortTimers("connections.max.idle.ms=600000",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS")...)
	allow := func(operations ...kadm.ACLOperation) {
		acls := kadm.NewACLs().Topics("*").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:" + kafka.User).AllowHosts("*").Operations(operations...)
		if _, err := kafka.Admin().CreateACLs(t.Context(), acls); err != nil {
			t.Fatal(err)
		}
	}
	allow(kadm.OpWrite, kadm.OpDescribe, kadm.OpCreate, kadm.OpDescribeConfigs)
	p := newPipeline(t, testenv.MySQL(t, "mysql"), slices.Concat(ordersWithOutbox, threeRows("other"))...)
	sink := fmt.Sprintf(`{name: k, codec: flat, kafka: {brokers: %q, topics: {partitions: 1}, sasl: {mechanism: plain, user: %q, password: %q}}, %s}`,
		kafka.SASL, kafka.User, kafka.Password, outboxOf("k"))
	p.startBinary(binary, "snapshot", sink)
	p.exec("INSERT INTO t VALUES (2, 2)", insertEvent(2))
	p.catchUp(1)
	p.child.Kill()
	p.exec("INSERT INTO t VALUES (3, 3), (4, 4)", insertEvent(3), insertEvent(4))

	client, err := kgo.NewClient(kgo.SeedBrokers(kafka.Bootstrap...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var topics kadm.TopicsSet
	for _, topic := range []string{p.db + ".t", p.db + ".k.events"} {
		topics.Add(topic, 0)
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte("{}")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	process.Eventually(t, "the expiry of the producers", patience, func() bool {
		known, err := kafka.Admin().DescribeProducers(t.Context(), topics)
		return err == nil && len(known.SortedProducers()) == 0
	})
	p.startBinary(binary, "snapshot", sink)
	p.child.Kill()
	p.start("snapshot", sink)
	for _, d := range p.awaitDrift("k", "box assumed_stored", "t assumed_stored").Drift {
		if !strings.Contains(d.Fix, "grant READ") {
			t.Errorf("%s has the fix %q", d.Table, d.Fix)
		}
	}

	allow(kadm.OpRead)
	p.run(0, "", "--tables $DB.t --repair --delete-extra --strict --yes")
	p.awaitDrift("k", "box assumed_stored")
}
