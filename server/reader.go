package server

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
)

// read starts the feed's reader unless it runs or must not.
func (d *destination) read(f *feed) {
	if f == nil || f.run.reading || f.err != nil || d.fatal != nil || d.gone || !d.started {
		return
	}
	ctx, cancel := context.WithCancel(d.s.ctx)
	f.again = true
	f.run.reading, f.run.cancel, f.run.leave = true, cancel, nil
	f.run.room = make(chan struct{}, 1)
	if f.owner != nil {
		ctx = stuck.Scope{Client: f.owner.id.Client}.Attach(ctx)
		d.catchUps++
		d.s.log.Info("catch-up reader started", "destination", d.name, "client", f.owner.id.Client,
			"file", f.tail.Position.File, "offset", f.tail.Position.Offset, "ordinal", f.tail.Ordinal)
	}
	from := transactionEnd(f.tail)
	read := d.src.Read
	if f.owner != nil {
		read = d.src.ReadBeside
	}
	d.wg.Go(func() {
		defer cancel()
		err := read(ctx, from, func(ctx context.Context, events []*event.Event) error { return d.put(ctx, f, events) })
		d.mu.Lock()
		defer d.mu.Unlock()
		d.readEnded(f, err)
	})
}

// leave asks the feed's reader to stop gracefully.
func (d *destination) leave(f *feed, why error) {
	if f.run.queued {
		f.run.queued = false
		d.queue = lists.Delete(d.queue, f)
	}
	if f.run.reading && f.run.leave == nil {
		f.run.leave = why
		f.run.cancel()
		f.signal()
	}
}

func (d *destination) readEnded(f *feed, err error) {
	f.run.reading, f.run.blocked = false, false
	client := ""
	if f.owner != nil {
		client = f.owner.id.Client
		d.catchUps--
		d.next()
		if d.main != nil && d.main.pinBy == f {
			d.unpin()
			d.main.freed()
		}
	}
	switch {
	case d.gone:
	case f.run.leave != nil:
		d.s.log.Debug("reader ended", "destination", d.name, "client", client, "reason", f.run.leave)
	default:
		if err == nil {
			err = errors.New("the source ended without an error")
		}
		f.err = &DestinationError{Destination: d.name, Client: client, Err: err} // I3: stop, with the error where all can see it
		if f == d.main && d.isolate() {
			break
		}
		d.reportFailure(f.err)
		at := []any{"destination", d.name, "error", err, "file", f.tail.Position.File, "offset", f.tail.Position.Offset, "ordinal", f.ring.Last()}
		if client != "" {
			at = append(at, "client", client)
		}
		if errors.Is(err, event.ErrAnotherServer) { // the owner realigns the cursors, and logs that
			d.s.log.Info("reading stopped", at...)
		} else {
			d.s.log.Error("reading stopped", at...)
		}
	}
	f.wake() // report an error, or let a get restart a parked reader
	if f == d.main {
		d.read(f) // if it was restarted meanwhile
	}
}

// put takes events from a reader, and waits while the ring is full: that is the back-pressure (I9).
func (d *destination) put(ctx context.Context, f *feed, events []*event.Event) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pace(ctx, f)
	var since time.Time // since when this put waits without progress
	for {
		if f.run.leave != nil {
			return f.run.leave
		}
		part := events
		if f.owner != nil {
			part = toLastEnd(events)
		}
		before := f.ring.Last()
		n, err := f.accept(part)
		events = events[n:]
		if n > 0 {
			since = time.Time{}
			f.run.lastPut = part[n-1].Txn
			if !f.run.idleSince.IsZero() && f.run.idleUntil.IsZero() {
				f.run.idleUntil = time.Now()
			}
			f.wake()
			if f == d.main {
				d.left.notePut(before, part[0].Txn)
				d.meet()
				d.charge()
			}
		}
		if err != nil {
			return err
		}
		if n == len(part) {
			if f.owner != nil {
				joined, err := d.tryJoin(f)
				if err != nil || joined {
					return cmp.Or(err, errLeft)
				}
				if d.near(f); d.overtaken() {
					d.main.signal()
				}
			}
			if len(events) == 0 {
				return nil
			}
			continue
		}
		// After progress, try again first: accept may have emptied the ring.
		if n > 0 || f.relieve() || f.trim() || d.makeRoom(f) {
			continue
		}
		now := time.Now()
		if since.IsZero() {
			since = now
		}
		var deadline time.Time // of the wait for room
		if f.owner != nil {
			// The reader of a stalled subscription releases its slot and connection.
			if deadline = since.Add(d.park()); !now.Before(deadline) {
				f.run.leave = errParked
				return errParked
			}
		} else if d.opts.DetachAfter >= 0 && !f.run.idleSince.IsZero() {
			deadline = f.run.idleSince.Add(d.opts.DetachAfter)
		}
		if err := d.waitRoom(ctx, f, now, deadline); err != nil {
			return err
		}
	}
}

// makeRoom records that the feed's ring is full and releases holds that it need
// not wait for. It reports whether it freed events.
func (d *destination) makeRoom(f *feed) bool {
	now := time.Now()
	if f.run.fullSince.IsZero() {
		f.run.fullSince = now
	}
	if f != d.main {
		return false
	}
	low := f.ring.Low()
	if d.unpin(); d.overtaken() {
		f.ring.Drop(f.ring.Next())
	}
	behind := f.laggards()
	if len(behind) > 0 {
		if until := f.run.idleUntil; f.run.idleSince.IsZero() || !until.IsZero() && now.Sub(until) > d.opts.DetachAfter {
			f.run.idleSince = now // lagging subscriptions blocked no others recently, however long the ring was full
		}
		f.run.idleUntil = time.Time{}
	}
	if d.opts.DetachAfter >= 0 && now.Sub(f.run.idleSince) >= d.opts.DetachAfter {
		for _, s := range behind {
			d.s.log.Warn("lagging subscription detached from the ring buffer",
				"destination", d.name, "client", s.id.Client, "ordinal", s.cursor.Last(), "behind", f.ring.Last()-s.cursor.Last())
			d.leaveRing(s)
			s.wake()
		}
		f.relieve() // all that are left may be ahead
	}
	if f.ring.Low() == low {
		return false
	}
	f.freed()
	return true
}

// waitRoom waits for room in the ring or for the optional deadline. It releases
// mu while waiting.
func (d *destination) waitRoom(ctx context.Context, f *feed, now, deadline time.Time) error {
	var expired <-chan time.Time
	if now.Before(deadline) {
		t := time.NewTimer(deadline.Sub(now))
		defer t.Stop()
		expired = t.C
	}
	f.run.blocked, f.run.deadline = true, deadline
	f.wake() // gets cannot fill their batches until an acknowledgement frees room
	d.mu.Unlock()
	var err error
	select {
	case <-f.run.room:
	case <-expired:
	case <-ctx.Done():
		err = ctx.Err()
	}
	d.mu.Lock()
	f.run.blocked = false
	if f.run.leave != nil {
		return f.run.leave
	}
	return err
}

// toLastEnd returns the events up to the last transaction end among them; all when there is none.
func toLastEnd(events []*event.Event) []*event.Event {
	for i, e := range slices.Backward(events) {
		if e.Kind == event.End {
			return events[:i+1]
		}
	}
	return events
}
