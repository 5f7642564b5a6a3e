//go:build integration

package verify

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/apache/pulsar-client-go/pulsar"
	pulsarlog "github.com/apache/pulsar-client-go/pulsar/log"

	"github.com/binlogmq/binlogmq/test/testenv"
)

// writeAsOldTool adds a message to a topic of [pipeline.sinkNamed].
func (p *pipeline) writeAsOldTool(sink, suffix string) {
	p.t.Helper()
	const row = `{"id":1}`
	if sink != "p" {
		testenv.Kafka(p.t).CreateTopic(p.topicOf(sink, suffix), 1)
		p.produceAsOther(sink+"."+suffix, row, row, time.Now())
		return
	}
	client, err := pulsar.NewClient(pulsar.ClientOptions{URL: testenv.Pulsar(p.t).URL, Logger: pulsarlog.DefaultNopLogger()})
	if err != nil {
		p.t.Fatal(err)
	}
	defer client.Close()
	// Without a subscription, the broker may delete the message.
	consumer, err := client.Subscribe(pulsar.ConsumerOptions{Topic: p.topicOf(sink, suffix), SubscriptionName: "application"})
	if err != nil {
		p.t.Fatal(err)
	}
	consumer.Close()
	producer, err := client.CreateProducer(pulsar.ProducerOptions{Topic: p.topicOf(sink, suffix)})
	if err != nil {
		p.t.Fatal(err)
	}
	defer producer.Close()
	if _, err := producer.Send(p.t.Context(), &pulsar.ProducerMessage{Key: row, Payload: []byte(row)}); err != nil {
		p.t.Fatal(err)
	}
}

func (p *pipeline) expectTopicLength(sink, suffix string, want int) {
	p.t.Helper()
	if got := len(p.headersIn(sink, suffix)); got != want {
		p.t.Errorf("topic %s has %d messages, want %d", p.topicOf(sink, suffix), got, want)
	}
}

func TestFirstSnapshotStopsAtAnotherToolsTopic(t *testing.T) {
	onBothBrokers(t, func(t *testing.T, name string) {
		if name == "p" {
			testenv.FullOnly(t)
		}
		p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t")...)
		p.writeAsOldTool(name, "t")
		sink := p.sinkNamed(name, "codec: flat")
		p.configure("snapshot", sink)
		p.checkSays("another tool's messages", "will stop")
		p.expectText(p.command(1, "", "run --once").stderr, "SINK_TOPIC_IN_USE", "--rehearse", "--offsets", "allow_used_topics: true")
		p.expectTopicLength(name, "t", 1)

		t.Log("the stop has saved no cursor and no snapshot, so the old tool's position applies")
		file, offset := p.mysql.LogEnd()
		p.exec("INSERT INTO t VALUES (4, 4)")
		p.configure(fmt.Sprintf(`"%s:%d"`, file, offset), sink)
		p.checkSays("another tool's messages", "!will stop")
		p.command(0, "", "run --once")
		p.expectTopicLength(name, "t", 2)
	})
}

func TestAddedSinkStopsAloneAtAnotherToolsTopic(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("t")...)
	p.writeAsOldTool("added", "t")
	// The second sink finds the messages of the first, which have no headers.
	first := p.sinkNamed("k", "codec: flat, headers: []")
	second := strings.Replace(first, "name: k", "name: second", 1)
	p.start("snapshot", first)
	p.child.Stop()
	p.start("snapshot", first, second)
	p.expectTopicLength("k", "t", 6)

	p.child.WriteConfig(p.configure("snapshot", first, second, p.sinkNamed("added", "codec: flat")))
	p.control("reload")
	p.awaitSinkError("added", "SINK_TOPIC_IN_USE")
	p.expectTopicLength("added", "t", 1)

	p.reloadTo(first, second, p.sinkNamed("added", "codec: flat, allow_used_topics: true"))
	p.expectTopicLength("added", "t", 4)
}

func TestTopicGroupsSetPartitions(t *testing.T) {
	onBothBrokers(t, func(t *testing.T, name string) {
		testenv.FullOnly(t)
		p := newPipeline(t, testenv.MySQL(t, "mysql"), threeRows("large", "small")...)
		const topics = `topics: {partitions: 2, groups: [{match: ["*.large"], partitions: 5}]}`
		sink := strings.Replace(p.kafka(name, "sequenced", "codec: flat"), "topics: {partitions: 2}", topics, 1)
		if name == "p" {
			sink = p.pulsar(name, topics, "codec: flat")
		}
		p.start("snapshot", sink)
		p.child.Stop()
		keeps := "keeps its partition count of %d"
		if name == "p" {
			keeps = "keeps its %d partitions"
		}
		// check describes only the first topic that has fewer partitions than the file.
		for configured, existing := range map[int]int{5: 2, 9: 5} {
			p.configure("snapshot", strings.Replace(sink, topics, fmt.Sprintf("topics: {partitions: %d}", configured), 1))
			p.checkSays(fmt.Sprintf(keeps, existing))
		}
	})
}
