//go:build integration

package verify

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/apache/pulsar-client-go/pulsar"
	pulsarlog "github.com/apache/pulsar-client-go/pulsar/log"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const (
	erasedEmail = "ada@example.com"
	keptEmail   = "bob@example.com"
)

// newPeople has three tables with the same two people.
func newPeople(t *testing.T) *pipeline {
	p := newPipeline(t, testenv.MySQL(t, "mysql"))
	for _, table := range []string{"deleted", "overwritten", "returned"} {
		p.exec("CREATE TABLE "+table+" (id INT PRIMARY KEY, email VARCHAR(50))",
			fmt.Sprintf("INSERT INTO %s VALUES (1, '%s'), (2, '%s')", table, keptEmail, erasedEmail))
	}
	return p
}

// erasePeople removes one email from each table. It is the last change that the tables get.
func (p *pipeline) erasePeople() {
	p.exec("DELETE FROM deleted WHERE id = 2",
		"DELETE FROM returned WHERE id = 2", "INSERT INTO returned VALUES (2, 'another person')",
		"UPDATE overwritten SET email = 'erased' WHERE id = 2")
	p.catchUp(1)
	p.says(0, "", "--tables $DB.deleted --key 2", "Earlier messages with values remain in the topic: 2.", "  committed 20")
	p.says(0, "", "--tables $DB.overwritten --key 2", "changed: email", "also has the previous values")
	p.control("snapshot start --tables $DB.overwritten --where $DB.overwritten=id=2 --wait") // the guide's recipe
}

// expectErased waits until no topic has the email, and checks that nothing else is lost.
func (p *pipeline) expectErased(contents func(table string) []byte) {
	p.t.Helper()
	for _, table := range []string{"deleted", "overwritten", "returned"} {
		p.child.Await("the erasure from "+table, patience, func(*admin.Report) bool {
			time.Sleep(time.Second) // each look costs a connection
			return !bytes.Contains(contents(table), []byte(erasedEmail))
		})
		for _, key := range []string{"1", "2"} { // the mirror may have published the first row again
			text := p.run(0, "", "--tables $DB."+table+" --key "+key).stdout
			p.expectText(text, "!remain", "!previous values")
		}
	}
	p.expect(0, "--strict", nil)
}

func (p *pipeline) awaitWarning(parts ...string) {
	p.t.Helper()
	p.child.Await("a warning", patience, func(r *admin.Report) bool {
		return strings.Contains(fmt.Sprint(r.Destinations[0].Sinks[0].Notes().Warnings), p.expand(parts[0]))
	})
	p.expectText(p.control("status"), parts...)
	check := p.command(0, "", "check")
	p.expectText(check.stdout+check.stderr, parts...)
}

func TestKafkaMirrorErasesFromIdleTopics(t *testing.T) {
	t.Parallel()
	kafka := testenv.NewKafka(t, 1, "log.cleaner.backoff.ms=200", "log.segment.delete.delay.ms=100")
	p := newPeople(t)
	p.exec("CREATE TABLE older (id INT PRIMARY KEY)", "INSERT INTO older VALUES (1)")
	kafka.CreateTopic(p.db+".older", 1, "cleanup.policy=compact")
	sink := fmt.Sprintf(`{name: k, topic: "$DB.{table}", codec: maxwell, erase_within: 15s, %s,
      kafka: {brokers: %q, compression: none, topics: {partitions: 1, configs: {min.compaction.lag.ms: "1000"}}}}`, unauditedMirror, kafka.Bootstrap[0])
	p.start("snapshot", sink)
	p.awaitProofs()
	p.awaitWarning("erase_within, in topic $DB.older", "--entity-name $DB.older --add-config max.compaction.lag.ms=5000")
	onDisk := func(table string) []byte { return segmentFiles(t, kafka.LogDir(1), p.db+"."+table+"-0") }
	if !bytes.Contains(onDisk("deleted"), []byte(erasedEmail)) {
		t.Fatal("the segment files do not show the email")
	}

	p.erasePeople()
	p.child.Kill()
	p.start("snapshot", sink)
	p.expectErased(onDisk)

	for table, last := range map[string]string{"deleted": "", "overwritten": keptEmail, "returned": keptEmail} {
		records := kafkaRecords(t, kafka, p.db+"."+table)
		for _, r := range records {
			if bytes.Contains(r.Value, []byte(erasedEmail)) {
				t.Errorf("a new reader of %s gets %s", table, r.Value)
			}
		}
		repeat := records[len(records)-1]
		if !strings.Contains(fmt.Sprintf("%s", repeat.Headers), "repair erasure") || !bytes.Contains(repeat.Value, []byte(last)) || (last == "") != (repeat.Value == nil) {
			t.Errorf("%s ends with %s %s %s", table, repeat.Key, repeat.Value, repeat.Headers)
		}
	}
	ends := func() string {
		offsets, err := kafka.Admin().ListEndOffsets(t.Context(), p.db+".deleted", p.db+".returned", p.db+".older")
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprint(offsets.Offsets())
	}
	before := ends()
	time.Sleep(7 * time.Second) // more than a segment's time
	if after := ends(); after != before {
		t.Errorf("idle topics keep getting messages: %s, then %s", before, after)
	}
	if n := len(kafkaRecords(t, kafka, p.db+".older")); n != 1 {
		t.Errorf("a topic that is never cleaned in time has %d messages", n)
	}
}

