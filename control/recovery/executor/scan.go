package executor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
	"github.com/binlogmq/binlogmq/meta"
)

const scanPollInterval = 200 * time.Millisecond

// Reasons to end a scan.
var (
	errFound      = errors.New("found")
	errEndReached = errors.New("end of the binlog range reached")
)

// readUpTo passes events to put until put or reading fails. It returns
// errEndReached once all events before end are delivered.
func readUpTo(ctx context.Context, src factory.Source, from event.Cursor, end event.Position, put func([]*event.Event) error) error {
	read, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var watch sync.WaitGroup
	watch.Go(func() { // no event marks the end of the binlog
		for ended := 0; ended < 2; { // one more tick lets the last batch arrive
			if retry.Sleep(read, scanPollInterval) != nil {
				return
			}
			st := src.Status()
			if at := (event.Position{File: st.File, Offset: st.Offset, ServerUUID: st.ServerUUID}); at.Reached(&end) {
				ended++
			}
		}
		stop(errEndReached)
	})
	var putErr error
	err := factory.Watched(src, stuck.ScopeOf(ctx)).Read(read, from, func(_ context.Context, events []*event.Event) error {
		putErr = put(events)
		return putErr
	})
	ended := errors.Is(context.Cause(read), errEndReached)
	stop(nil)
	watch.Wait()
	switch {
	case putErr != nil:
		return putErr
	case ended:
		return errEndReached
	}
	return err
}

func (x *Executor) newScanner(k factory.SourceState) (factory.Source, error) {
	return x.Drivers.NewReader(x.Config, k, x.Log, factory.SideReader())
}

// advance moves a cursor to the transaction end e.
func advance(c *event.Cursor, e *event.Event) {
	c.Position.Advance(e)
	c.Ordinal = e.Ordinal
}

// checkEnds verifies both positions of a count. After a restore, a reader would wait
// for the later one, and then find other transactions before it (I15).
func checkEnds(ctx context.Context, source factory.Source, step recovery.Count) error {
	anchor, own := step.From.Position, step.To
	if step.Backward {
		anchor, own = own, anchor
	}
	if _, err := source.CheckPosition(ctx, own); recovery.PositionLost(err) {
		return err
	}
	if _, err := source.CheckPosition(ctx, anchor); recovery.PositionLost(err) {
		return recovery.ErrAnchorLost
	}
	return nil
}

// countOn performs a count that was planned for a server. After a failover, a lost position
// may be the anchor's, and the facts describe the former server. So recovery must start over.
func (x *Executor) countOn(ctx context.Context, server string, step recovery.Count) *recovery.Counted {
	counted := x.count(ctx, step)
	if server == "" || !recovery.PositionLost(counted.Err) {
		return counted
	}
	if end, err := x.Source.End(ctx); err == nil && end.ServerUUID != server {
		counted.Err = event.ErrAnotherServer
	}
	return counted
}

func (x *Executor) count(ctx context.Context, step recovery.Count) *recovery.Counted {
	k := x.SourceState
	if step.Backward {
		k.Snapshots = nil
	}
	source, err := x.newScanner(k)
	if err == nil {
		err = checkEnds(ctx, source, step)
	}
	if _, there := recovery.Reached(step.From.Position, step.To); err != nil || there {
		return &recovery.Counted{Count: step, Reached: step.From.Position, Err: err}
	}
	x.Log.Info("counting changes to rejoin the numbering", "destination", x.Config.Name,
		"from", state.PositionText(step.From.Position), "to", state.PositionText(step.To))
	at, to := step.From, step.To
	at.Position.GTIDs = at.Position.GTIDs.Clone()
	end := to
	if !to.GTIDs.IsEmpty() && !at.Position.GTIDs.IsEmpty() {
		end = event.Position{} // the transactions themselves show the end
	}
	err = readUpTo(ctx, source, step.From, end, func(events []*event.Event) error {
		for _, e := range events {
			switch {
			case e.Kind == event.Begin && at.Position.ServerUUID != "" && e.Txn.ServerUUID != at.Position.ServerUUID:
				return event.ErrAnotherServer
			case e.Kind == event.Begin && e.Txn.Snapshot == nil:
				if start := (event.Position{File: e.Txn.File, Offset: e.Txn.Start, ServerUUID: e.Txn.ServerUUID}); start.Reached(&end) {
					return errEndReached // it is in a file header
				}
			case e.Kind == event.End:
				advance(&at, e)
				if reached, exactly := recovery.Reached(at.Position, to); exactly {
					return errFound
				} else if reached {
					return fmt.Errorf("%w: no transaction ends at %s", recovery.ErrNoMeeting, state.PositionText(to))
				}
			}
		}
		return nil
	})
	if errors.Is(err, errFound) || errors.Is(err, errEndReached) {
		err = nil
	}
	return &recovery.Counted{Count: step, Changes: at.Ordinal - step.From.Ordinal, Reached: at.Position, Err: err}
}

