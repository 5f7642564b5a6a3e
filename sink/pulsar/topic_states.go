package pulsar

import (
	"context"
	"errors"
	"slices"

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
	state.Exists = true
	if err == nil {
		state.Ends, err = v.ends(ctx, partitions) // it needs the permission to read
	}
	if err != nil {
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

// ends returns ownership.TopicState.Ends.
func (v *clusterView) ends(ctx context.Context, partitions []string) ([]int64, error) {
	ends := slices.Repeat([]int64{-1}, len(partitions))
	for i, where := range partitions {
		last, err := v.s.marker.client.LastEntry(ctx, where)
		if err == nil {
			ends[i] = endAfter(last)
		} else if !isMissing(err) {
			return nil, err
		}
		silence.Progress(ctx)
	}
	return ends, nil
}

// endAfter returns -1 without an entry. A compacted topic has none once its ledgers are gone.
func endAfter(last wire.Position) int64 {
	if last.Ledger < 0 || last.Entry < 0 {
		return -1
	}
	const entryBits = 24
	return last.Ledger<<entryBits + min(last.Entry+1, 1<<entryBits-1)
}

func (v *clusterView) Confirmed(topic string) ownership.Confirmed { return v.s.confirmations.Of(topic) }

// StoredAt records the position of a receipt.
func (w wireReceiver) StoredAt(at wire.Position) {
	if l, ok := w.r.(*lane); ok && l.s.sink.opt.Topics.Mirror && endAfter(at) >= 0 {
		l.s.sink.confirmations.Add(l.topic, max(l.partition, 0), ownership.Unordered, endAfter(at))
	}
}
