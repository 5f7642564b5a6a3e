package kafka

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// Recount implements sink.Broker.
func (s *Sink) Recount(ctx context.Context, topics []string) (map[string]int32, error) {
	out := map[string]int32{}
	for names := range slices.Chunk(topics, searchAtOnce) {
		err := s.retrier.do(ctx, "count partitions", func() error {
			res, err := fetchMetadata(ctx, s.admin, names...)
			if err != nil {
				return err
			}
			for i := range res.Topics {
				if t := &res.Topics[i]; t.ErrorCode == wire.CodeNoError || t.ErrorCode == wire.CodeLeaderNotAvailable {
					out[t.Name] = int32(len(t.Partitions))
				} else if t.ErrorCode != wire.CodeUnknownTopic {
					return topicError(t.Name, &wire.Error{Code: t.ErrorCode})
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// Replayed implements sink.Broker.
//
// It matters when the output settings change after a crash. The crashed run may have stored messages
// that its cursor does not cover, and only the old settings produce those again. So the engine replays
// with the old settings until passed is true. To switch earlier would publish a change twice.
//
// For example, the cursor covers 100 messages of partition 0, and 40 of partition 1. The process sends
// three more to each, and is killed. The broker stores only those for partition 0.
//
//  1. The restored state has acked = 100 and 40. countStored finds this producer's last batch in
//     each partition, and their sequences give the counts 103 and 40.
//  2. The replay gives each partition the same messages in the same order (I5). The lane of partition 0
//     makes its own search, and completes three messages without sending them. Partition 1 gets its three.
//  3. The bridge acknowledges them. Once acked is at least 103 and 40, passed is true.
//
// One count per partition is enough, because a broker accepts only consecutive sequences, and so
// holds a prefix of the messages. The replay runs during the count, and may add to it. That is
// harmless, because acked reaches those messages too. Only a count that is too low would switch early.
// searchAll says how it avoids that. After an error, the engine replays to the end of the binlog.
func (s *Sink) Replayed(ctx context.Context) (passed func() bool, err error) {
	if s.ready == nil {
		return nil, nil
	}
	select {
	case <-s.ready:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if s.commits != nil {
		return s.commits.replayed(), nil
	}
	tracker := s.sequences
	tracker.mu.Lock()
	searches := tracker.searches(noLimit)
	tracker.mu.Unlock()
	stored, err := s.countStored(ctx, searches)
	if err != nil {
		return nil, err
	}
	return func() bool {
		tracker.mu.Lock()
		defer tracker.mu.Unlock()
		for id, n := range stored {
			if t := tracker.byTopic[id.Topic]; t != nil && int(id.Partition) < len(t.partitions) && t.partitions[id.Partition].acked < n {
				return false
			}
		}
		return true
	}, nil
}

// searches returns a search for each partition, without its high watermark.
func (s *sequencedState) searches(firstNew int64) map[wire.PartitionID]search {
	out := map[wire.PartitionID]search{}
	for _, t := range s.topics {
		for i := range t.partitions {
			out[wire.PartitionID{Topic: t.topic, Partition: int32(i)}] = t.partitions[i].newSearch(s.id, 0, firstNew, time.Now())
		}
	}
	return out
}

// goneAfter is how many lookups must miss a topic before it counts as deleted.
const goneAfter = 12

// countStored returns how many messages each partition holds or has lost, leaving out deleted topics.
func (s *Sink) countStored(ctx context.Context, searches map[wire.PartitionID]search) (map[wire.PartitionID]int64, error) {
	verdicts, err := s.searchAll(ctx, searches, s.o.disagreeAfter)
	if err != nil {
		return nil, err
	}
	stored := map[wire.PartitionID]int64{}
	for id, v := range verdicts {
		stored[id] = v.count
	}
	return stored, nil
}

// searchAll returns the successful verdict of each partition, leaving out deleted topics.
//
// It first waits for the batches above the high watermark. But a request of a killed process may also still
// be in the network. Nothing in the protocol shows that, so searchAll counts again after a second. This is the
// argument's only assumption about time: a request that takes longer is missed, and its changes may
// be published under both settings. They cannot be lost, because the cursor does not cover them.
//
// A new leader can briefly report an old high watermark, and a starting broker may not know a topic.
// So missing messages count as lost only after lostAfter, and a missing topic after goneAfter lookups.
func (s *Sink) searchAll(ctx context.Context, searches map[wire.PartitionID]search, lostAfter time.Duration) (map[wire.PartitionID]verdict, error) {
	topics := map[string]int32{}
	for id := range searches {
		topics[id.Topic]++
	}
	stored := map[wire.PartitionID]verdict{}
	misses, since := 0, time.Now()
	count := func(id wire.PartitionID, log wire.LogReader, end int64) error {
		q := searches[id]
		q.end = end
		v, err := q.run(log)
		recreated := false
		if err == nil && v.outcome == truncated && s.o.Topics.Recreate {
			recreated, err = q.recreated(log)
		}
		mayCatchUp := time.Since(since) < lostAfter
		if err == nil && !mayCatchUp && s.o.OnLost != nil {
			v, err = q.acceptLoss(log, v)
		}
		switch {
		case err != nil:
			return topicError(id.Topic, err)
		case v.outcome == found:
			stored[id] = v
		case recreated:
		case v.outcome == truncated && mayCatchUp:
			return errcode.KafkaMessagesLost.Wrap(topicError(id.Topic, fmt.Errorf("partition %d: %w", id.Partition, possiblyLost(v))))
		default:
			return refusal(id, v)
		}
		return nil
	}
	for pass := 0; pass < 2 && len(topics) > 0; pass++ {
		if err := retry.Sleep(ctx, time.Duration(pass)*time.Second); err != nil {
			return nil, err
		}
		err := s.retrier.do(ctx, "find unacknowledged messages", func() error {
			by, missing, err := s.logs.leaders(ctx, topics)
			if err != nil {
				return err
			}
			if len(missing) > 0 {
				misses++
				if misses < goneAfter {
					return s.topicAdmin.deletedError(missing[0])
				}
				s.o.Logger.Warn("kafka: previously used topics no longer exist", "topics", strings.Join(missing, " "))
				for _, name := range missing {
					delete(topics, name)
				}
			}
			if err := s.logs.awaitReplicas(ctx, by); err != nil {
				return err
			}
			return s.logs.eachPartition(ctx, by, count)
		})
		if err != nil {
			return nil, err
		}
	}
	return stored, nil
}

// verifyDrained returns nil if every stored message is acknowledged, so that
// nothing needs a replay under the saved producer identity.
func (s *Sink) verifyDrained(ctx context.Context, saved *sequencedState) error {
	firstNew := int64(noLimit)
	if s.checkpoint.drained {
		// A quiet partition can still be flagged from a crash long ago. After a
		// graceful shutdown, only a batch of ours counts against it.
		firstNew = 0
	}
	stored, err := s.searchAll(ctx, saved.searches(firstNew), s.o.disagreeAfter)
	if err != nil {
		return err
	}
	for _, t := range saved.topics {
		for i := range t.partitions {
			id := wire.PartitionID{Topic: t.topic, Partition: int32(i)}
			if n := stored[id].count - t.partitions[i].stored; n > 0 {
				return stopError(errcode.KafkaNotDrained, id, fmt.Errorf("%w: %d messages", ErrNotDrained, n), drainRemedy)
			}
			if stored[id].lost { // the next identity will not know of those messages
				if err := s.reportLoss(ctx, t.topic); err != nil {
					return err
				}
				s.confirmations.Lower(t.topic, id.Partition, s.confirmations.End(t.topic, id.Partition), stored[id].offset)
			}
		}
	}
	return nil
}