// PlanSkip finds a transaction that some cursor has yet to pass, and returns the write that makes
// every reader skip it. No reader of the destination may run. It completes t, if that lacks the server.
//
// If a reader has failed at t, other unreadable transactions may precede it after a failover.
// They are left for the next stop to report.
func (x *Executor) PlanSkip(ctx context.Context, editor recovery.Editor, t *event.TxnID, failed bool) (w recovery.Write, _ recovery.Extent, _ error) {
	before := editor.Before(*t)
	for k := x.SourceState; ; {
		extent, err := x.measure(ctx, k, before, t)
		if err == nil {
			return editor.Skip(*t, extent), extent, nil
		}
		other, blocked := event.FailedTransaction(err)
		if !failed || !blocked || other.Same(*t) || slices.ContainsFunc(k.Skips, func(s meta.Skip) bool { return s.Transaction().Same(other) }) {
			return w, extent, err
		}
		k.Skips = append(slices.Clone(k.Skips), recovery.NewSkip(other, 1))
	}
}

func (x *Executor) measure(ctx context.Context, k factory.SourceState, before []*state.Subscription, t *event.TxnID) (recovery.Extent, error) {
	// Start at the newest of them, which is the least likely to be purged or blocked.
	origin := before[0]
	for _, s := range before {
		if after, _ := recovery.Reached(s.Record.Cursor.Position, origin.Record.Cursor.Position); after && s.Attached == origin.Attached {
			origin = s
		}
	}
	from := origin.Record.Cursor
	if origin.Rewind != nil && recovery.Passed(from.Position, *t) {
		from = origin.Rewind.Cursor
	}
	k.Snapshots = nil
	first, err := x.find(ctx, k, from.Position, t)
	if err != nil {
		return first.Extent, err
	}
	// The readable or acknowledged part keeps its ordinals, and the commit takes one
	// more. A second scan proves that the error was in this transaction.
	ordinals := max(first.Ordinals, first.read+1)
	for _, s := range before {
		if _, at := recovery.Reached(s.Record.Cursor.Position, first.Start); at {
			ordinals = max(ordinals, s.Record.Cursor.Progress+1)
		}
	}
	if first.Ordinals > 0 {
		return recovery.Extent{Start: first.Start, Ordinals: ordinals, Partly: ordinals > 1}, nil
	}
	k.Skips = append(slices.Clone(k.Skips), recovery.NewSkip(*t, ordinals))
	second, err := x.find(ctx, k, from.Position, t)
	if _, same := recovery.Reached(second.Start, first.Start); err == nil && (second.Ordinals == 0 || !same) {
		err = errcode.CLINotFound.Errorf("an error stops reading before transaction %s: %w", t, first.err).WithFix("skip the transaction that this error names")
	}
	return recovery.Extent{Start: first.Start, Ordinals: ordinals, Partly: ordinals > 1}, err
}

// sighting is the result of one search. Ordinals is 0 if an error came first.
type sighting struct {
	recovery.Extent
	read int64 // ordinals after Start
	err  error
}

func (x *Executor) find(ctx context.Context, k factory.SourceState, from event.Position, t *event.TxnID) (s sighting, err error) {
	source, err := x.newScanner(k)
	if err != nil {
		return s, err
	}
	end, err := source.End(ctx)
	if err != nil {
		return s, err
	}
	if t.File != "" && t.ServerUUID == "" {
		t.ServerUUID = end.ServerUUID
	}
	at := event.Cursor{Position: from}
	at.Position.GTIDs = from.GTIDs.Clone()
	// After a failover, the cursor may still name errant transactions. The reader must start
	// without them, but the result keeps them, because it is compared with the saved cursors.
	if from.ServerUUID != end.ServerUUID {
		from.Forgive(end.GTIDs)
	}
	s.err = readUpTo(ctx, source, event.Cursor{Position: from}, end, func(events []*event.Event) error {
		for _, e := range events {
			switch {
			case e.Kind == event.Rows:
				s.read = e.Ordinal + int64(e.Rows) - 1 - at.Ordinal
			case e.Kind == event.DDL:
				s.read = e.Ordinal - at.Ordinal
			case e.Kind == event.End && e.Txn.ID().Same(*t):
				s.Ordinals = e.Ordinal - at.Ordinal
				return errFound
			case e.Kind == event.End:
				if advance(&at, e); recovery.Passed(at.Position, *t) {
					return errEndReached
				}
				s.read = 0
			}
		}
		return nil
	})
	if s.Start = at.Position; errors.Is(s.err, errEndReached) {
		return s, errcode.CLINotFound.Errorf("transaction %s is not in the binlog after the oldest saved position of pipeline %s", t, x.Config.Name).
			WithFix("check the GTID or position")
	}
	return s, ctx.Err() // a read error is expected: it is the reason for the skip
}
