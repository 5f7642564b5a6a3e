package server

import (
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/store"
)

// feed is a ring and the end of the stream read into it.
type feed struct {
	owner  *sub // owner of a private ring; nil for the main ring
	placed bool // as core's
	ring   *store.Ring
	subs   []*sub        // subscriptions on the ring or ahead of it
	start  event.Cursor  // transaction end before the first event ever put
	tail   event.Cursor  // last transaction end put
	open   *event.Txn    // transaction after tail whose Begin, but not End, has been put
	floor  int64         // lower ordinals have been assigned again; see Server.Renumbered
	again  bool          // a new Read began at tail: skip events already put
	pin    *store.Reader // in a main ring: held for a catch-up reader that is close
	pinBy  *feed         // which one
	err    error         // why its reader stopped

	events, rows, bytes int64 // put, for metrics

	// Fields of the destination that runs it, see destination.go.
	run feedRun
}

// newFeed returns an empty feed that starts after the transaction end of c.
func (c *core) newFeed(owner *sub, from event.Cursor) *feed {
	start := &event.Event{
		Kind: event.End, Ordinal: from.Ordinal, File: from.Position.File, Next: from.Position.Offset,
		Txn: &event.Txn{ServerUUID: from.Position.ServerUUID},
	}
	return &feed{owner: owner, placed: c.placed, ring: store.New(c.maxEvents, c.maxBytes, start), start: transactionEnd(from), tail: transactionEnd(from)}
}

// accept puts events into the feed as far as there is room and returns how
// many are dealt with. An error stops the feed's reader.
func (f *feed) accept(events []*event.Event) (int, error) {
	if err := f.checkSameServer(events); err != nil {
		return 0, err
	}
	skipped := 0
	for f.again && len(events) > 0 {
		done, cut, err := f.skip(events[0])
		if err != nil {
			return skipped, err
		}
		if cut != nil {
			events = slices.Clone(events)
			events[0] = cut
		}
		if !done {
			f.again = false
			break
		}
		events = events[1:]
		skipped++
	}
	if err := f.checkFraming(events); err != nil {
		return skipped, err
	}
	from := f.ring.Next()
	n, err := f.ring.Put(events)
	if perr := f.advanceTail(from); perr != nil {
		return skipped + n, perr
	}
	if err != nil {
		err = errcode.EngineStreamInvalid.Errorf("after %s:%d: %w", f.tail.Position.File, f.tail.Position.Offset, err)
	}
	return skipped + n, err
}

// checkSameServer returns an error if the source server changed. The new server's
// binlog may have other transactions or another order, so the cursors' ordinals
// do not apply to it.
//
// Continuing would break deterministic replay (I5). After a crash before the
// next cursor save, nothing would show that the latest ordinals came from the
// new server if the original one returned.
//
// Without GTIDs, cursors cannot be aligned with another server, so the main
// reader continues after its first transaction.
func (f *feed) checkSameServer(events []*event.Event) error {
	if !f.placed {
		return nil
	}
	begins := f.owner != nil || f.tail.Ordinal == f.start.Ordinal && f.open == nil
	at := f.tail.Position.ServerUUID
	for _, e := range events {
		if e.Kind != event.Begin || e.Txn == nil {
			continue
		}
		if at != "" && e.Txn.ServerUUID != at && (begins || !e.Txn.GTID.IsZero()) {
			return fmt.Errorf("after %s:%d: %w: %s, not %s", f.tail.Position.File, f.tail.Position.Offset, event.ErrAnotherServer, e.Txn.ServerUUID, at)
		}
		at = e.Txn.ServerUUID
	}
	return nil
}

