package bridge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/retry"
	"github.com/binlogmq/binlogmq/server"
	"github.com/binlogmq/binlogmq/sink"
)

// Bridge is one sink's subscription. Run it once; the other methods may be
// called from any goroutine.
type Bridge struct {
	o           Options
	c           *compiled
	destination []byte
	recipe      *Recipe
	fingerprint string
	stateful    sink.Stateful // Options.Sink, if it keeps state

	transactional sink.Transactional // Options.Sink, if it keeps source transactions whole
	drains        bool               // the sink itself ensures that a configuration change needs no replay
	newStubs      bool               // see adoptStubs

	marker          sink.Marker // Options.Sink, if Options.Identity is set
	markerForbidden bool        // owned by the run loop or, during a session, by watchMarker
	revisedAt       int64       // see advanceRevision; owned like markerForbidden
	warned          sync.Map    // messages of warnOnce
	sequential      atomic.Bool // one goroutine encodes, because gaps are tracked in order

	ackMu          sync.Mutex // keeps the cursor from moving while a state is encoded and saved; taken before mu
	checkpoints    bool       // guarded by ackMu
	checkpointOnce sync.Once

	stats   stats
	ddlTo   atomic.Pointer[target]  // where DDL statements go
	refused atomic.Pointer[refused] // the change whose message is too large for the broker; nil: none

	registered registered

	ran       atomic.Bool
	drain     chan struct{} // closed when Drain is called
	drainOnce sync.Once
	cut       context.Context // canceled when draining must stop
	cutNow    context.CancelFunc
	ended     chan struct{} // closed when Run has returned

	mu      sync.Mutex
	state   RunState
	err     error // why publishing is not healthy now
	feedErr error // why the intake waits: for the server or the schema registry
	result  error // of Run
	saved   State // state to store in the cursor; Partitions only grows
	version int64 // counts the changes of saved
	written int64 // version that is in the cursor
	durable int64 // version that is known to be saved
	session *session
	text    []byte // saved without the sink's state, encoded, at version textOf
	textOf  int64

	dirty bool // the broker may hold messages after the loaded cursor, numbered and partitioned per saved

	reconciling *reconciliation // nil unless messages are compared with the topic contents
	lost        *Reconcile      // for a cursor without state; owned by Run

	mark   int64              // of the batch being acknowledged; guarded by ackMu
	counts *TransactionCounts // likewise
	whole  bool               // every stored message is acknowledged; owned by Run

	sourceErr error // set by the last session under Options.StopWithSource

	notes     int64           // the sink's Notes at the last save; owned by Run
	farthest  int64           // last ordinal that this run passed to the sink; owned by Run
	replayEnd *event.Position // binlog end at startup, which bounds what earlier runs sent; nil if unknown
	passed    bool            // the cursor is past everything earlier runs sent
}

// New validates the options and returns a bridge. The error lists every invalid
// option.
func New(o Options) (*Bridge, error) {
	o.Tables = append([]string(nil), o.Tables...)
	c, err := o.complete()
	if err != nil {
		return nil, err
	}
	b := &Bridge{o: o, c: c, destination: []byte(o.Destination), recipe: o.recipe(), fingerprint: o.fingerprint(),
		drain: make(chan struct{}), ended: make(chan struct{})}
	if s, ok := o.Sink.(sink.Stateful); ok && s.KeepsState() {
		b.stateful = s
		_, forgets := s.(sink.Forgetful)
		b.drains = !forgets
	}
	if s, ok := o.Sink.(sink.Transactional); ok && s.KeepsTransactions() {
		b.transactional = s
	}
	if o.Identity != nil {
		b.marker, _ = o.Sink.(sink.Marker)
	}
	b.adoptStubs()
	b.cut, b.cutNow = context.WithCancel(context.Background())
	return b, nil
}

// Fingerprint returns the hash of the output settings, as stored in State.
func (b *Bridge) Fingerprint() string { return b.fingerprint }

// Recipe returns the bridge's output settings. The caller must not modify them.
func (b *Bridge) Recipe() *Recipe { return b.recipe }

// Run publishes until ctx ends or Drain is called. It then stops fetching,
// waits up to Options.DrainTimeout for in-flight messages and acknowledges
// them. It returns nil, or ErrDrain on timeout.
//
// Run retries temporary failures indefinitely. On a permanent failure it
// returns a *StopError and disconnects the subscription, which keeps its
// cursor.
//
// The subscription must already be connected. Run does not close the sink.
func (b *Bridge) Run(ctx context.Context) error {
	if b.ran.Swap(true) {
		return errors.New("bridge: Run called twice")
	}
	defer close(b.ended)
	soft, cancelSoft := context.WithCancel(ctx)
	defer cancelSoft()
	// hard outlives ctx by the drain period.
	hard, cancelHard := context.WithCancel(context.WithoutCancel(ctx))
	defer cancelHard()
	defer context.AfterFunc(b.cut, cancelHard)()

	var wg sync.WaitGroup
	wg.Go(func() { // drain timer
		select {
		case <-soft.Done():
		case <-b.drain:
			cancelSoft()
		case <-hard.Done():
			return
		}
		b.enter(Draining)
		t := time.NewTimer(b.o.DrainTimeout)
		defer t.Stop()
		select {
		case <-t.C:
			b.cutNow()
		case <-hard.Done():
		}
	})
	err := b.run(soft, hard)
	if final := b.final(err); final != nil {
		err = final
		b.o.Logger.Error("sink stopped", "error", err)
		// A stopped subscription must not block the others on the destination.
		if derr := b.o.Client.Disconnect(hard); derr != nil {
			b.o.Logger.Warn("cannot disconnect the stopped sink", "error", derr)
		}
	}
	b.cutNow()
	b.allowCheckpoints(false)
	wg.Wait()
	err = cmp.Or(err, b.sourceErr)
	b.mu.Lock()
	b.state, b.result = Stopped, err
	b.err = err
	if err == nil {
		b.session = nil // partly processed batches are redelivered at the next start
	}
	b.mu.Unlock()
	return err
}

