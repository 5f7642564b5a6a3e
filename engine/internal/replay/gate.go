package replay

import (
	"context"
	"sync"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/factory"
)

// gate is a source whose readers can all be stopped at the same transaction
// end.
type gate struct {
	factory.Source

	// closesBefore, if set, sees each event while the gate is open. It may close
	// the gate before a Begin.
	closesBefore func(*event.Event) bool

	mu    sync.Mutex
	high  int64 // highest ordinal that any reader has delivered
	limit int64 // readers stop at the first transaction end at or after it; -1 while open
}

// Read implements server.Source.
func (g *gate) Read(ctx context.Context, from event.Cursor, put func(context.Context, []*event.Event) error) error {
	return g.Source.Read(ctx, from, g.until(from, put))
}

// ReadBeside implements server.BesideSource.
func (g *gate) ReadBeside(ctx context.Context, from event.Cursor, put func(context.Context, []*event.Event) error) error {
	return g.Source.ReadBeside(ctx, from, g.until(from, put))
}

// until wraps put so that it blocks at the limit.
func (g *gate) until(from event.Cursor, put func(context.Context, []*event.Event) error) func(context.Context, []*event.Event) error {
	end, ended := from.Ordinal, false
	return func(ctx context.Context, events []*event.Event) error {
		if !ended {
			var open []*event.Event
			if open, ended = g.pass(events, &end); len(open) > 0 {
				if err := put(ctx, open); err != nil {
					return err
				}
			}
		}
		if ended {
			<-ctx.Done()
			return ctx.Err()
		}
		return nil
	}
}

// pass returns the events before the limit. end is the reader's last
// transaction end.
func (g *gate) pass(events []*event.Event, end *int64) (open []*event.Event, ended bool) {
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

// close sets the limit, once, to the highest delivered ordinal or least,
// whichever is greater.
func (g *gate) close(least int64) (limit int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.limit < 0 {
		g.limit = max(least, g.high)
	}
	return g.limit
}
