package bridge

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/internal/lib/wake"
	"github.com/binlogmq/binlogmq/server"
)

// taskDone records that all messages of a task are confirmed or failed.
func (s *session) taskDone(ticket int64, ok bool) {
	s.updateTracker(func() error { return s.tracker.done(ticket, ok) })
}

// updateTracker applies a change under the lock, and signals if the oldest batch
// can then be acknowledged.
func (s *session) updateTracker(change func() error) {
	s.mu.Lock()
	err := change()
	_, _, ready := s.tracker.ready()
	s.mu.Unlock()
	if err != nil {
		bug(s.b.o.Logger, err)
	}
	if ready {
		wake.Up(s.acks)
	}
}

// finish waits for the confirmation of everything published and acknowledges it.
func (s *session) finish(ctx context.Context) error {
	flush := s.b.o.Sink.Flush
	if t := s.b.transactional; t != nil {
		flush = t.Finish // a partial transaction must stay invisible
	}
	if err := flush(ctx); err != nil {
		return fmt.Errorf("flush: %w", err)
	}
	if err := s.settled(ctx); err != nil {
		return err
	}
	return s.acknowledge(ctx)
}

// settled waits until no messages are in flight.
func (s *session) settled(ctx context.Context) error {
	for s.outstanding.Load() != 0 {
		select {
		case <-s.idle:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// acknowledgeReady acknowledges batches as they become ready.
func (s *session) acknowledgeReady(ctx context.Context) {
	var look <-chan time.Time
	if s.b.reconciler.active() {
		look = time.After(reconcilePeriod)
	}
	for {
		select {
		case <-look:
			s.b.reconciler.finishIfDone(ctx)
			if s.b.reconciler.active() {
				look = time.After(reconcilePeriod)
			}
		case <-s.acks:
			if err := s.acknowledge(ctx); err != nil && ctx.Err() == nil {
				s.fail(err)
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// acknowledge acknowledges the batches that are ready, oldest first.
func (s *session) acknowledge(ctx context.Context) error {
	s.b.saved.ackMu.Lock()
	defer s.b.saved.ackMu.Unlock()
	for {
		s.mu.Lock()
		batch, last, ok := s.tracker.ready()
		var mark int64
		if ok {
			mark, s.counts = s.tracker.front(), s.tracker.frontCounts(s.counts)
		}
		s.mu.Unlock()
		if !ok {
			return nil
		}
		if err := s.b.o.Owner(); err != nil { // I8
			return err
		}
		confirmed := s.observeReceipt().now()
		// I1: the oldest batch, and the broker has confirmed all of it.
		killpoint.Hit("bridge.acknowledge")
		version, err := s.b.saved.acknowledge(ctx, batch, mark, s.counts)
		// The server logs a failed save, and retries it.
		if err != nil && !errors.As(err, new(*server.SaveError)) {
			return fmt.Errorf("acknowledge batch %d: %w", batch, err)
		}
		s.b.tries.Succeeded()
		killpoint.Hit("bridge.acknowledged")
		s.mu.Lock()
		err = s.tracker.acked(batch)
		s.charge()
		s.mu.Unlock()
		if err != nil {
			bug(s.b.o.Logger, err)
		}
		s.observeAck(confirmed)
		s.b.saved.noteWritten(version)
		s.b.acked(last)
		wake.Up(s.room)
	}
}

// acknowledgeUpTo acknowledges delivered events up to an ordinal, which may be
// inside a batch. The session must have ended.
func (s *session) acknowledgeUpTo(ctx context.Context, ordinal int64) error {
	return s.b.saved.acknowledgeUpTo(ctx, ordinal, s.sinkMark(), s.encoding.OpenTransaction())
}

// acked counts an acknowledgement, which also ends a failure.
func (b *Bridge) acked(ordinal int64) {
	b.stats.acks.Add(1)
	if ordinal > 0 {
		b.stats.acked.Store(ordinal)
		b.omissions.acknowledged(ordinal)
	}
	if b.health.failing() {
		b.health.recovered()
	}
}
