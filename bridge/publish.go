package bridge

import (
	"cmp"
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/sink"
)

// serial reports whether the publisher encodes all tasks itself, because
// messages depend on earlier ones.
func (s *session) serial() bool {
	return s.b.reconciler.sequential.Load() || s.encoding.Serial()
}

// encodingChangesState reports whether the encoder may record gaps or outbox
// topics, which must be saved before its messages are sent.
func (s *session) encodingChangesState() bool {
	return s.b.reconciler.sequential.Load() || s.encoding.WriterAddsTopics()
}

// encodeWork encodes tasks ahead of the publisher. A task received from work
// may since have been sent, recycled and queued again. Claiming it is still
// safe.
func (s *session) encodeWork(ctx context.Context) {
	var c *task
	x := &taskEncoder{writer: s.encoding.NewWriter(ctx), yield: func(sl *slab) bool {
		select {
		case c.out <- sl:
			return true
		case <-ctx.Done():
			s.encoded.Add(-sl.size)
			return false
		}
	}}
	for {
		select {
		case <-ctx.Done():
			return
		case c = <-s.work:
			if !c.claim() {
				continue
			}
			c.err = x.encode(c)
			select {
			case c.out <- nil:
			case <-ctx.Done():
				return
			}
		}
	}
}

// publish passes messages to the sink in order until the queue closes.
func (s *session) publish(ctx context.Context) error {
	var c *task
	var failure error
	send := func(sl *slab) bool {
		failure = s.send(ctx, c, sl)
		return failure == nil
	}
	x := &taskEncoder{writer: s.encoding.NewWriter(ctx), yield: send}
	for c = range s.order { // the end of ctx also ends the intake, which closes the queue
		if ctx.Err() != nil {
			break
		}
		var err error
		switch {
		case c.out == nil:
			return c.err
		case c.claim():
			err = x.encode(c)
		default:
			for err == nil {
				var sl *slab
				select {
				case sl = <-c.out:
				case <-ctx.Done():
					return ctx.Err()
				}
				if sl == nil {
					err = c.err
					break
				}
				if !send(sl) {
					err = failure
				}
			}
		}
		if failure == nil && (c.mayOmit || c.reported) {
			failure = s.saveOmissions(ctx) // those after the last message
		}
		if failure != nil {
			return failure
		}
		s.observeDropped(c)
		if err != nil {
			return err
		}
		if c.ended {
			s.b.transactional.EndTransaction()
		}
		s.mark(c.ticket)
		c.drop()
		s.unpublished.Add(-1)
	}
	return ctx.Err()
}

// saveOmissions must succeed before omitted rows are acknowledged or later ones are sent.
func (s *session) saveOmissions(ctx context.Context) error {
	if err := s.b.omissions.saveReports(ctx); err != nil {
		return err
	}
	return s.saveChanges(ctx)
}

// sinkMark returns the sink's mark, or 0 until the session publishes. Before that, the mark
// is an earlier session's, and may cover messages that the broker never stored.
func (s *session) sinkMark() int64 {
	if s.b.stateful == nil || !s.sent.Load() {
		return 0
	}
	return s.b.stateful.Mark()
}

// mark records the sink's mark and the transaction counts for a batch, before
// its last task can complete.
func (s *session) mark(ticket int64) {
	if s.b.stateful == nil && s.b.o.Transactions == nil {
		return
	}
	m := s.sinkMark()
	s.mu.Lock()
	err := cmp.Or(s.tracker.mark(ticket, m), s.tracker.count(ticket, s.encoding.OpenTransaction()))
	s.mu.Unlock()
	if err != nil {
		bug(s.b.o.Logger, err)
	}
}

// send publishes one slab. Once the sink accepts all of its messages, the slab
// may be recycled at any time.
func (s *session) send(ctx context.Context, c *task, sl *slab) error {
	n := sl.Len()
	s.b.stats.rows.Add(sl.Rows)
	sl.task = c
	sl.left.Store(int64(n))
	c.left.Add(1)
	s.outstanding.Add(1)
	accepted, err := 0, s.b.o.Owner() // I8
	if err == nil && (c.mayOmit || s.encodingChangesState()) {
		err = s.saveChanges(ctx)
	}
	if err == nil {
		if sl.Ended {
			s.b.transactional.EndTransaction()
		}
		if n > 0 {
			s.sent.Store(true)
			s.b.replay.farthest = max(s.b.replay.farthest, sl.At(n-1).Info().Sequence-s.offset)
		}
		started := c.trace.now()
		accepted, err = s.publishToSink(ctx, &sl.Slab.Slab)
		c.trace.published(started, accepted)
	}
	if accepted < n {
		if err == nil {
			err = fmt.Errorf("the sink accepted only %d of %d messages but returned no error", accepted, n)
		}
		sl.failed.Store(true)
		sl.drop(int64(n - accepted))
	}
	if err != nil {
		s.noteRejection(err)
		return fmt.Errorf("publish: %w", err)
	}
	return nil
}

func (s *session) publishToSink(ctx context.Context, slab *sink.Slab) (int, error) {
	s.publishing.Lock()
	defer s.publishing.Unlock()
	return s.b.o.Sink.Publish(ctx, slab)
}
