package repair

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/sink"
)

const (
	erasureRounds     = 24 // within one deadline
	firstErasureRound = time.Minute
	erasureRetry      = 10 * time.Minute // after a failure
	erasureRecheck    = time.Hour        // while status names a topic
)

// watchErasure has the broker drop replaced messages within erase_within, until ctx ends. It
// saves nothing, because the topics show what is due.
func (w *watcher) watchErasure(ctx context.Context) {
	interval := w.sink.ErasureDeadline() / erasureRounds
	if interval == 0 || w.OnLateErasures == nil {
		return
	}
	defer w.OnLateErasures(w.sink.Name, nil)
	next := time.Now().Add(min(interval, firstErasureRound))
	w.repeat(ctx, func() {
		if time.Now().Before(next) || w.tables.Load() == nil {
			return
		}
		pause := interval
		topics, err := w.erase(ctx)
		if topics != nil {
			late := factory.LateErasures(w.sink, topics)
			w.OnLateErasures(w.sink.Name, late)
			if len(late) > 0 {
				pause = min(pause, erasureRecheck)
			}
		}
		if err != nil && ctx.Err() == nil {
			pause = min(pause, erasureRetry)
			if !errors.Is(err, errNotReady) {
				w.log.Warn("cannot have replaced messages erased; retrying", "error", errcode.Line(err))
			}
		}
		next = time.Now().Add(pause)
	})
}

// erase does what is due for each topic, and returns their states, or nil if those are unknown.
// One topic's failure does not hold up the others.
func (w *watcher) erase(ctx context.Context) (map[string]sink.Erasure, error) {
	v, err := w.newVerifier(w.verifyOptions(func(verify.Progress) {}))
	if err != nil {
		return nil, err
	}
	defer v.Close()
	tables := w.tables.Load()
	all := map[string]sink.Erasure{}
	var failure error
	for part := range slices.Chunk(w.rowTopics(tables), w.topicsAtOnce()) {
		topics, err := v.InspectErasure(ctx, part)
		if err != nil {
			return nil, err
		}
		if err := startCompactions(ctx, topics); err != nil {
			failure = err
		}
		if err := w.rollSegments(ctx, v, tables, topics); err != nil {
			failure = err
		}
		maps.Copy(all, topics)
	}
	return all, failure
}

// rowTopics leaves out the topics whose messages do not replace each other.
func (w *watcher) rowTopics(tables *tableList) (topics []string) {
	hasRows := factory.MatchTables(state.WithoutOutboxes(w.sink))
	isKeyed := func(t drift.SinkTable) bool {
		return hasRows(t.TableName().WithCaseless(true)) && !w.lacksKey(t)
	}
	for _, topic := range tables.topics {
		if slices.ContainsFunc(tables.byTopic[topic], isKeyed) {
			topics = append(topics, topic)
		}
	}
	return topics
}

func startCompactions(ctx context.Context, topics map[string]sink.Erasure) (failure error) {
	for _, e := range topics {
		if e.Compact == nil {
			continue
		}
		bounded, cancel := context.WithTimeout(ctx, sinkWait)
		if err := e.Compact(bounded); err != nil {
			failure = err
		}
		cancel()
	}
	return failure
}

// rollSegments writes to the idle partitions that need it. It adds the problems that it meets to topics.
func (w *watcher) rollSegments(ctx context.Context, v *verify.Verifier, tables *tableList, topics map[string]sink.Erasure) (failure error) {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(topics)), func(topic string) bool { return topics[topic].RollsAfter == 0 })
	if len(names) == 0 {
		return nil
	}
	states, err := v.Observer().InspectTopics(ctx, names)
	if err != nil {
		return err
	}
	sinkTable := func(name tablename.Ref) drift.SinkTable {
		return drift.TableOf(w.sink.Name, name.Name)
	}
	// After a failed verify, the topic may be the last good copy of an unchecked table.
	mayRead := func(name tablename.Ref) bool {
		return drift.Decide(w.Drifts.Of(sinkTable(name), ""), w.settings).State != admin.TableUnchecked
	}
	send := func(r *verify.Request) error { return w.Host.Publish(ctx, r, verify.ErasureReason) }
	for _, topic := range names {
		if !w.Host.Ready(w.sink.Name) {
			return errNotReady
		}
		e := topics[topic]
		observed, known := states[topic]
		if !known || slices.ContainsFunc(observed.Ends, func(end int64) bool { return end < 0 }) {
			failure = errors.New("the end of topic " + topic + " is unknown")
		}
		has := func(name tablename.Ref) bool { return tables.topicOf[sinkTable(name)] == topic }
		err := v.RollSegments(ctx, verify.IdleTopic{Name: topic, Ends: observed.Ends, RollsAfter: e.RollsAfter, Has: has, MayRead: mayRead}, send)
		switch {
		case observed.GrantCommand != "":
			e.Problem = "the sink may not read the topic, so it cannot find idle partitions"
			e.Fix = observed.GrantCommand
		case errors.Is(err, verify.ErrNothingToRepeat):
			e.Problem = err.Error()
			e.Fix = "request a snapshot of the topic's tables with `binlogmq snapshot start`"
		case err != nil:
			failure = err
		}
		topics[topic] = e
	}
	return failure
}
