package bridge

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/retry"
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

// UnusedPartitions describes the result of Grown, which must not be empty.
func UnusedPartitions(topics []string) (problem, fix string) {
	problem = "topic " + topics[0]
	if len(topics) > 1 {
		problem += fmt.Sprintf(" and %d more", len(topics)-1)
	}
	return problem + ": added partitions are not in use yet; the sink's next graceful restart or reload uses them, which moves keys between partitions",
		"if consumers need the order per key, let them catch up before that restart"
}

// recountInterval is the time between two counts of up to 100 topics.
const recountInterval = 15 * time.Second

// watchPartitions warns while topics have partitions that the sink does not use.
func (b *Bridge) watchPartitions(ctx context.Context, r sink.Recounter) {
	const subject = "partitions"
	b.warnings.set(subject, "")
	for used := new(State); retry.Sleep(ctx, recountInterval*time.Duration(1+len(used.Partitions)/100)) == nil; {
		b.saved.read(func(st *State) { used.Partitions = maps.Clone(st.Partitions) })
		if len(used.Partitions) == 0 {
			continue
		}
		attempt, cancel := context.WithTimeout(ctx, recountInterval)
		grown, err := Grown(attempt, r, used)
		if cancel(); err != nil || len(grown) == 0 { // the sink reports an outage itself
			continue
		}
		if problem, fix := UnusedPartitions(grown); b.warnings.set(subject, problem+"; fix: "+fix) {
			b.o.Logger.Warn("added partitions are unused until the next graceful restart, which moves keys", "topics", grown[:min(len(grown), 10)], "hint", fix)
		}
	}
}
