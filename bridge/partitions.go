package bridge

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/sink"
)

// repartition begins a new epoch because a topic's number of partitions changed.
func (b *Bridge) repartition(ctx context.Context, re *repartitionError) error {
	var st *State
	b.saved.read(func(current *State) { st = current.clone() })
	was := st.Epoch
	b.saved.allowCheckpoints(false)
	if b.stateful != nil {
		if _, err := b.stateful.Restore(ctx, b.stateful.AppendState(nil), sink.Changed); err != nil {
			return err
		}
		st.forget() // fetched again, as in the sink
	} else {
		clear(st.Limits)
		st.Partitions[re.topic] = re.now
	}
	st.next(b.recipe)
	if err := b.saved.adopt(ctx, st); err != nil {
		return err
	}
	b.stats.epochs.Add(1)
	b.o.Logger.Warn("partition count changed; starting a new epoch", "hint", "a key may move to another partition",
		"topic", re.topic, "old_partitions", re.was, "partitions", re.now, "old_epoch", was, "epoch", st.Epoch, "offset", st.Offset)
	return nil
}

// grown returns a topic whose partition count exceeds the saved one.
func (b *Bridge) grown(ctx context.Context, st *State) (*repartitionError, error) {
	r, ok := b.o.Sink.(sink.Recounter)
	if !ok || len(st.Partitions) == 0 {
		return nil, nil
	}
	more, err := Grown(ctx, r, st)
	if err != nil || len(more) == 0 {
		return nil, err
	}
	now, err := r.Recount(ctx, more[:1])
	if err != nil {
		return nil, err
	}
	return &repartitionError{more[0], st.Partitions[more[0]], now[more[0]]}, nil
}

// Grown returns the sorted topics whose partition count exceeds the saved one.
// Using the new partitions starts a new epoch.
func Grown(ctx context.Context, r sink.Recounter, st *State) ([]string, error) {
	now, err := r.Recount(ctx, slices.Sorted(maps.Keys(st.Partitions)))
	if err != nil {
		return nil, fmt.Errorf("count the partitions of the topics in use: %w", err)
	}
	var more []string
	for topic, was := range st.Partitions {
		if now[topic] > was {
			more = append(more, topic)
		}
	}
	slices.Sort(more)
	return more, nil
}
