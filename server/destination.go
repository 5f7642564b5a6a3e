package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/cancelable"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/wake"
	"github.com/binlogmq/binlogmq/store"
)

// destination drives a core, adding locking, waiting, reading and time. mu
// guards the fields after it and is never held during calls to Source or Store.
//
// A connected subscription normally uses the main ring, which the destination's
// reader fills. One that lags or connects late gets a private ring. A catch-up
// reader fills that ring until it meets the main ring at a transaction end.
//
// Each reader has a goroutine, and the server has one that saves cursors. All of
// them end before Stop returns. Subscriber calls run on the caller's goroutine,
// and a blocked get holds no lock.
//
// A destination never:
//
//   - decodes a row or modifies a shared event;
//   - frees an event that a connected subscription has not acknowledged;
//   - saves a cursor ahead of the acknowledged position (I1);
//   - moves a cursor backward (I2).
type destination struct {
	s    *Server
	name string
	src  Source
	opts DestinationOptions
	ctl  cancelable.Mutex // held by calls that connect and disconnect
	wg   sync.WaitGroup   // readers

	ctx    context.Context // ends when the destination is removed or the server stops
	cancel context.CancelFunc

	prepared bool // see DestinationOptions.Prepare; guarded by ctl

	mu sync.Mutex
	*core
	account  *store.Account // of the main ring
	started  bool
	gone     bool    // stopped or removed: no reader starts, no get waits
	fatal    error   // another process owns the destination; stops delivery and saves
	catchUps int     // running catch-up readers
	queue    []*feed // own rings that wait for a free catch-up reader
	left     departures

	subscribing atomic.Int32 // Subscribe calls in progress
}

// feedRun is the destination's runtime state for a feed.
type feedRun struct {
	reading   bool // a reader goroutine runs
	cancel    context.CancelFunc
	leave     error         // non-nil requests a graceful stop of the reader
	room      chan struct{} // wakes a put that waits for room
	blocked   bool          // a put waits for room
	paced     int64         // a put waits until the lead is below half of this; 0: none waits
	filling   bool          // they took too long, so puts do not wait until the next get
	fullSince time.Time     // when the ring filled; cleared once it is half empty
	idleSince time.Time     // since when some subscription has repeatedly been idle while the ring is full
	idleUntil time.Time     // since when none has been idle; zero while one is
	deadline  time.Time     // when a blocked put checks again; zero: only when woken
	queued    bool
	lastPut   *event.Txn // of the latest event
}

// subRun is the destination's runtime state for a subscription.
type subRun struct {
	connected bool
	notify    chan struct{} // closed to wake waiting gets; nil when none waits

	// Saving, see save.go.
	saving    cancelable.Mutex // held to write or delete the record, before destination.mu
	buffer    []byte           // for the state that is being saved; guarded by saving
	forgotten bool             // the record is deleted: never write it again
	moves     int64            // counts changes that must be saved
	urgent    int64            // moves after this one are idle; see Options.IdleSaveInterval
	saved     int64            // moves that are saved
	savedLast int64            // Cursor.Last of the saved record
	savedAt   time.Time        // when the saved record last matched the acknowledged position
	saveErr   error
	saveTries outage.Retry
	savedCh   chan struct{} // closed when a record is saved; nil without waiters
}

// Why readers are asked to end.
var (
	errLeft   = errors.New("reader no longer needed")
	errParked = errors.New("reader ended until its subscription asks for more")
)

// enter locks ctl for all operations except shutdown. The returned
// context also ends with the destination, so that shutdown never waits for an
// unreachable source or store. leave releases the lock.
func (d *destination) enter(ctx context.Context) (_ context.Context, leave func(), err error) {
	if err := d.ctl.LockUnless(ctx); err != nil {
		return nil, nil, err
	}
	d.mu.Lock()
	gone := d.gone || d.ctx.Err() != nil
	d.mu.Unlock()
	if gone {
		d.ctl.Unlock()
		return nil, nil, fmt.Errorf("pipeline %s: %w", d.name, ErrStopped)
	}
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(d.ctx, cancel)
	return ctx, func() {
		stop()
		cancel()
		d.ctl.Unlock()
	}, nil
}

// ended converts an error caused by the destination's shutdown to ErrStopped.
func (d *destination) ended(err error) error {
	if err != nil && d.ctx.Err() != nil {
		return fmt.Errorf("pipeline %s: %w: %w", d.name, ErrStopped, err)
	}
	return err
}

// wake wakes the subscription's waiting gets.
func (s *sub) wake() {
	if s.run.notify != nil {
		close(s.run.notify)
		s.run.notify = nil
	}
}

func (f *feed) wake() {
	for _, s := range f.subs {
		s.wake()
	}
}

// freed wakes a put that waits for room, once there is some worth waking for.
func (f *feed) freed() {
	used := f.ring.Used()
	if used <= 0.5 {
		f.run.fullSince, f.run.idleSince, f.run.idleUntil = time.Time{}, time.Time{}, time.Time{}
	}
	if f.run.blocked && f.hasRoom() {
		f.signal()
	}
}

