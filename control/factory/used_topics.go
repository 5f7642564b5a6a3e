package factory

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
	"github.com/binlogmq/binlogmq/sink"
)

// The file from migrate has the old tool's topics. Someone who runs it as a trial, while Debezium still
// publishes, would send a whole snapshot and then each change twice to the consumers in production.
//
// Only the last messages of each partition are read. They show who writes a topic now, at a cost
// that does not grow with the topic, and they do not blame a tool that a sink replaced long ago.

// inspectedTogether limits the topics in one request.
const inspectedTogether = 100

// UsedTopicFix is the advice for a topic that has another tool's messages.
const UsedTopicFix = "to accept that, add `allow_used_topics: true` to the sink; " +
	"to switch, run verify --rehearse, stop that tool, and start at its position, as migrate --offsets does"

// FindUsedTopic returns the first topic whose latest messages include another tool's. If it finds none,
// the error names a topic that it could not read. It makes one attempt, and creates nothing.
func FindUsedTopic(ctx context.Context, out sink.Sink, topics []string) (used string, unreadable error) {
	broker, ok := out.(sink.Broker)
	if !ok {
		return "", nil
	}
	for chunk := range slices.Chunk(topics, inspectedTogether) {
		used, err := findUsedAmong(ctx, broker, chunk)
		if used != "" {
			return used, nil
		}
		unreadable = cmp.Or(unreadable, err)
	}
	return "", unreadable
}

func findUsedAmong(ctx context.Context, broker sink.Broker, topics []string) (used string, unreadable error) {
	states, err := ownership.InspectTopics(ctx, broker.Ownership(), topics)
	if err != nil {
		return "", err
	}
	silence.Progress(ctx)
	counts := map[string]int32{}
	for _, topic := range topics {
		switch state, known := states[topic]; {
		case !known:
			unreadable = fmt.Errorf("the broker does not describe topic %s", topic)
		case state.GrantCommand != "":
			unreadable = errcode.Errorf("the sink may not read topic %s", topic).WithFix(state.GrantCommand)
		case state.HasMessages():
			counts[topic] = int32(len(state.Ends))
		}
	}
	if len(counts) == 0 {
		return "", unreadable
	}
	scan, err := broker.Survey(ctx, counts)
	if scan == nil || err != nil { // the survey only saves requests
		scan = broker.Scan
	}
	for _, topic := range topics {
		for partition := range counts[topic] {
			err := scan(ctx, &sink.ScanCursor{Topic: topic, Partition: partition, Latest: true}, func(m *sink.Record) error {
				if !isFromBinlogmq(m) {
					used = topic
				}
				return nil
			})
			if used != "" {
				return used, nil
			}
			if err != nil {
				unreadable = fmt.Errorf("read topic %s: %w", topic, err)
				break
			}
			silence.Progress(ctx)
		}
	}
	return "", unreadable
}

// isFromBinlogmq also goes by the header, because a copied message has another producer,
// and the marker of a retired sink is gone.
func isFromBinlogmq(m *sink.Record) bool {
	return m.FromSink || slices.ContainsFunc(m.Headers, func(h sink.Header) bool { return h.Name == headername.Seq })
}

// UsedTopicStop returns the stop of a first start at a result of [FindUsedTopic].
func UsedTopicStop(destination, sinkName, topic string) error {
	problem := fmt.Errorf("topic %s has another tool's messages, and the snapshot would be published among them", topic)
	stop := encode.GeneralStop(errcode.SinkTopicInUse, problem, UsedTopicFix)
	stop.Destination = destination
	stop.Sink = sinkName
	return stop
}
