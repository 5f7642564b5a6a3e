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

// pull fetches batches while the window has room and queues their chunks. It
// returns when intake ends or after queuing an error chunk.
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
				s.enqueue(ctx, s.errorChunk(fmt.Errorf("get: %w", err)))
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

// take adds a batch to the ledger and queues its chunks. It returns false to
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
	ticket := s.ledger.begin(batch.ID, weight, last)
	s.mu.Unlock()

	var c *chunk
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
			c = s.chunk(ticket)
			c.trace = trace
		}
		c.parts = append(c.parts, next)
		c.mayOmit = c.mayOmit || next.MayOmit()
		c.raw += int64(len(e.Raw))
		if c.raw >= chunkBytes && !push(e) {
			return false
		}
	}
	if c != nil && !push(batch.Events[len(batch.Events)-1]) {
		return false
	}
	s.updateLedger(func() error { return s.ledger.seal(ticket) })
	return true
}

// stuck ends the intake at an event that cannot be planned. Earlier events are
// still sent.
func (s *session) stuck(intake, ctx context.Context, c *chunk, e *event.Event, err error) bool {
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
		s.enqueue(ctx, s.errorChunk(err))
	}
	return false
}

// chunk returns an empty chunk that is entered in the ledger.
func (s *session) chunk(ticket int64) *chunk {
	c := s.chunks.Get().(*chunk)
	c.ticket, c.raw, c.mayOmit = ticket, 0, false
	c.left.Store(1)
	s.mu.Lock()
	err := s.ledger.add(ticket)
	s.mu.Unlock()
	if err != nil {
		bug(s.b.o.Logger, err)
	}
	return c
}

// errorChunk returns a chunk of no batch that only carries an error.
func (s *session) errorChunk(err error) *chunk {
	return &chunk{session: s, err: err}
}

// enqueue queues a chunk. The publisher encodes a lone chunk itself; otherwise the
// chunk is also offered to the workers.
func (s *session) enqueue(ctx context.Context, c *chunk) bool {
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
