package kafka

import (
	"cmp"
	"context"
	"slices"

	"github.com/segmentio/kafka-go/protocol/metadata"

	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// InspectTopics uses the sum of the log start offsets as a topic's start. Compaction does not move them.
// It omits a topic whose offsets are unavailable for now, or whose settings are while it has lost nothing.
func (v clusterView) InspectTopics(ctx context.Context, topics []string) (map[string]ownership.TopicState, error) {
	res, err := askMetadata(ctx, v.s.admin, topics)
	if err != nil {
		return nil, err
	}
	states := map[string]ownership.TopicState{}
	var readable []string
	for _, t := range res.Topics {
		switch {
		case t.ErrorCode == wire.CodeTopicNotAuthorized || forbids(&t, operationRead): // also for a topic that does not exist yet
			states[t.Name] = ownership.TopicState{GrantCommand: v.s.commands.grant(t.Name, "Read")}
		case t.ErrorCode == wire.CodeUnknownTopic:
			states[t.Name] = ownership.TopicState{}
		case t.ErrorCode == wire.CodeNoError:
			readable = append(readable, t.Name)
		}
	}
	described, err := v.s.topicAdmin.describeAll(ctx, readable, v.s.topicAdmin.judgedSettings())
	if err != nil {
		return nil, err
	}
	starts, unknown := map[string]int64{}, map[string]bool{}
	err = v.eachOffset(ctx, res, wire.EarliestOffset, func(id wire.PartitionID, start int64, known bool) {
		starts[id.Topic] += start
		unknown[id.Topic] = unknown[id.Topic] || !known
	})
	if err != nil {
		return nil, err
	}
	ends, err := v.endOffsets(ctx, res)
	for _, topic := range readable {
		command, err := v.s.compactCommand(topic, described[topic])
		canWait := err != nil && starts[topic] == 0
		if unknown[topic] || canWait {
			continue
		}
		state := ownership.TopicState{Exists: true, Start: starts[topic], Ends: ends[topic], CompactCommand: command}
		state.PolicyUnknown = described[topic].err != nil
		if state.PolicyUnknown && state.Start > 0 { // something has removed messages
			state.CompactCommand = v.s.topicAdmin.keepKeysCommand(topic, nil)
		}
		states[topic] = state
	}
	return states, err
}

// endOffsets returns ownership.TopicState.Ends for each topic in res.
func (v clusterView) endOffsets(ctx context.Context, res *metadata.Response) (map[string][]int64, error) {
	ends := map[string][]int64{}
	for _, t := range res.Topics {
		ends[t.Name] = slices.Repeat([]int64{-1}, len(t.Partitions))
	}
	return ends, v.eachOffset(ctx, res, wire.LatestOffset, func(id wire.PartitionID, end int64, known bool) {
		if known && uint(id.Partition) < uint(len(ends[id.Topic])) {
			ends[id.Topic][id.Partition] = end
		}
	})
}

// eachOffset asks the leaders for an offset of each partition in res. One leader's failure does not hide the others.
func (v clusterView) eachOffset(ctx context.Context, res *metadata.Response, timestamp int64, visit func(id wire.PartitionID, offset int64, known bool)) error {
	byLeader := map[string][]wire.PartitionID{}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			i := slices.IndexFunc(res.Brokers, func(b metadata.ResponseBroker) bool { return b.NodeID == p.LeaderID })
			if i < 0 {
				visit(wire.PartitionID{Topic: t.Name, Partition: p.PartitionIndex}, 0, false)
				continue
			}
			addr := wire.BrokerAddr(res.Brokers[i])
			byLeader[addr] = append(byLeader[addr], wire.PartitionID{Topic: t.Name, Partition: p.PartitionIndex})
		}
	}
	var failure error
	for addr, ids := range byLeader {
		err := v.s.logs.conns.With(ctx, addr, func(c *wire.Conn) error {
			return c.EndOffsets(ctx, timestamp, ids, func(i int, offset int64, code int16) { visit(ids[i], offset, code == wire.CodeNoError) })
		})
		failure = cmp.Or(failure, err)
	}
	return failure
}

// forbids reports whether the broker has said that the sink lacks an ACL operation on a topic.
func forbids(t *metadata.ResponseTopic, operation int) bool {
	ops := t.TopicAuthorizedOperations
	return ops != operationsUnknown && ops != 0 && ops&(1<<operation) == 0
}