// The partitions end with transaction markers, and the keys do not lead back to their rows.
func TestKafkaMirrorErasesFromEveryPartition(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	kafka := testenv.NewKafka(t, 1, "log.cleaner.backoff.ms=200", "log.segment.delete.delay.ms=100")
	p := newPipeline(t, testenv.MySQL(t, "mysql"))
	for _, table := range []string{"deleted", "updated"} {
		p.exec("CREATE TABLE "+table+" (id INT PRIMARY KEY, email VARCHAR(50))",
			fmt.Sprintf("INSERT INTO %s SELECT n, IF(n > 20, '%s', '%s') FROM %s", table, erasedEmail, keptEmail, numbers(40)))
	}
	p.start("snapshot", fmt.Sprintf(`{name: k, topic: "$DB.{table}", codec: debezium, erase_within: 15s, %s, columns: [{table: "$DB.*", hash: [id], hash_secret: pepper}],
      kafka: {brokers: %q, delivery: transactional, compression: none, topics: {partitions: 3, configs: {min.compaction.lag.ms: "1000"}}}}`, unauditedMirror, kafka.Bootstrap[0]))
	p.awaitProofs()
	p.exec("DELETE FROM deleted WHERE id > 20", "DELETE FROM updated WHERE id > 20", "UPDATE updated SET email = NULL")
	p.catchUp(1)
	for _, partition := range []string{"deleted-0", "deleted-1", "deleted-2", "updated-0", "updated-1", "updated-2"} {
		p.child.Await("the erasure from "+partition, patience, func(*admin.Report) bool {
			return !bytes.Contains(segmentFiles(t, kafka.LogDir(1), p.db+"."+partition), []byte(erasedEmail))
		})
	}
	p.expect(0, "--strict", nil)
	p.expectText(p.control("status"), "!erase_within")
}

// segmentFiles returns all that a partition has on disk.
func segmentFiles(t *testing.T, logDir, partition string) (all []byte) {
	files, err := filepath.Glob(filepath.Join(logDir, partition, "*.log*"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no segments of %s in %s: %v", partition, logDir, err)
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) { // the cleaner has renamed it
			return segmentFiles(t, logDir, partition)
		}
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, data...)
	}
	return all
}

// kafkaRecords reads a topic with one partition from its earliest message.
func kafkaRecords(t *testing.T, kafka *testenv.KafkaCluster, topic string) (all []*kgo.Record) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(kafka.Bootstrap...), kgo.ConsumeTopics(topic))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
	for err == nil && (len(all) == 0 || all[len(all)-1].Offset+1 < ends[topic][0].Offset) {
		all = append(all, client.PollFetches(ctx).Records()...)
		err = ctx.Err()
	}
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestPulsarMirrorErasesFromIdleTopics(t *testing.T) {
	testenv.FullOnly(t) // a ledger lasts at least a minute
	t.Parallel()
	broker := testenv.NewPulsar(t, "managedLedgerMinLedgerRolloverTimeMinutes=0", "managedLedgerMaxLedgerRolloverTimeMinutes=1",
		"retentionCheckIntervalInSeconds=2", "brokerDeduplicationSnapshotIntervalSeconds=2", "brokerDeduplicationSnapshotFrequencyInSeconds=2")
	p := newPeople(t)
	namespace := "public/" + p.db
	broker.Admin(http.MethodPut, "namespaces/"+namespace, "{}")
	broker.Admin(http.MethodPost, "namespaces/"+namespace+"/deduplication", "true")
	sink := fmt.Sprintf(`{name: p, topic: "persistent://%s/{table}", codec: maxwell, erase_within: 60s, %s, pulsar: {url: %q, admin_url: %q, hold: {time: 20s}}}`,
		namespace, unauditedMirror, broker.URL, broker.AdminURL)
	p.start("snapshot", sink)
	p.awaitProofs()
	forgotten := "persistent://" + namespace + "/deleted/subscription/forgotten"
	broker.Admin(http.MethodPut, forgotten, "")
	p.erasePeople()
	p.child.Kill()
	p.start("snapshot", sink)
	p.awaitWarning("for longer than erase_within, in topic", "set-retention --time 0 --size 0")

	client, err := pulsar.NewClient(pulsar.ClientOptions{URL: broker.URL, Logger: pulsarlog.DefaultNopLogger()})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	bothViews := func(table string) []byte {
		topic := "persistent://" + namespace + "/" + table
		return append(pulsarPayloads(t, client, topic, false), pulsarPayloads(t, client, topic, true)...)
	}
	if !bytes.Contains(bothViews("deleted"), []byte(erasedEmail)) {
		t.Fatal("a reader does not get the email")
	}
	broker.Admin(http.MethodPost, "namespaces/"+namespace+"/retention", `{"retentionTimeInMinutes": 0, "retentionSizeInMB": 0}`)
	p.awaitWarning("subscription forgotten has not acknowledged", "unsubscribe --subscription forgotten")
	broker.Admin(http.MethodDelete, forgotten, "")
	p.expectErased(bothViews)
	if !bytes.Contains(bothViews("deleted"), []byte(keptEmail)) {
		t.Error("the other row is gone too")
	}
	p.expectText(p.control("status"), "!erase_within")
}

// pulsarPayloads returns what a new reader gets from the earliest message.
func pulsarPayloads(t *testing.T, client pulsar.Client, topic string, compacted bool) (all []byte) {
	reader, err := client.CreateReader(pulsar.ReaderOptions{Topic: topic, StartMessageID: pulsar.EarliestMessageID(), ReadCompacted: compacted})
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	for {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second) // HasNext is unreliable once ledgers are gone
		m, err := reader.Next(ctx)
		cancel()
		if err != nil {
			return all
		}
		all = append(all, m.Payload()...)
	}
}