// wakeForLaggards wakes a blocked put that has not yet noticed that slow subscriptions
// are blocking an idle one.
func (d *destination) wakeForLaggards(f *feed) {
	if f.run.blocked && d.opts.DetachAfter >= 0 && !time.Now().Before(f.run.deadline) && len(f.laggards()) > 0 {
		f.signal()
	}
}

// hasRoom reports whether there is enough room to wake a put.
func (f *feed) hasRoom() bool { return f.ring.Used() <= 0.875 || f.ring.Len() == 0 }

func (f *feed) signal() { wake.Up(f.run.room) }

// fail stops a subscription's private ring.
func (d *destination) fail(f *feed, err error) {
	f.err = &DestinationError{Destination: d.name, Client: f.owner.id.Client, Err: err}
	d.reportFailure(f.err)
	d.leave(f, errLeft)
	f.wake()
}

// connect attaches a new subscription and starts the necessary readers.
func (d *destination) connect(s *sub) error {
	d.subs[s.id.Client] = s
	s.run.connected = true
	if !d.started {
		return nil
	}
	old := d.main
	if old != nil && len(old.subs) == 0 && !old.continues(&s.cursor) {
		d.main = d.newFeed(nil, s.cursor)
	}
	err := d.attach(s)
	if err == nil && s.ahead && d.main.err != nil {
		d.isolate()
	}
	if err != nil {
		d.reportFailure(err)
		d.drop(s)
		delete(d.subs, s.id.Client)
	} else if s.feed == d.main {
		d.main.relieve() // the remaining subscriptions may not need the ring's events
		if d.main.run.blocked {
			d.main.trim()
		}
		d.main.freed()
		d.wakeForLaggards(d.main)
	}
	if old != nil && old != d.main {
		d.leave(old, errLeft)
	}
	if d.main != nil && old != d.main {
		d.read(d.main)
	}
	return err
}

// drop takes a subscription off its ring.
func (d *destination) drop(s *sub) {
	s.run.connected = false
	f := s.feed
	d.release(s)
	s.wake()
	switch {
	case f == nil:
	case f.owner == s:
		d.leave(f, errLeft)
	case f.err == nil && len(f.subs) > 0 && !slices.ContainsFunc(f.subs, func(x *sub) bool { return !x.ahead }):
		d.leave(f, errLeft) // nobody needs what it reads
		d.restartAt(f.subs)
	default:
		f.relieve()
		f.freed()
		if f.ring.Readers() == 0 { // no acknowledgement will wake its reader
			f.signal()
		}
	}
	if d.main != nil && d.main != f {
		d.main.freed() // it may have been held for the reader that left
	}
}

// start lets the destination be read.
func (d *destination) start() error {
	if d.gone {
		return ErrStopped
	}
	d.started = true
	var err error
	if d.main == nil {
		err = d.begin()
	} else {
		err = d.attachAll()
	}
	if err != nil {
		if d.main.err == nil {
			d.main.err = &DestinationError{Destination: d.name, Err: err}
		}
		d.reportFailure(err)
		return err
	}
	d.read(d.main)
	return nil
}

// halt permanently stops all readers and blocked gets. The caller then waits
// for d.wg.
func (d *destination) halt() {
	d.gone = true
	d.account.Close()
	d.account = nil
	d.endReaders()
}

// endReaders ends all readers and wakes all gets.
func (d *destination) endReaders() {
	d.queue = nil
	d.eachFeed(func(f *feed) {
		f.run.queued = false
		d.leave(f, errLeft)
	})
	for _, s := range d.subs {
		s.wake()
	}
}

func (d *destination) eachFeed(do func(*feed)) {
	if d.main != nil {
		do(d.main)
	}
	for _, s := range d.subs {
		if s.feed != nil && s.feed.owner == s {
			do(s.feed)
		}
	}
}

// fence stops the destination because another process may own it (I8).
func (d *destination) fence(err error) {
	if d.fatal != nil {
		return
	}
	d.fatal = &DestinationError{Destination: d.name, Err: err}
	d.s.log.Error("destination stopped; this process has lost its lease", "destination", d.name, "error", err)
	d.endReaders()
	for _, s := range d.subs {
		s.wakeSaveWaiters()
	}
}

// restart resumes failed readers.
func (d *destination) restart() error {
	if d.gone {
		return ErrStopped
	}
	d.fatal = nil
	d.eachFeed(func(f *feed) { f.err = nil }) // a mismatched cursor fails again
	if err := d.start(); err != nil {
		return err
	}
	for _, s := range d.subs {
		s.wake() // those with a ring of their own ask for more
	}
	return nil
}

// broken stops the destination because of an internal error.
func (d *destination) broken(err error) error {
	d.fatal = &DestinationError{Destination: d.name, Err: err}
	d.s.log.Error("destination stopped", "destination", d.name, "error", err)
	d.endReaders()
	return d.fatal
}

// connected returns the connected subscription.
func (d *destination) connected(id Identity) (*sub, error) {
	s := d.subs[id.Client]
	switch {
	case d.gone:
		return nil, fmt.Errorf("%s: %w", id, ErrStopped)
	case s == nil || !s.run.connected:
		return nil, fmt.Errorf("%s: %w", id, ErrNotSubscribed)
	}
	return s, nil
}
