//go:build integration

package pulsar

import (
	"strconv"
	"testing"

	pulsarclient "github.com/apache/pulsar-client-go/pulsar"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
)

// Each key must reach one consumer of a Key_Shared subscription, in order, although
// batches mix keys.
func TestBatchesKeepKeySharedOrder(t *testing.T) {
	t.Parallel()
	const partitions, perPartition, consumers = 12, 600, 4
	b, ns := retained(t)
	topic, o := newTopicName(ns, "t"), options(b, kind{producer: ProducerWire, batching: true}, "shared")
	o.Topics.Partitions = partitions
	s := open(t, o)
	_, err := s.Partitions(within(t), topic.full)
	must(t, err)

	client, received := testClient(t, b), make(chan pulsarclient.ConsumerMessage, 100)
	for range consumers {
		c, err := client.Subscribe(pulsarclient.ConsumerOptions{Topic: topic.full, SubscriptionName: "s", Type: pulsarclient.KeyShared, MessageChannel: received})
		must(t, err)
		t.Cleanup(c.Close)
	}
	for p := range int32(partitions) {
		_, err := s.Publish(within(t), sink.NewSlab(sinktest.Messages(sinktest.NewRecorder(nil), topic.full, p, 1, perPartition)...))
		must(t, err)
	}
	must(t, s.Flush(within(t)))

	type key struct{ partition, name string }
	owners, last, active, batched := map[key]pulsarclient.Consumer{}, map[key]int{}, map[pulsarclient.Consumer]bool{}, false
	ctx := within(t)
	for range partitions * perPartition {
		select {
		case m := <-received:
			k := key{m.Topic(), m.Key()}
			seq, _ := strconv.Atoi(m.Properties()[sinktest.SeqHeader])
			if owner := owners[k]; owner != nil && owner != m.Consumer || seq <= last[k] {
				t.Fatalf("key %v: message %d follows %d; same consumer: %t", k, seq, last[k], owner == m.Consumer)
			}
			owners[k], last[k], active[m.Consumer], batched = m.Consumer, seq, true, batched || m.ID().BatchIdx() > 0
			must(t, m.Consumer.Ack(m.Message))
		case <-ctx.Done():
			t.Fatal("messages are missing")
		}
	}
	if !batched || len(active) < 2 {
		t.Errorf("batched: %t; %d of %d consumers got messages", batched, len(active), consumers)
	}
}