// run starts sessions until one ends intentionally.
func (b *Bridge) run(soft, hard context.Context) error {
	b.enter(Running)
	backoff, failures := b.backoff(), 0
	logged := "" // the failure logged last
	asking, stopAsking := context.WithCancel(soft)
	var asked sync.WaitGroup
	defer asked.Wait()
	defer stopAsking()
	for loaded := false; ; {
		var err error
		if !loaded {
			err = b.load(soft)
			loaded = err == nil
			if loaded && b.o.SourceEnd != nil {
				asked.Go(func() { b.fetchReplayEnd(asking) })
			}
		}
		if err == nil {
			before := b.stats.acks.Load()
			if err = b.runSession(soft, hard); err == nil {
				return nil
			}
			if b.stats.acks.Load() > before {
				backoff, failures = b.backoff(), 0
			}
			b.stats.failures.Add(1)
		}
		if final := b.final(err); final != nil {
			return final
		}
		if hard.Err() != nil {
			return ErrDrain
		}
		var re *repartitionError
		if errors.As(err, &re) && b.whole {
			if err = b.repartition(soft, re); err == nil {
				continue
			}
			loaded = false // the sink may be restored to an epoch that was not saved
		}
		b.unhealthy(err)
		if soft.Err() != nil {
			if !loaded {
				return nil // nothing was in flight
			}
			return fmt.Errorf("%w (%w)", ErrDrain, err)
		}
		b.enter(Retrying)
		d := backoff.Next()
		failures++
		// Log a persistent failure on its 1st, 2nd, 4th, 8th... occurrence. Status
		// always shows it.
		if text := err.Error(); text != logged || failures&(failures-1) == 0 {
			logged = text
			b.o.Logger.Warn("publishing failed; retrying from the last acknowledgement", "error", err, "pause", d.Round(time.Millisecond))
		}
		if retry.Sleep(soft, d) != nil {
			return nil // nothing is in flight
		}
	}
}

// runSession runs one session and cleans up after it. On return nothing is in
// flight, and the server redelivers unacknowledged events.
func (b *Bridge) runSession(soft, hard context.Context) error {
	s := newSession(b)
	b.mu.Lock()
	b.session = s
	b.mu.Unlock()
	b.whole = false
	if err := b.o.Owner(); err != nil { // I8
		return err
	}
	var err error
	if s.withholding, err = b.startWithholding(soft); err != nil {
		return err
	}
	err = s.run(soft, hard)
	if err == nil {
		if s.whole() {
			b.recordCleanShutdown(hard)
			b.markFinalRevision(hard)
		}
		return nil
	}
	if b.settles(err) {
		// The session is intact, so messages before the failing change can still be
		// confirmed.
		d, cancel := context.WithTimeout(hard, b.o.DrainTimeout)
		ferr := b.o.Sink.Flush(d)
		cancel()
		if ferr != nil {
			b.o.Logger.Warn("some messages were unconfirmed when the sink stopped", "error", ferr)
		}
	}
	var at *heldError
	errors.As(err, &at)
	if rerr := b.reset(s, hard, at); rerr != nil {
		return errors.Join(err, rerr)
	}
	b.saveNotes(hard)
	if b.whole && b.final(err) != nil {
		if !at.late() && !b.stopsForNewStubs(err) {
			b.Passed() // earlier runs could not pass this change either
		}
		b.recordCleanShutdown(hard)
	}
	return err
}

// settles reports whether err leaves the sink's session intact.
func (b *Bridge) settles(err error) bool {
	if errors.Is(err, server.ErrFenced) {
		return false // I8: a fenced process does not wait for in-flight messages
	}
	var re *repartitionError
	return b.final(err) != nil || errors.As(err, &re)
}

// reset ends the sink's session and rolls the server back to the last
// acknowledgement, retrying until hard ends. at is the change that stopped the
// session, if any.
func (b *Bridge) reset(s *session, hard context.Context, at *heldError) error {
	backoff := b.backoff()
	for step := 0; step < 3; {
		var err error
		switch step {
		case 0:
			err = b.o.Sink.Reset(hard)
		case 1:
			// The old session reports no completions after Reset. Earlier ones still
			// count.
			if err = s.settled(hard); err == nil {
				err = s.acknowledge(hard)
			}
			if err == nil && at != nil && !s.lost.Load() {
				s.observeStop(at.ordinal)
				// Everything before the change is confirmed and nothing else was sent,
				// so move the cursor to just before it.
				err = b.acknowledgeUpTo(hard, s, at.ordinal-1)
				b.whole = err == nil && b.farthest < at.ordinal
			}
			if err != nil && hard.Err() == nil {
				b.o.Logger.Warn("cannot acknowledge confirmed batches; they will be resent", "error", err)
				err = nil
			}
		case 2:
			err = b.o.Client.Rollback(hard)
		}
		switch {
		case err == nil:
			step++
			continue
		case hard.Err() != nil || b.final(err) != nil:
			return err
		}
		b.unhealthy(err)
		b.enter(Retrying)
		d := backoff.Next()
		b.o.Logger.Warn("cannot reset the sink session; retrying", "error", err, "pause", d)
		if retry.Sleep(hard, d) != nil {
			return hard.Err()
		}
	}
	return nil
}

func (b *Bridge) backoff() retry.Backoff {
	return retry.Backoff{Min: b.o.BackoffMin, Max: b.o.BackoffMax}
}
