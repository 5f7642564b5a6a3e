package server

import (
	"cmp"
	"errors"
	"slices"

	"github.com/binlogmq/binlogmq/event"
)

// isolate restarts the failed main reader at the subscriptions that are past the
// failure, and reports whether there were any. The others keep the error on rings
// of their own (I14: one subscription's failure does not stop another).
func (d *destination) isolate() bool {
	old := d.main
	cause := errors.Unwrap(old.err)
	if !slices.ContainsFunc(old.subs, func(s *sub) bool { return s.ahead }) || !concernsOnePosition(cause) {
		return false
	}
	for _, s := range slices.Clone(old.subs) {
		if !s.ahead {
			d.leaveRing(s)
			d.fail(s.feed, cause)
			d.s.log.Error("reading stopped", "destination", d.name, "client", s.id.Client, "error", cause)
		}
	}
	d.restartAt(old.subs)
	return true
}

// restartAt replaces the main feed by one at the oldest of its subscriptions, which
// are all ahead of it.
func (d *destination) restartAt(subs []*sub) {
	subs = slices.Clone(subs)
	for _, s := range subs {
		d.release(s)
		s.wake()
	}
	d.main = d.newFeed(nil, slices.MinFunc(subs, func(a, b *sub) int { return cmp.Compare(a.cursor.Ordinal, b.cursor.Ordinal) }).cursor)
	if err := d.attachAll(); err != nil {
		d.main.err = &DestinationError{Destination: d.name, Err: err}
		d.reportFailure(d.main.err)
	}
	d.read(d.main)
}

// continues reports whether a feed without subscriptions can serve a cursor. What it
// has read for those that left may not be valid any more.
func (f *feed) continues(c *event.Cursor) bool {
	i, ok := f.ring.After(c.Ordinal)
	return ok && f.err == nil && c.Ordinal >= f.floor && c.Ordinal <= f.tail.Ordinal && f.mismatch(i, c) == ""
}

// Renumbered declares that ordinals below this one have been assigned to other
// changes, so that the events which are still buffered must not be used for them. No
// subscription may be connected there.
func (s *Server) Renumbered(destination string, ordinal int64) {
	d, err := s.destination(destination)
	if err != nil {
		return // nothing is buffered
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.main != nil {
		d.main.floor = max(d.main.floor, ordinal)
	}
}

// concernsOnePosition reports whether a reader that starts later may avoid err.
func concernsOnePosition(err error) bool {
	_, named := event.FailedTransaction(err)
	return named || errors.Is(err, event.ErrPurged)
}
