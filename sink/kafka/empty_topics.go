package kafka

import (
	"context"
	"slices"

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
	for _, t := range res.Topics {
		if t.ErrorCode != wire.CodeNoError && t.ErrorCode != wire.CodeUnknownTopic {
			delete(empty, t.Name)
		}
	}
	return v.eachOffset(ctx, res, wire.LatestOffset, func(id wire.PartitionID, end int64, known bool) {
		if end > 0 || !known {
			delete(empty, id.Topic)
		}
	})
}
