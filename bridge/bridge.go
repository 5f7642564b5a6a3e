package bridge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/server"
	"github.com/binlogmq/binlogmq/sink"
)

// Bridge is one sink's subscription. Run it once; the other methods may be
// called from any goroutine.
type Bridge struct {
	o           Options
	recipe      *Recipe
	fingerprint string
	encoder     *encode.Encoder

	broker        sink.Broker        // Options.Sink, unless it is a file
	stateful      sink.Broker        // the same, if it keeps state
	transactional sink.Transactional // Options.Sink, if it keeps source transactions whole
	drains        bool               // the sink itself ensures that a configuration change needs no replay

	tries      outage.Retry // of sessions
	saved      savedState
	topics     *topics
	omissions  omissions
	identity   *identity
	claimant   claimant
	reconciler reconciler
	replay     replayBounds
	health     health
	stats      stats
	warnings   warnings

	session        atomic.Pointer[session]
	rejected       []*encode.Rejection // messages that were too large for the broker; owned by Run
	checkpointOnce sync.Once
	sourceErr      error // set by the last session under Options.StopWithSource

	lifecycle
}

// lifecycle coordinates Run and Drain.
type lifecycle struct {
	ran       atomic.Bool
	drain     chan struct{} // closed when Drain is called
	drainOnce sync.Once
	cut       context.Context // canceled when draining must stop
	cutNow    context.CancelFunc
	ended     chan struct{} // closed when Run has returned
	result    error         // of Run; set before ended is closed
}

// New returns a bridge. The error lists every output setting that cannot be compiled.
func New(o Options) (*Bridge, error) {
	o.setDefaults()
	encoder, err := o.newEncoder()
	if err != nil {
		return nil, err
	}
	b := &Bridge{o: o, encoder: encoder, recipe: o.recipe(), fingerprint: o.fingerprint(), transactional: o.transactionalSink()}
	b.broker, _ = o.Sink.(sink.Broker)
	if b.broker != nil && b.broker.Traits().Stateful {
		b.stateful = b.broker
		b.drains = !b.broker.Traits().Forgetful
	}
	b.drain, b.ended = make(chan struct{}), make(chan struct{})
	b.cut, b.cutNow = context.WithCancel(context.Background())
	b.health.log = o.Logger
	b.saved = savedState{o: &b.o, stateful: b.stateful, cut: b.cut}
	b.omissions.saved, b.omissions.drift = &b.saved, o.Drift
	b.claimant = claimant{o: &b.o, saved: &b.saved}
	b.reconciler = reconciler{o: &b.o, saved: &b.saved, ddlTopic: encoder.DDLTopic()}
	b.topics = &topics{schemaCache: &schemaCache{o: &b.o, health: &b.health, warnings: &b.warnings},
		o: &b.o, saved: &b.saved, replay: &b.replay, reconciler: &b.reconciler, stats: &b.stats}
	if b.broker != nil && o.Identity != nil {
		b.identity = &identity{o: &b.o, broker: b.broker, saved: &b.saved, health: &b.health, stats: &b.stats, warned: map[string]bool{}}
	}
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
	ctx, stopWatching := b.watchProgress(ctx)
	defer stopWatching()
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
		b.health.enter(Draining)
		t := time.NewTimer(b.o.DrainTimeout)
		defer t.Stop()
		select {
		case <-t.C:
			b.cutNow()
		case <-hard.Done():
		}
	})
	err := b.run(soft, hard)
	if final := b.o.final(err); final != nil {
		err = final
		b.o.Logger.Error("sink stopped", "error", err)
		// A stopped subscription must not block the others on the destination.
		if derr := b.o.Client.Disconnect(hard); derr != nil {
			b.o.Logger.Warn("cannot disconnect the stopped sink", "error", derr)
		}
	}
	b.cutNow()
	b.saved.stopCheckpoints()
	wg.Wait()
	if b.result = cmp.Or(err, b.sourceErr); b.result == nil {
		b.session.Store(nil) // partly processed batches are redelivered at the next start
	}
	b.health.stop(b.result)
	return b.result
}

// run starts sessions until one ends intentionally.
func (b *Bridge) run(soft, hard context.Context) error {
	b.health.enter(Running)
	backoff := b.backoff()
	asking, stopAsking := context.WithCancel(soft)
	var asked sync.WaitGroup
	defer asked.Wait()
	defer stopAsking()
	for loaded := false; ; {
		var err error
		if !loaded {
			err = b.load(soft, hard)
			loaded = err == nil
			if loaded {
				b.tries.Succeeded()
			}
			if loaded && b.o.SourceEnd != nil {
				asked.Go(func() { b.replay.fetchEnd(asking, &b.o) })
			}
		}
		if err == nil {
			before := b.stats.acks.Load()
			if err = b.runSession(soft, hard); err == nil {
				return nil
			}
			if b.stats.acks.Load() > before {
				backoff.Reset()
			}
			b.stats.failures.Add(1)
			if b.learnRejection() && b.o.final(err) == nil && soft.Err() == nil {
				continue // the next session omits the message, or stops before it
			}
		}
		if final := b.o.final(err); final != nil {
			return final
		}
		if hard.Err() != nil {
			return ErrDrain
		}
		if re, ok := errors.AsType[*repartitionError](err); ok && b.replay.whole {
			if err = b.repartition(soft, re); err == nil {
				continue
			}
			loaded = false // the sink may be restored to an epoch that was not saved
		}
		b.health.fail(err)
		if soft.Err() != nil {
			if b.stopUnused(hard) || !loaded {
				return nil // nothing was in flight
			}
			return fmt.Errorf("%w (%w)", ErrDrain, err)
		}
		b.health.enter(Retrying)
		d := backoff.Next()
		b.tries.Failed(b.o.Logger, "publishing failed; retrying from the last acknowledgement", err, "pause", d.Round(time.Millisecond))
		if retry.Sleep(soft, d) != nil {
			b.stopUnused(hard)
			return nil // nothing is in flight
		}
	}
}

// runSession runs one session and cleans up after it. On return nothing is in
// flight, and the server redelivers unacknowledged events.
func (b *Bridge) runSession(soft, hard context.Context) error {
	s := newSession(b)
	b.session.Store(s)
	b.replay.whole = false
	if err := b.o.Owner(); err != nil { // I8
		return err
	}
	if err := b.claimProducer(soft, hard); err != nil {
		return err
	}
	if err := s.startEncoding(soft); err != nil {
		return err
	}
	err := s.run(soft, hard)
	if err == nil {
		if !s.lost.Load() { // a batch that the stop left unplanned has sent nothing
			b.recordCleanShutdown(hard)
			b.identity.markFinalRevision(hard)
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
	b.saved.saveNotes(hard)
	if b.replay.whole && b.o.final(err) != nil {
		if !at.late() && !b.encoder.StopsForNewStubs(err) {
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
	return b.o.final(err) != nil || errors.As(err, new(*repartitionError))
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
				err = s.acknowledgeUpTo(hard, at.ordinal-1)
				b.replay.whole = err == nil && b.replay.farthest < at.ordinal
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
		case hard.Err() != nil || b.o.final(err) != nil:
			return err
		}
		b.health.fail(err)
		b.health.enter(Retrying)
		d := backoff.Next()
		b.tries.Failed(b.o.Logger, "cannot reset the sink session; retrying", err, "pause", d)
		if retry.Sleep(hard, d) != nil {
			return hard.Err()
		}
	}
	return nil
}

func (b *Bridge) backoff() retry.Backoff {
	return retry.Backoff{Min: b.o.BackoffMin, Max: b.o.BackoffMax}
}
