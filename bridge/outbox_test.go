package bridge

import (
	"testing"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/codec/debezium"
	"github.com/binlogmq/binlogmq/meta"
)

// I5: Which rows exceed the limit must not depend on where a run starts.
func TestOutboxTopicLimitSurvivesRestarts(t *testing.T) {
	h, table, saved, broker := &history{offset: 4}, testTable(t, "outbox", true), new(meta.Memory), newFaultSink(1, 0)
	defer broker.Close(t.Context())
	for _, route := range []string{"a.b", "a_b", "c", "d", "a.b"} {
		h.begin()
		h.rows(table, change{nil, &testRow{v: route}})
		h.end()
		h.want = nil
		r := start(t, h, saved, broker, 0, func(o *Options) {
			o.OutboxEncoder = built(debezium.New(debezium.Options{Prefix: "p"}))
			o.Rules.Outbox = []transform.OutboxRule{{ID: "id", Key: "id", Payload: "n", RouteBy: "v", Topic: "$1", MaxTopics: 2, OnBadRow: "divert"}}
		})
		r.wait(h.ord)
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
	}
	got := ""
	for _, m := range broker.log {
		got += m.topic + " "
	}
	if got != "a.b shop.outbox c shop.outbox a.b " {
		t.Error(got)
	}
}
