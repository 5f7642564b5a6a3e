package factory

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
)

// lastMessages is a broker that has one message in each partition. A topic without an entry cannot be scanned.
type lastMessages struct {
	sink.Sink
	sinktest.Inert
	states   map[string]ownership.TopicState
	messages map[string][]sink.Record // by topic and partition
}

func (b lastMessages) Ownership() ownership.Broker { return inspectedTopics{states: b.states} }

func (b lastMessages) Scan(_ context.Context, c *sink.ScanCursor, visit func(*sink.Record) error) error {
	if b.messages[c.Topic] == nil || !c.Latest {
		return errors.New("refused")
	}
	return visit(&b.messages[c.Topic][c.Partition])
}

func TestOnlyAnotherToolsMessagesMakeATopicUsed(t *testing.T) {
	written := ownership.TopicState{Exists: true, Ends: []int64{5, 5}}
	ofSink := sink.Record{FromSink: true}
	copied := sink.Record{Headers: []sink.Header{{Name: "seq"}}}
	ofDebezium := sink.Record{Headers: []sink.Header{{Name: "__debezium.context.taskId"}}}
	broker := lastMessages{
		states: map[string]ownership.TopicState{
			"missing": {}, "expired": {Exists: true, Start: 5, Ends: []int64{5}}, "denied": {GrantCommand: "grant Read"},
			"sinks": written, "debezium": written, "broken": written,
		},
		messages: map[string][]sink.Record{"sinks": {ofSink, copied}, "debezium": {ofSink, ofDebezium}},
	}
	for _, c := range []struct{ topics, used, unreadable string }{
		{"missing expired sinks", "", "<nil>"},
		{"sinks debezium", "debezium", "<nil>"},
		{strings.Repeat("missing ", 2*inspectedTogether) + "debezium", "debezium", "<nil>"},
		{"denied broken unanswered debezium", "debezium", "<nil>"},
		{"denied sinks", "", "may not read topic denied; fix: grant Read"},
		{"broken sinks", "", "read topic broken: refused"},
		{"unanswered", "", "does not describe topic unanswered"},
	} {
		used, err := FindUsedTopic(t.Context(), broker, strings.Fields(c.topics))
		if used != c.used || !strings.Contains(fmt.Sprint(err), c.unreadable) {
			t.Errorf("%s: got %q, %v", c.topics, used, err)
		}
	}
}
