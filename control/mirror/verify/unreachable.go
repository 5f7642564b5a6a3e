package verify

import (
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/sink"
)

// Only the topic knows the keys of rows that were removed without row events. Suppose that the last
// message of item 7 has expired, and a cascade then deletes that item. Neither the table nor the topic
// has the key, so they are equal, but a consumer keeps the item. The same happens if order 7 has
// overwritten that key in a shared topic. In both cases, the record of the cascade must stay.

// noteUnreachable sets Result.Unreachable. A later comparison keeps it, because repairs can remove the evidence.
func (c decider) noteUnreachable(ctx context.Context, t *table) (err error) {
	readsOneKey := len(c.env.opts.Key) > 0
	if t.result.Unreachable == "" && !readsOneKey && c.selection.nominees == nil {
		t.result.Unreachable, err = c.topicReader.whyUnreachable(ctx, t, c.topicReader.partitions)
	}
	return err
}

// Unreachable is Result.Unreachable for a lookup in x, which must be up to date.
func (c *Child) Unreachable(ctx context.Context, x *TopicIndex) (reason string, _ error) {
	return c.topicReader.whyUnreachable(ctx, c.table, x.partitions)
}

// MayCollide reports whether only a full comparison can show that other tables have overwritten the
// table's keys. An index forgets such keys. A mirror's own scans refuse tables that share a key.
func (c *Child) MayCollide() bool {
	topic := c.topicReader.topic
	return len(topic.tables) > 1 && !topic.anonymous && !c.topicReader.env.sink.Mirror
}

// whyUnreachable returns a value of drift.Record.Unreachable, or "". The partitions have been read.
func (c *topicReader) whyUnreachable(ctx context.Context, t *table, partitions []*partition) (string, error) {
	s := c.env
	known := s.driftOf(t, c.topic.name)
	switch {
	case known.OldestRemoval() == nil || known.Unreachable() != "":
		return known.Unreachable(), nil
	case t.hasCollided && !s.hasEveryKey(known):
		return drift.KeysCollide, nil
	}
	if lost, err := c.mayHaveLostKeys(ctx, t, known, partitions); !lost || err != nil {
		return "", err
	}
	return drift.KeysLost, nil
}

// hasEveryKey reports whether a mirror has given each row a key of its own, and knows of no row without one.
// Whatever its topic has lost before that was published again.
func (s *services) hasEveryKey(known *drift.Table) bool {
	lacksKeys := known.Obstacle == policy.TopicExpires || known.Obstacle == drift.NotComparable
	return s.sink.Mirror && !known.Equal.IsZero() && !lacksKeys
}

// mayHaveLostKeys is false only on evidence: the broker's offsets, the topic's policy, or a mirror's proof.
func (c *topicReader) mayHaveLostKeys(ctx context.Context, t *table, known *drift.Table, partitions []*partition) (bool, error) {
	s := c.env
	hasHadMessages := len(partitions) > 0
	if s.sink.Kafka != nil {
		hasHadMessages = slices.ContainsFunc(partitions, func(p *partition) bool { return p.Offset > 0 })
	}
	usedButEmpty := s.saved.Partitions[c.topic.name] > 0 && !hasHadMessages
	emptied := usedButEmpty || known.HasTrait(drift.EmptiesTopic)
	// A mirror refills its topic. For a dropped table, deleting the topic is the operator's answer.
	if emptied && !s.sink.Mirror && !t.result.Dropped {
		return true, nil
	}
	mayBeTrimmed := slices.ContainsFunc(partitions, func(p *partition) bool { return !p.Untrimmed })
	// A running mirror watches the policies of its topics, which saves a request for each cascade.
	seenToKeepKeys := s.opts.Automatic != nil && known.CompactCommand == "" && s.hasEveryKey(known)
	if !mayBeTrimmed || seenToKeepKeys {
		return false, nil
	}
	bounded, cancel := context.WithTimeout(ctx, s.brokerWait())
	defer cancel()
	keeps, err := s.broker.KeepsKeysFor(bounded, c.topic.name)
	if err != nil {
		return false, topicError(ctx, err)
	}
	if born, _ := s.saved.Origin(); keeps != sink.Forever {
		return keeps == 0 || keeps <= time.Since(born), nil
	}
	return s.mayHaveExpiredEarlier(known), nil
}

// mayHaveExpiredEarlier judges the past of a topic that now keeps its keys.
func (s *services) mayHaveExpiredEarlier(known *drift.Table) bool {
	switch {
	case s.hasEveryKey(known):
		return false
	case s.sink.Kafka != nil, known.Obstacle == policy.TopicExpires:
		return true // its offsets, or a comparison, have shown a loss
	}
	// Pulsar does not report what it has removed. So the rows must have gone under the mirror's settings.
	return s.sink.Mirror && known.OldestRemoval().Since.Before(known.All.Output.Since)
}
