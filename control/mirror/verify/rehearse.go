package verify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/meta"
)

// Rehearse compares the topics of another tool with what a sink would publish. It writes nothing.
//
// It takes the last message of each key, looks up that row, and encodes it as the sink would.
// Going from the message to the row also pairs them if their keys have different forms.
//
// The old tool has no cursor that we could wait for. Suppose that an order was paid a second ago, and
// its last message still says "new". The row is then kept as it was read, and compared with the key's
// later messages, one of which will have that state. The wait ends once any topic has a change from
// after the last lookup, because the old tool publishes in binlog order. See awaitOldTool.
func Rehearse(ctx context.Context, cfg *config.Config, d *config.Destination, s *config.Sink, store state.Store, opts Options, log *slog.Logger) ([]*Rehearsal, error) {
	unstarted, err := newUnstartedSink(ctx, store, d.Name, s.Name)
	if err != nil {
		return nil, err
	}
	// Unlike verify, a rehearsal accepts a sink that drops deletes. It encodes none.
	settings := *s
	dropsDeletes := factory.DropsDeletes(s)
	if dropsDeletes {
		settings.Tombstones = new(true)
	}
	opts.Rehearse = true
	opts.Drift = new(state.DriftLog)
	v, err := New(cfg, d, &settings, unstarted, opts, log)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	selected, err := v.env.prepare(ctx, factory.MatchTables(opts.Tables))
	if err != nil {
		return nil, err
	}
	r := &rehearsal{selection: selected, dropsDeletes: dropsDeletes}
	return r.run(ctx)
}

// unstartedSink is a store in which one sink has the state of its first start.
type unstartedSink struct {
	state.Store
	id     meta.Identity
	record meta.Record
}

func newUnstartedSink(ctx context.Context, store state.Store, destination, sink string) (s *unstartedSink, err error) {
	ctx, cancel := context.WithTimeout(ctx, state.Timeout)
	defer cancel()
	s = &unstartedSink{Store: store, id: state.SinkID(destination, sink)}
	// If the destination has other sinks, column rules follow the renames after their position.
	if s.record.Cursor.Position, err = state.CurrentPosition(ctx, store, destination); err != nil {
		return nil, err
	}
	s.record.Cursor.State, err = bridge.NewState(time.Now()).Encode()
	return s, err
}

func (s *unstartedSink) Load(ctx context.Context, id meta.Identity) (*meta.Record, error) {
	if id == s.id {
		return &s.record, nil
	}
	return s.Store.Load(ctx, id)
}

// rehearsal is one call of Rehearse.
type rehearsal struct {
	*selection
	dropsDeletes bool

	evidence   []*evidence // by table ID
	lastCommit time.Time   // of the messages that have arrived since the first read of their topic
}

func (r *rehearsal) run(ctx context.Context) (results []*Rehearsal, err error) {
	for _, t := range r.tables {
		r.evidence = append(r.evidence, newEvidence(r.env, t))
	}
	var topics []*rehearsedTopic
	for _, topic := range r.topics {
		reader := &rehearsedTopic{topicReader: newComparison(r.selection, topic).topicReader, rehearsal: r, waiting: map[keyDigest]*pair{}}
		if err := reader.compare(ctx); err != nil {
			return nil, fmt.Errorf("topic %s: %w", topic.name, err)
		}
		topics = append(topics, reader)
	}
	caughtUp, err := r.awaitOldTool(ctx, topics)
	if err != nil {
		return nil, err
	}
	for _, topic := range topics {
		for _, p := range topic.waiting {
			r.evidence[p.table].add(p)
		}
	}
	for _, e := range r.evidence {
		if !r.selected(e.table.name) {
			continue
		}
		if e.table.result.Err == nil {
			e.table.result.Err = e.compareLayouts(ctx)
		}
		r.countRows(ctx, e)
		keepsOldRows := r.dropsDeletes || len(e.table.layout.Skipped) > 0
		results = append(results, e.conclude(caughtUp, keepsOldRows))
	}
	return results, context.Cause(ctx)
}

// clockSkew is how far the source's clock may be ahead of ours.
const clockSkew = 2 * time.Second

// awaitOldTool reads new messages until no row waits for one, or for Options.Wait. It reports
// whether the rows that still differ cannot be explained by changes that are not published yet.
func (r *rehearsal) awaitOldTool(ctx context.Context, topics []*rehearsedTopic) (caughtUp bool, err error) {
	began := time.Now()
	// The rounds would otherwise look like one slow read of a topic.
	report := r.env.opts.Progress
	defer func() { r.env.opts.Progress = report }()
	r.env.opts.Progress = func(Progress) {
		report(Progress{Step: fmt.Sprintf("some rows differ; waiting up to %v (--wait) for the old tool to publish their changes", r.env.opts.Wait)})
	}
	backoff := retry.Backoff{Min: 200 * time.Millisecond, Max: 2 * time.Second}
	for slices.ContainsFunc(topics, func(t *rehearsedTopic) bool { return len(t.waiting) > 0 }) {
		// The proof needs one more round, because another partition may get an earlier change later.
		caughtUp = r.lastCommit.After(began.Add(clockSkew))
		if err := backoff.Wait(ctx); err != nil {
			return false, err
		}
		for _, t := range topics {
			if err := t.readTopic(ctx, phaseLater, everyMessage(t.addLater)); err != nil {
				return false, fmt.Errorf("topic %s: %w", t.topic.name, err)
			}
		}
		if caughtUp || time.Since(began) > r.env.opts.Wait {
			return caughtUp, nil
		}
	}
	return true, nil
}

var errHasRows = errors.New("the table has rows")

// countRows counts the rows that the sink would publish, which also finds any that would stop it.
// With a limit, or if the table cannot be compared, it only asks whether there is a row.
func (r *rehearsal) countRows(ctx context.Context, e *evidence) {
	t := e.table
	if t.result.Err != nil || r.env.opts.Limit > 0 {
		e.hasRows = r.env.source.Scan(ctx, t.name, "", 1, func(*event.Event) error { return errHasRows }) != nil
		return
	}
	reader := rowReader{env: r.env, selection: r.selection, digester: t.comparison.topicReader.digester}
	err := reader.scan(ctx, t, "", func(rows *event.Event) error {
		return reader.digest(ctx, t, rows, func(*entry, int64) error {
			e.rows++
			return nil
		})
	})
	e.hasRows = e.rows > 0 || err != nil
	t.result.Err = err
}
