package kafka

import (
	"context"
	"slices"

	"github.com/segmentio/kafka-go/protocol/metadata"

	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

func (v clusterView) EmptyTopics(ctx context.Context, topics []string) (map[string]ownership.Emptiness, error) {
	empty := map[string]ownership.Emptiness{}
	if !v.s.o.Topics.Recreate {
		return empty, nil
	}
	// A confirmation that follows the request says nothing about its result.
	for _, name := range topics {
		switch t := v.s.topics.cached(name); {
		case t == nil:
			empty[name] = ownership.Unexplained
		case t.written.Load():
			empty[name] = ownership.Emptied
		default:
			empty[name] = ownership.Unwritten
		}
	}
	for names := range slices.Chunk(topics, searchAtOnce) {
		if err := v.removeFilled(ctx, names, empty); err != nil {
			return nil, err
		}
	}
	for name, emptiness := range empty {
		if t := v.s.topics.cached(name); t != nil && emptiness == ownership.Emptied {
			t.written.Store(false)
		}
	}
	return empty, nil
}

// removeFilled removes the topics from empty that may have had messages.
func (v clusterView) removeFilled(ctx context.Context, names []string, empty map[string]ownership.Emptiness) error {
	res, err := askMetadata(ctx, v.s.admin, names)
	if err != nil {
		return err
	}
	byLeader := map[string][]wire.PartitionID{}
	for _, t := range res.Topics {
		if t.ErrorCode != wire.CodeNoError && t.ErrorCode != wire.CodeUnknownTopic {
			delete(empty, t.Name)
		}
		for _, p := range t.Partitions {
			i := slices.IndexFunc(res.Brokers, func(b metadata.ResponseBroker) bool { return b.NodeID == p.LeaderID })
			if i < 0 {
				delete(empty, t.Name)
				continue
			}
			addr := wire.BrokerAddr(res.Brokers[i])
			byLeader[addr] = append(byLeader[addr], wire.PartitionID{Topic: t.Name, Partition: p.PartitionIndex})
		}
	}
	for addr, ids := range byLeader {
		err := v.s.logs.conns.With(ctx, addr, func(c *wire.Conn) error {
			return c.EndOffsets(ctx, wire.LatestOffset, ids, func(i int, end int64, code int16) {
				if end > 0 || code != wire.CodeNoError {
					delete(empty, ids[i].Topic)
				}
			})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// noteStored records a confirmed batch. A second batch at offset 0 reveals that someone
// replaced the topic, which sequenced delivery detects by itself. Caller holds mu.
func (l *lane) noteStored(offset int64) {
	if !l.ses.s.o.Topics.Recreate {
		return
	}
	if l.written && offset == 0 && l.seq == nil {
		l.warnRecreated()
	}
	l.written = true
	l.t.written.Store(true)
}
