package replay

import (
	"context"
	"slices"
	"sync"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/event"
)

// barrier is a source whose readers can all be stopped at the same transaction
// end.
type barrier struct {
	factory.Source

	// admits, if set, waits until some of the events may approach the barrier, and returns how many.
	admits func(context.Context, []*event.Event) (int, error)
	// closesBefore, if set, sees each event while the barrier is open. It may close
	// the barrier before a Begin.
	closesBefore func(*event.Event) bool
	// hides, if set, selects transactions whose changes keep their ordinals but are
	// not published.
	hides func(*event.Txn) bool
	// beforePut, if set, sees the events that have passed the barrier.
	beforePut func(context.Context, []*event.Event) error

	mu    sync.Mutex
	high  int64 // highest ordinal that any reader has delivered
	limit int64 // readers stop at the first transaction end at or after it; -1 while open
}

// Read implements server.Source.
func (g *barrier) Read(ctx context.Context, from event.Cursor, put func(context.Context, []*event.Event) error) error {
	return g.Source.Read(ctx, from, g.until(from, put))
}

// ReadBeside implements server.Source.
func (g *barrier) ReadBeside(ctx context.Context, from event.Cursor, put func(context.Context, []*event.Event) error) error {
	return g.Source.ReadBeside(ctx, from, g.until(from, put))
}

// until wraps put so that it blocks at the limit.
func (g *barrier) until(from event.Cursor, put func(context.Context, []*event.Event) error) func(context.Context, []*event.Event) error {
	end, ended := from.Ordinal, false
	return func(ctx context.Context, events []*event.Event) error {
		for !ended && len(events) > 0 {
			n, err := g.admit(ctx, events)
			if err != nil {
				return err
			}
			var open []*event.Event
			open, ended = g.pass(events[:n], &end)
			if err := g.deliver(ctx, open, put); err != nil {
				return err
			}
			events = events[n:]
		}
		if ended {
			<-ctx.Done()
			return ctx.Err()
		}
		return nil
	}
}

func (g *barrier) admit(ctx context.Context, events []*event.Event) (int, error) {
	if g.admits == nil {
		return len(events), nil
	}
	return g.admits(ctx, events)
}

func (g *barrier) deliver(ctx context.Context, events []*event.Event, put func(context.Context, []*event.Event) error) error {
	if len(events) == 0 {
		return nil
	}
	events = g.hide(events)
	if g.beforePut != nil {
		if err := g.beforePut(ctx, events); err != nil {
			return err
		}
	}
	return put(ctx, events)
}

// pass returns the events before the limit. end is the reader's last
// transaction end.
func (g *barrier) pass(events []*event.Event, end *int64) (open []*event.Event, ended bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i, e := range events {
		if g.limit < 0 && g.closesBefore != nil && g.closesBefore(e) {
			g.limit = *end
		}
		last := e.Ordinal
		switch e.Kind {
		case event.Begin:
			if g.limit >= 0 && *end >= g.limit {
				return events[:i], true
			}
			last = *end + 1 // a started transaction takes at least one ordinal
		case event.Rows:
			last += int64(e.Rows) - 1
		case event.End:
			*end = e.Ordinal
		}
		g.high = max(g.high, last)
	}
	return events, false
}

// hide replaces the changes of hidden transactions by rows without a table.
func (g *barrier) hide(events []*event.Event) []*event.Event {
	hidden := func(e *event.Event) bool { return (e.Kind == event.Rows || e.Kind == event.DDL) && g.hides(e.Txn) }
	if g.hides == nil || !slices.ContainsFunc(events, hidden) {
		return events
	}
	events = slices.Clone(events)
	for i, e := range events {
		if hidden(e) {
			blank := *e
			blank.Kind, blank.Rows, blank.Table, blank.Stmt, blank.Raw = event.Rows, max(e.Rows, 1), nil, nil, nil
			events[i] = &blank
		}
	}
	return events
}

// close sets the limit, once, to the highest delivered ordinal or least,
// whichever is greater.
func (g *barrier) close(least int64) (limit int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.limit < 0 {
		g.limit = max(least, g.high)
	}
	return g.limit
}
