package pulsar

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// InspectTopics derives a topic's start from its first ledgers. A compacted topic keeps
// its rows when those go.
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
	if err != nil || !v.s.opt.Mirror {
		return state, err
	}
	state.CompactCommand, err = v.s.commandByPolicy(ctx, name)
	if err != nil { // also in an outage of the admin API, which does not stop retention
		state.PolicyUnknown = true
		state.CompactCommand, err = v.s.commandByEvidence(ctx, name)
	}
	if err != nil {
		return state, err
	}
	state.KeepsRows = state.CompactCommand == ""
	if state.KeepsRows {
		state.Compaction = v.s.compactionCursors(ctx, partitions)
	}
	state.Start, err = v.start(ctx, partitions, state.PolicyUnknown)
	return state, err
}

// start returns ownership.TopicState.Start. Without the policy, empty partitions count too:
// earlier releases stored 0 then, which must not match a topic that has lost everything.
func (v *clusterView) start(ctx context.Context, partitions []string, countEmpty bool) (sum int64, _ error) {
	for _, where := range partitions {
		start, end, err := v.s.marker.client.Bounds(ctx, where)
		if err != nil && !isMissing(err) {
			return 0, err
		}
		if err == nil && (countEmpty || start.Before(end)) {
			sum += start.Ledger<<32 + start.Entry + 1
		}
		silence.Progress(ctx)
	}
	return sum, nil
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
func (l *lane) StoredAt(at wire.Position) {
	if l.s.sink.opt.Mirror && endAfter(at) >= 0 {
		l.s.sink.confirmations.Add(l.topic, max(l.partition, 0), ownership.Unordered, endAfter(at))
	}
}
