package bridge

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
	"github.com/binlogmq/binlogmq/sink"
)

// repartition begins a new epoch because a topic's number of partitions changed.
func (b *Bridge) repartition(ctx context.Context, re *repartitionError) error {
	defer stuck.Wait(ctx).End() // for the broker
	var st *State
	b.saved.read(func(current *State) { st = current.clone() })
	was := st.Epoch
	b.saved.stopCheckpoints()
	if err := b.topics.reportResized(ctx, re.topic, re.was, re.now); err != nil {
		return err
	}
	st.Partitions[re.topic] = re.now
	if b.stateful != nil {
		if err := b.recount(ctx, st); err != nil {
			return err
		}
		if _, err := b.stateful.Restore(ctx, b.stateful.AppendState(nil), sink.Changed); err != nil {
			return err
		}
		st.forget(b.o.PartitionPolicy) // fetched again, as in the sink
	} else {
		clear(st.Limits)
	}
	st.nextEpoch(b.recipe)
	if err := b.saved.adopt(ctx, st); err != nil {
		return err
	}
	b.stats.epochs.Add(1)
	b.warnOfUnused(UnusedPartitions{})
	b.o.Logger.Warn("partition count changed; starting a new epoch", "hint", "a key may move to another partition",
		"topic", re.topic, "old_partitions", re.was, "partitions", re.now, "old_epoch", was, "epoch", st.Epoch, "offset", st.Offset)
	return nil
}

// recount records the added partitions that a new epoch will use, and updates st.
func (b *Bridge) recount(ctx context.Context, st *State) error {
	if b.broker == nil || b.o.Drift == nil || len(st.Partitions) == 0 {
		return nil
	}
	// New settings may lack access to the old topics. After an error, each topic is
	// compared at its next use.
	attempt, cancel := context.WithTimeout(ctx, recountPatience)
	defer cancel()
	counts, _ := b.broker.Recount(attempt, slices.Sorted(maps.Keys(st.Partitions)))
	for topic, available := range counts {
		now := b.o.PartitionPolicy.choose(topic, st.Partitions[topic], available)
		if now <= st.Partitions[topic] {
			continue
		}
		if err := b.topics.reportResized(ctx, topic, st.Partitions[topic], now); err != nil {
			return err
		}
		st.Partitions[topic] = now
	}
	return nil
}

// grown returns a topic whose added partitions the sink is about to use.
func (b *Bridge) grown(ctx context.Context, st *State) (*repartitionError, error) {
	if b.broker == nil || len(st.Partitions) == 0 {
		return nil, nil
	}
	unused, err := b.o.PartitionPolicy.Unused(ctx, b.broker, st)
	if err != nil {
		return nil, err
	}
	if unused.Pending() {
		return &unused.pending[0], nil
	}
	b.warnOfUnused(unused)
	return nil, nil
}

const (
	recountInterval = 15 * time.Second // between two counts of up to 100 topics
	recountPatience = 5 * time.Second  // for a count that delays a start
)

func pollInterval(topics int) time.Duration { return recountInterval * time.Duration(1+topics/100) }

// watchPartitions warns while topics have partitions that the sink does not use.
func (b *Bridge) watchPartitions(ctx context.Context) {
	for used := new(State); retry.Sleep(ctx, pollInterval(len(used.Partitions))) == nil; {
		b.saved.read(func(st *State) { used.Partitions = maps.Clone(st.Partitions) })
		if len(used.Partitions) == 0 {
			continue
		}
		attempt, cancel := silence.Limit(ctx, recountInterval)
		unused, err := b.o.PartitionPolicy.Unused(attempt, b.broker, used)
		cancel()
		if err == nil { // the sink reports an outage itself
			b.warnOfUnused(unused)
		}
	}
}

// warnOfUnused replaces the warning about partitions, and logs it if it is new.
func (b *Bridge) warnOfUnused(unused UnusedPartitions) {
	const subject = "partitions"
	problem, fix := unused.Describe()
	if problem == "" {
		b.warnings.set(subject, "")
	} else if b.warnings.set(subject, errcode.Join(problem, fix)) {
		b.o.Logger.Warn("added partitions are unused", "problem", problem, "hint", fix)
	}
}
