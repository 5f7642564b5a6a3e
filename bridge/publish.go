package bridge

import (
	"cmp"
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/sink"
)

// serial reports whether the publisher encodes all chunks itself, because
// messages depend on earlier ones.
func (s *session) serial() bool {
	return s.encodingChangesState() || s.withholding != nil || s.counter != nil
}

// encodingChangesState reports whether the encoder may record gaps or outbox
// topics, which must be saved before its messages are sent.
func (s *session) encodingChangesState() bool {
	return s.b.sequential.Load() || len(s.b.o.Rules.Outbox) > 0
}

// encodeWork encodes chunks ahead of the publisher. A chunk received from work
// may since have been sent, recycled and queued again. Claiming it is still
// safe.
func (s *session) encodeWork(ctx context.Context) {
	x := s.encoder()
	for {
		select {
		case <-ctx.Done():
			return
		case c := <-s.work:
			if !c.claim() {
				continue
			}
			c.err = x.encode(c, func(sl *slab) bool {
				select {
				case c.out <- sl:
					return true
				case <-ctx.Done():
					s.encoded.Add(-sl.size)
					return false
				}
			})
			select {
			case c.out <- nil:
			case <-ctx.Done():
				return
			}
		}
	}
}

func (s *session) encoder() *encoder {
	w, ok := s.b.o.Codec.(codec.JSONWriter)
	return &encoder{b: s.b, session: s, json: ok && w.WritesJSON()}
}

// publish passes messages to the sink in order until the queue closes.
func (s *session) publish(ctx context.Context) error {
	x := s.encoder()
	x.ctx = ctx
	var c *chunk
	var failure error
	send := func(sl *slab) bool {
		failure = s.send(ctx, c, sl)
		return failure == nil
	}
	for {
		select {
		case next, ok := <-s.order:
			if !ok {
				return ctx.Err()
			}
			c = next
		case <-ctx.Done():
			return ctx.Err()
		}
		var err error
		switch {
		case c.out == nil:
			return c.err
		case c.claim():
			err = x.encode(c, send)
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
}

// mark records the sink's mark and the transaction counts for a batch, before
// its last chunk can complete.
func (s *session) mark(ticket int64) {
	if s.b.stateful == nil && s.counter == nil {
		return
	}
	var m int64
	if s.b.stateful != nil {
		m = s.b.stateful.Mark()
	}
	s.mu.Lock()
	err := cmp.Or(s.ledger.mark(ticket, m), s.ledger.count(ticket, s.counter.open()))
	s.mu.Unlock()
	if err != nil {
		bug(s.b.o.Logger, err)
	}
}

// send publishes one slab. Once the sink accepts all of its messages, the slab
// may be recycled at any time.
func (s *session) send(ctx context.Context, c *chunk, sl *slab) error {
	n := len(sl.msgs)
	s.b.stats.rows.Add(sl.rows)
	sl.chunk = c
	sl.left.Store(int64(n))
	c.left.Add(1)
	s.outstanding.Add(1)
	accepted, err := 0, s.b.o.Owner() // I8
	if err == nil && s.encodingChangesState() {
		err = s.saveChanges(ctx)
	}
	if err == nil {
		if sl.ended {
			s.b.transactional.EndTransaction()
		}
		s.sent.Store(true)
		if n > 0 {
			s.b.farthest = max(s.b.farthest, sl.msgs[n-1].Sequence-s.offset)
		}
		started := c.trace.now()
		accepted, err = s.publishToSink(ctx, sl.msgs)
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
		s.b.refuse(err, s.offset)
		return fmt.Errorf("publish: %w", err)
	}
	return nil
}

func (s *session) publishToSink(ctx context.Context, msgs []sink.Message) (int, error) {
	s.publishing.Lock()
	defer s.publishing.Unlock()
	return s.b.o.Sink.Publish(ctx, msgs)
}
