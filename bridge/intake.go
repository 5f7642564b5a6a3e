package bridge

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/server"
)

// pull fetches batches while the window has room and queues their tasks. It
// returns when intake ends or after queuing an error task.
func (s *session) pull(intake, ctx context.Context) {
	b := s.b
	backoff, failing := b.backoff(), false
	var tries outage.Retry
	for {
		if !s.awaitRoom(intake) {
			return
		}
		requested := time.Now()
		size := server.Size{Events: b.o.BatchEvents, Bytes: s.batchBytes()}
		s.midTransaction.Store(s.unfinished > 0)
		s.fetching.Store(true)
		batch, err := b.o.Client.GetWithoutAck(intake, size, server.WaitAny)
		s.fetching.Store(false)
		if intake.Err() != nil {
			return // a batch delivered this late is rolled back
		}
		if err != nil {
			if b.o.final(err) != nil {
				s.enqueue(ctx, s.errorTask(fmt.Errorf("get: %w", err)))
				return
			}
			// In-flight messages are unaffected.
			b.health.feed(err)
			var stopped *server.DestinationError
			if errors.As(err, &stopped) && b.o.StopWithSource {
				if s.awaitAcknowledged(intake) {
					b.sourceErr = stopped
				}
				return
			}
			if !errors.As(err, &stopped) { // which the server logs
				tries.Failed(b.o.Logger, "cannot get events from the embedded server; retrying", err)
			}
			failing = true
			if backoff.Wait(intake) != nil {
				return
			}
			continue
		}
		if failing {
			failing = false
			tries.Succeeded()
			backoff.Reset()
			b.health.feed(nil)
		}
		if len(batch.Events) == 0 {
			continue
		}
		if !s.take(intake, ctx, batch, requested) {
			return
		}
	}
}

// take adds a batch to the batch tracker and queues its tasks. It returns false to
// end the intake.
func (s *session) take(intake, ctx context.Context, batch *server.Batch, requested time.Time) bool {
	var weight, last, rows int64
	s.unfinished++
	for i, e := range batch.Events {
		if e.Kind == event.End {
			s.unfinished = min(len(batch.Events)-1-i, 1)
		}
		weight += int64(e.Size)
		switch e.Kind {
		case event.Rows:
			last = e.Ordinal + int64(e.Rows) - 1
			rows += int64(e.Rows - min(e.Skip, e.Rows))
		case event.DDL, event.End:
			last = e.Ordinal
		}
	}
	trace := s.observe(batch, rows, requested)
	s.mu.Lock()
	ticket := s.tracker.begin(batch.ID, weight, last)
	s.mu.Unlock()

	var c *task
	push := func(e *event.Event) bool {
		ready := c
		c = nil
		// I5: a topic's number of partitions is saved before anything is sent there.
		// The save outlives the intake, so that a graceful stop completes this batch.
		if err := s.saveChanges(ctx); err != nil {
			return s.stuck(intake, ctx, nil, e, err)
		}
		return s.enqueue(ctx, ready)
	}
	asked := false
	for _, e := range batch.Events {
		if e.Kind == event.Begin {
			continue // it has no messages
		}
		if s.upgrading && !asked {
			asked = true
			s.finishUpgrade(ctx, e.Ordinal)
		}
		next, needed, err := s.encoding.Plan(intake, e, last)
		if err != nil {
			return s.stuck(intake, ctx, c, e, err)
		}
		if !needed {
			continue
		}
		if c == nil {
			c = s.task(ticket)
			c.trace = trace
		}
		c.parts = append(c.parts, next)
		c.mayOmit = c.mayOmit || next.MayOmit()
		c.raw += int64(len(e.Raw))
		if c.raw >= taskBytes && !push(e) {
			return false
		}
	}
	if c != nil && !push(batch.Events[len(batch.Events)-1]) {
		return false
	}
	s.updateTracker(func() error { return s.tracker.seal(ticket) })
	return true
}

// stuck ends the intake at an event that cannot be planned. Earlier events are
// still sent.
func (s *session) stuck(intake, ctx context.Context, c *task, e *event.Event, err error) bool {
	if intake.Err() != nil {
		return false
	}
	err = held(err, e.Ordinal+int64(e.Skip))
	if c != nil {
		if perr := s.saveChanges(intake); perr != nil {
			c, err = nil, perr
		}
	}
	if c == nil || s.enqueue(ctx, c) {
		s.enqueue(ctx, s.errorTask(err))
	}
	return false
}

// task returns an empty task that is entered in the batch tracker.
func (s *session) task(ticket int64) *task {
	c := s.tasks.Get().(*task)
	c.ticket, c.raw, c.mayOmit = ticket, 0, false
	c.left.Store(1)
	s.mu.Lock()
	err := s.tracker.add(ticket)
	s.mu.Unlock()
	if err != nil {
		bug(s.b.o.Logger, err)
	}
	return c
}

// errorTask returns a task of no batch that only carries an error.
func (s *session) errorTask(err error) *task {
	return &task{session: s, err: err}
}

// enqueue queues a task. The publisher encodes a lone task itself; otherwise the
// task is also offered to the workers.
func (s *session) enqueue(ctx context.Context, c *task) bool {
	waiting := len(s.order) > 0
	onlyError := c.out == nil
	if !onlyError {
		c.claimed.Store(false)
	}
	s.unpublished.Add(1)
	select {
	case s.order <- c:
	case <-ctx.Done():
		return false
	}
	if waiting && !onlyError && !s.serial() {
		select {
		case s.work <- c:
		default:
		}
	}
	return true
}
