package pulsar

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

var _ ownership.Inspector = (*clusterView)(nil)

var errFirstMessage = errors.New("only the first message was wanted")

// InspectTopics derives a topic's start from the positions of its first messages. Only a topic
// that expires messages has one: a compacted topic keeps its rows when its ledgers go.
func (v *clusterView) InspectTopics(ctx context.Context, topics []string) (map[string]ownership.TopicState, error) {
	states := map[string]ownership.TopicState{}
	for _, topic := range topics {
		name, err := parseTopic(topic)
		if err != nil {
			continue // its first message reports that
		}
		switch state, err := v.inspect(ctx, name); {
		case err == nil:
			states[topic] = state
		case wire.Code(err) == wire.CodeAuthorization:
			states[topic] = ownership.TopicState{GrantCommand: readRemedy(err, name.namespace)}
		case !isReadDenied(err) && !isConsumerLimit(err): // another reader may be using the last slot
			return nil, err
		}
		silence.Progress(ctx)
	}
	return states, nil
}

func (v *clusterView) inspect(ctx context.Context, name topicName) (state ownership.TopicState, err error) {
	client := v.s.marker.client
	count, err := client.ExistingPartitions(ctx, name.full)
	if isMissing(err) {
		return state, nil
	}
	partitions := name.partitions(int32(count))
	if state.Exists = true; err == nil {
		_, err = client.HasEntries(ctx, partitions[0]) // it needs the permission to read
	}
	if err != nil && !isMissing(err) {
		return state, err
	}
	if !v.s.opt.Topics.Mirror || v.s.admin == nil {
		return state, nil
	}
	if compacts, err := v.s.admin.compacts(ctx, name); compacts && err == nil { // the usual case, in one request
		return state, nil
	}
	if state.CompactCommand, err = v.s.CompactCommand(ctx, name.full); state.CompactCommand == "" {
		return state, err
	}
	for i := range partitions {
		err := v.s.Scan(ctx, &sink.ScanCursor{Topic: name.full, Partition: int32(i)}, func(first *sink.Record) error {
			state.Start += first.Segment<<32 + first.Offset + 1
			return errFirstMessage
		})
		if err != nil && !errors.Is(err, errFirstMessage) {
			return state, err
		}
	}
	return state, nil
}
