//go:build integration

package oversize

import (
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// After the broker rejects a message, the advice to set oversize: stub suffices,
// although other partitions may already hold later rows.
func TestStubAfterRejection(t *testing.T) {
	k, b, name := testenv.Kafka(t), testenv.Pulsar(t), testenv.Name(t)
	s := newSource(t, testenv.MySQL(t, "mysql84"))
	outlets := []*outlet{{name: "pulsar", sink: fmt.Sprintf("pulsar: { url: %q, max_message_bytes: 1MiB }", b.URL), broker: b, topic: "persistent://public/default/" + name}}
	for _, delivery := range []string{"sequenced", "transactional"} {
		outlets = append(outlets, &outlet{name: delivery, cluster: k, topic: name + "." + delivery,
			sink: fmt.Sprintf("kafka: { brokers: [%s], delivery: %s, compression: none, topics: { partitions: 3 } }", quoted(k.Bootstrap), delivery)})
	}
	for _, o := range outlets {
		o.how, o.codec = "stop", "maxwell"
	}
	config := begin(t, s, outlets)
	p := process.Start(t, config)
	p.AwaitReady()
	s.put(0, 2000, 1000)
	settle(t, p, s)
	p.Stop()
	for id, size := range []int{2000, 1_200_000, 2000, 2000, 2000, 2000, 2000} {
		s.put(id, size, 1000)
	}
	if p = process.Start(t, config); p.Wait(patience) != 1 || !strings.Contains(p.Log(), "KAFKA_MESSAGE_TOO_LARGE") || !strings.Contains(p.Log(), "max.message.bytes=") {
		t.Fatal("the sinks did not stop with the advice")
	}
	p = process.Start(t, strings.ReplaceAll(config, "oversize: stop", "oversize: stub"))
	settle(t, p, s)
	p.Stop()
	for _, o := range outlets {
		o.how = "stub"
		if stubs, _ := s.compare(o, o.read(t, o.topic), false); stubs != 1 {
			t.Errorf("%s: %d stubs", o.name, stubs)
		}
	}
}
