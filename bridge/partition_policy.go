package bridge

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/listing"
	"github.com/binlogmq/binlogmq/sink"
)

// A key's partition depends on the topic's partition count. Suppose that row 7 is in partition 0,
// and an operator adds partitions. With the new count, the row's tombstone may go to partition 3.
// Compaction works within a partition, so partition 0 would keep the deleted row for good.
//
// A mirror therefore keeps each topic's count until its file names the new one. A change log uses
// added partitions from its next start. Either switches only between two epochs, and records drift.

// PartitionPolicy decides whether a sink uses added partitions. The zero value does.
type PartitionPolicy struct {
	keepsCounts bool
	named       func(topic string) (count int32, key string) // in the file; set with keepsCounts
}

// NewPartitionPolicy returns the policy of a validated sink.
func NewPartitionPolicy(s *config.Sink) PartitionPolicy {
	switch {
	case s.Mirror && s.Kafka != nil:
		return PartitionPolicy{keepsCounts: true, named: s.Kafka.Topics.PartitionsOf}
	case s.Mirror && s.Pulsar != nil:
		return PartitionPolicy{keepsCounts: true, named: s.Pulsar.Topics.PartitionsOf}
	}
	return PartitionPolicy{}
}

// choose returns the count for a new epoch. used is that of the topic's messages, or 0 without any.
func (p PartitionPolicy) choose(topic string, used, available int32) int32 {
	hasGrown := used > 0 && available > used
	if p.keepsCounts && hasGrown && !p.names(topic, available) {
		return used
	}
	return available
}

func (p PartitionPolicy) names(topic string, count int32) bool {
	named, _ := p.named(topic)
	return named == count
}

// InUse returns how many of a topic's available partitions the sink's next message is placed among.
func (p PartitionPolicy) InUse(st *State, topic string, available int32) int32 {
	return cmp.Or(st.Partitions[topic], p.choose(topic, st.EarlierPartitions[topic], available))
}

// UnusedPartitions lists the topics whose partition count exceeds the saved one, by name.
type UnusedPartitions struct {
	pending []repartitionError // the sink's next start uses them
	kept    []repartitionError // the file must name their count first
	policy  PartitionPolicy
}

// Unused asks the broker about the topics of the current epoch.
func (p PartitionPolicy) Unused(ctx context.Context, broker sink.Broker, st *State) (UnusedPartitions, error) {
	topics := slices.Sorted(maps.Keys(st.Partitions))
	available, err := broker.Recount(ctx, topics)
	if err != nil {
		return UnusedPartitions{}, fmt.Errorf("count the partitions of the topics in use: %w", err)
	}
	unused := UnusedPartitions{policy: p}
	for _, topic := range topics {
		r := repartitionError{topic, st.Partitions[topic], available[topic]}
		switch {
		case r.now <= r.was:
		case p.choose(topic, r.was, r.now) == r.now:
			unused.pending = append(unused.pending, r)
		default:
			unused.kept = append(unused.kept, r)
		}
	}
	return unused, nil
}

// Pending reports whether the sink's next start uses added partitions, which starts a new epoch.
func (u UnusedPartitions) Pending() bool { return len(u.pending) > 0 }

const (
	movedKeysEffect = "a compacted topic keeps the old message of a moved key, even after its row is deleted"
	movedKeysFix    = "set partitioning[].partitions to the old count to keep keys where they are, or remove the old messages with the command that `binlogmq recover` shows"
)

// Describe returns a warning, or two empty texts if the sink uses all partitions.
func (u UnusedPartitions) Describe() (problem, fix string) {
	switch {
	case u.Pending():
		return nameTopics(u.pending) + ": added partitions are not in use yet; the sink's next restart or reload uses them, which moves keys between partitions; " + movedKeysEffect,
			movedKeysFix + " afterwards; if consumers need the order per key, let them catch up before that restart"
	case len(u.kept) > 0:
		first := u.kept[0]
		_, key := u.policy.named(first.topic)
		alike := slices.DeleteFunc(slices.Clone(u.kept), func(r repartitionError) bool {
			_, itsKey := u.policy.named(r.topic)
			return r.now != first.now || itsKey != key
		})
		return fmt.Sprintf("%s: the mirror uses only %d of %d partitions, so that each row stays in the partition of its earlier messages", nameTopics(alike), first.was, first.now),
			fmt.Sprintf("to use all, let consumers catch up, set `%s: %d` on the sink, and reload; deleting the moved keys needs an approval", key, first.now)
	}
	return "", ""
}

func nameTopics(topics []repartitionError) string {
	return "topic " + topics[0].topic + listing.More(len(topics)-1)
}