// skip reports whether e, reread after tail, was already put. If only its last
// rows are new, it returns them as a separate event.
func (f *feed) skip(e *event.Event) (done bool, rest *event.Event, err error) {
	last := f.ring.Last()
	switch e.Kind {
	case event.Begin:
		if f.open == nil {
			return false, nil, nil
		}
		o := f.open
		if e.Txn.GTID != o.GTID || e.Txn.ServerUUID == o.ServerUUID && (e.Txn.File != o.File || e.Txn.Start != o.Start) {
			var err error = errcode.StateCursorDiverged.Errorf("the partly delivered transaction after %s:%d changed (%s, was %s)", f.tail.Position.File, f.tail.Position.Offset, txnName(e.Txn), txnName(o))
			if e.Txn.ServerUUID != o.ServerUUID {
				err = fmt.Errorf("%w: %w", event.ErrAnotherServer, err)
			}
			return false, nil, err
		}
		return true, nil, nil
	case event.Rows, event.DDL:
		switch {
		case store.LastOrdinal(e) <= last:
			return true, nil, nil
		case e.Kind == event.Rows && e.Ordinal+int64(e.Skip) <= last:
			return false, cutRows(e, last), nil
		}
	case event.End:
		if e.Ordinal <= last {
			return false, nil, errcode.StateCursorDiverged.Errorf("transaction %s ends after fewer changes than before", txnName(e.Txn))
		}
	}
	return false, nil, nil
}

// checkFraming checks that every transaction from tail onward has a Begin and an End.
func (f *feed) checkFraming(events []*event.Event) error {
	open := f.open != nil
	for _, e := range events {
		if e.Txn == nil {
			return errcode.EngineStreamInvalid.Errorf("%s event at %s:%d without transaction", e.Kind, e.File, e.Start)
		}
		if (e.Kind == event.Begin) == open {
			return errcode.EngineStreamInvalid.Errorf("unexpected %s event at %s:%d (transaction open: %t)", e.Kind, e.File, e.Start, open)
		}
		open = e.Kind != event.End
	}
	return nil
}

// advanceTail advances tail from index i to the end of the ring, and attaches
// subscriptions whose cursors it reaches.
func (f *feed) advanceTail(i int64) (err error) {
	ahead := 0
	for _, s := range f.subs {
		if s.ahead {
			ahead++
		}
	}
	r := f.ring
	for next := r.Next(); i < next; i++ {
		e := r.Event(i)
		f.events++
		f.bytes += int64(e.Size)
		switch e.Kind {
		case event.Begin:
			f.open = e.Txn
		case event.Rows:
			if e.Table != nil {
				f.rows += int64(e.Rows - e.Skip)
			}
		case event.End:
			f.open = nil
			moveTo(&f.tail, e)
		}
		if ahead == 0 {
			continue
		}
		for _, s := range f.subs {
			if !s.ahead || r.Ordinal(i) < s.cursor.Ordinal {
				continue
			}
			// The reader must reach a saved cursor with the same ordinal. A
			// mismatched subscription stays ahead, so that resuming fails again.
			why := ""
			if e.Kind != event.End || e.Ordinal != s.cursor.Ordinal {
				why = "the stream has no transaction end there"
			} else if !samePosition(&f.tail.Position, &s.cursor.Position) {
				why = "the stream has that ordinal at " + describeEnd(e)
			}
			if why != "" {
				if err == nil {
					err = cursorDiverged(s, f, why)
				}
				continue
			}
			s.ahead, s.rd = false, r.Attach(i+1)
			s.gen++
			ahead--
		}
	}
	f.relieve()
	return err
}

// trim frees the events before all readers and reports whether there were any.
// A reader that attaches at the end of a full ring has nothing to acknowledge,
// so nothing else would free them.
func (f *feed) trim() bool {
	low := f.ring.Low()
	f.ring.Detach(f.ring.Attach(f.ring.Next())) // Detach frees what no reader needs
	return f.ring.Low() > low
}

// relieve empties the ring if all its subscriptions are still ahead of it.
func (f *feed) relieve() bool {
	return f.ring.Readers() == 0 && slices.ContainsFunc(f.subs, func(s *sub) bool { return s.ahead }) && f.ring.Drop(f.ring.Next())
}
