package replay

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// gains protects the rows that a sink's new settings publish, but its saved ones do not, such as
// those of an added table. They are lost in every transaction that the replay passes.
//
// That is harmless in a transaction that an earlier run has reached, because it committed before
// the settings changed. Suppose that a run published the transactions 1 to 5 and saved its cursor
// at 3, and that the binlog now ends at 9. The replay must pass 4 and 5, but should leave 6 to 9 to
// the new settings. If the broker can say when all its messages are acknowledged, the replay
// therefore asks it before each transaction. Any transaction that it passes without such evidence
// leaves a drift record (I17: the record is saved before the cursor passes).
type gains struct {
	*replay
	saved, next *bridge.Recipe

	paced    bool         // the broker's answer covers all that was published
	sent     atomic.Int64 // the last ordinal so far that may have a message
	unproven atomic.Bool  // such a transaction is passing the barrier

	mu     sync.Mutex
	tables []tablename.Ref // nil until they are listed
}

// protectGains takes over the barrier.
func (w *replay) protectGains(s *state.Subscription, next *bridge.Recipe) {
	// The broker's answer leaves out the messages that a reconciliation looks for.
	g := &gains{replay: w, saved: s.Recipe, next: next, paced: s.State.Reconciling == nil}
	w.barrier.closesBefore = g.closesBefore
	w.barrier.beforePut = g.recordDrift
	if g.paced {
		w.barrier.admits = g.admit
	}
}

// mayGain is false if next certainly selects no row that saved does not.
func mayGain(saved, next *bridge.Recipe) bool {
	covers := func(outer, inner []string) bool {
		o, err := tablefilter.New(outer)
		if err != nil {
			return false
		}
		i, err := tablefilter.New(inner)
		return err == nil && tablefilter.Contains(o, i)
	}
	patterns := func(r *bridge.Recipe) []string {
		return strings.FieldsFunc(r.Filter, func(c rune) bool { return c == ',' })
	}
	return !covers(saved.Tables, next.Tables) || !covers(patterns(saved), patterns(next)) || len(loosened(saved, next)) > 0
}

// loosened returns the filters whose change may let more rows through.
func loosened(saved, next *bridge.Recipe) []transform.FilterRule {
	only := func(rules, others []transform.FilterRule) []transform.FilterRule {
		known := transform.IdentifyFilters(others)
		return slices.DeleteFunc(slices.Clone(rules), func(r transform.FilterRule) bool {
			return slices.Contains(known, transform.IdentifyFilters([]transform.FilterRule{r})[0])
		})
	}
	added := only(next.Rules.Filters, saved.Rules.Filters)
	exemptions := slices.DeleteFunc(added, func(r transform.FilterRule) bool { return !r.NoInherit })
	return append(only(saved.Rules.Filters, next.Rules.Filters), exemptions...)
}

// admit returns how many events may pass the barrier now. If the broker has answered, it lets one
// transaction through at a time, once all earlier messages are acknowledged.
func (g *gains) admit(ctx context.Context, events []*event.Event) (int, error) {
	defer stuck.Wait(ctx).End() // for the broker
	select {
	case <-g.answered:
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	if g.passed.Load() == nil {
		return len(events), nil
	}
	begins := func(e *event.Event) bool { return e.Kind == event.Begin }
	if begins(events[0]) {
		if err := g.awaitAcknowledged(ctx); err != nil {
			return 0, err
		}
	}
	if i := slices.IndexFunc(events[1:], begins); i >= 0 {
		return 1 + i, nil
	}
	return len(events), nil
}

func (g *gains) awaitAcknowledged(ctx context.Context) error {
	backoff := retry.Backoff{Min: 50 * time.Microsecond, Max: progressInterval}
	for {
		cursor, err := g.server.Cursor(ctx, g.id)
		if err != nil || cursor.Last() >= g.sent.Load() {
			return err
		}
		if err := backoff.Wait(ctx); err != nil {
			return err
		}
	}
}

// closesBefore replaces that of the replay.
func (g *gains) closesBefore(e *event.Event) bool {
	switch {
	case e.Kind == event.Rows:
		g.sent.Store(e.Ordinal + int64(e.Rows) - 1)
	case e.Kind == event.DDL, e.Kind == event.End && g.saved.Transactions != nil:
		g.sent.Store(e.Ordinal)
	}
	if e.Kind != event.Begin || e.Txn.Snapshot != nil {
		return g.isAfterEnd(e)
	}
	reached := g.begun.includes(e.Txn)
	if passed := g.passed.Load(); g.paced && passed != nil {
		if !(*passed)() {
			reached = true
		} else if g.begun.ended() {
			g.arrived.Store(true)
		}
	}
	closes := g.isAfterEnd(e)
	if !closes && !reached {
		g.unproven.Store(true)
	}
	return closes
}

// recordDrift precedes the events that have passed the barrier. It repeats the records for each such
// batch, because an operator may have acknowledged them since the last one.
func (g *gains) recordDrift(ctx context.Context, _ []*event.Event) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.unproven.Swap(false) {
		return nil
	}
	err := g.saveRecords(ctx)
	if err != nil {
		g.unproven.Store(true)
	}
	return err
}

func (g *gains) saveRecords(ctx context.Context) error {
	if err := g.listTables(ctx); err != nil {
		return err
	}
	for _, t := range g.tables {
		g.Env.Drift.Record(event.Drift{
			Schema: t.Schema, Table: t.Table, Caseless: t.Caseless,
			Cause: event.DriftSkipped, Detail: "changes that a replay with the previous tables or filters left out",
		})
	}
	return g.Env.Drift.Save(ctx)
}

func (g *gains) listTables(ctx context.Context) error {
	if g.tables != nil {
		return nil
	}
	defer stuck.Wait(ctx).End() // for the source
	captured, err := g.Job.Tables(ctx)
	if err != nil {
		return err
	}
	had := factory.SavedSelection(g.saved, g.History).Publishes
	has := factory.SavedSelection(g.next, g.History).Publishes
	rules := loosened(g.saved, g.next)
	g.tables = []tablename.Ref{}
	for _, t := range captured {
		wider := slices.ContainsFunc(rules, func(r transform.FilterRule) bool { return appliesTo(r, t) })
		if has(t) && (wider || !had(t)) {
			g.tables = append(g.tables, t)
		}
	}
	return nil
}

func appliesTo(rule transform.FilterRule, t tablename.Ref) bool {
	tables, err := tablefilter.NewProtective(rule.Table)
	return rule.Table == "" || err != nil || tables.MatchName(t.Name)
}
