package server

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/store"
)

// Ack does what [Client.Ack] describes, for the subscription id.
func (s *Server) Ack(ctx context.Context, id Identity, batchID int64, state []byte) error {
	return s.acknowledge(ctx, id, func(x *sub) (bool, error) { return x.ack(batchID, state, nil) })
}

// acknowledge runs f to acknowledge delivered events, then saves the cursor if
// saves are synchronous.
func (s *Server) acknowledge(ctx context.Context, id Identity, f func(*sub) (freed bool, err error)) error {
	d, err := s.destination(id.Destination)
	if err != nil {
		return err
	}
	x, move, err := d.acknowledge(id, f)
	if err != nil || s.opts.SaveInterval > 0 {
		return err
	}
	return d.saveBefore(ctx, x, move)
}

// Rollback does what [Client.Rollback] describes, for the subscription id.
func (s *Server) Rollback(_ context.Context, id Identity) error {
	return s.withSub(id, func(d *destination, x *sub) error {
		x.rollbackAll()
		x.wake()
		return nil
	})
}

// RollbackTo does what [Client.RollbackTo] describes, for the subscription id.
func (s *Server) RollbackTo(_ context.Context, id Identity, batchID int64) error {
	return s.withSub(id, func(d *destination, x *sub) error {
		err := x.rollback(batchID)
		x.wake()
		return err
	})
}

// ListBatchIDs does what [Client.ListBatchIDs] describes, for the subscription id.
func (s *Server) ListBatchIDs(_ context.Context, id Identity) (ids []int64, err error) {
	err = s.withSub(id, func(d *destination, x *sub) error {
		for _, b := range x.batches {
			ids = append(ids, b.id)
		}
		return nil
	})
	return ids, err
}

// AckUpTo does what [Client.AckUpTo] describes, for the subscription id.
func (s *Server) AckUpTo(ctx context.Context, id Identity, ordinal int64, state LazyState) error {
	return s.acknowledge(ctx, id, func(x *sub) (bool, error) { return x.ackUpTo(ordinal, state) })
}

// ackUpTo acknowledges delivered events up to the ordinal and discards the
// outstanding batches.
func (s *sub) ackUpTo(ordinal int64, lazy LazyState) (freed bool, err error) {
	s.changed = true
	if s.rd == nil || len(s.batches) == 0 { // all delivered events are acknowledged
		if lazy != nil {
			lazy.Acknowledged(NoBatch)
			s.lazy = lazy
		}
		return false, nil
	}
	r := s.feed.ring
	end := s.batches[len(s.batches)-1].to
	to := s.rd.Acked()
	for to < end {
		if e := r.Event(to); e.Kind != event.Begin && store.LastOrdinal(e) > ordinal {
			break
		}
		to++
	}
	if freed, err = s.move(to); err != nil {
		return freed, err
	}
	if to < end {
		// Record progress within the event. Its remainder is redelivered with Skip
		// set.
		if e := r.Event(to); e.Kind == event.Rows && e.Ordinal <= ordinal {
			s.cursor.Progress, s.cursor.Open = max(s.cursor.Progress, ordinal-s.cursor.Ordinal), e.Txn.GTID
		}
	}
	s.cut = max(s.cut, s.cursor.Last())
	if lazy != nil {
		lazy.Acknowledged(s.batches[0].id)
		s.lazy = lazy
	}
	s.rollbackAll()
	return freed, nil
}

// LazyState is cursor state that the subscriber keeps in memory and serializes
// only when the cursor is saved or read. Use it for state that is large or
// changes with every acknowledgement.
//
// Both methods run with a server lock held. They must be fast and must not call
// the server.
type LazyState interface {
	// Acknowledged is called when the cursor moves past the batch. From then on,
	// State must return the state that matches this cursor (I2).
	Acknowledged(batchID int64)
	// State returns the bytes; the server copies them before the next call. An error keeps the cursor from being saved.
	State() ([]byte, error)
}

// AckLazy does what [Client.AckLazy] describes, for the subscription id.
// The server uses state until the next SaveState, AckLazy, or Ack with a non-nil state.
func (s *Server) AckLazy(ctx context.Context, id Identity, batchID int64, state LazyState) error {
	return s.acknowledge(ctx, id, func(x *sub) (bool, error) { return x.ack(batchID, nil, state) })
}

// acknowledge runs f and returns the subscription and the move count to save.
func (d *destination) acknowledge(id Identity, f func(*sub) (freed bool, err error)) (*sub, int64, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s, err := d.connected(id)
	if err != nil {
		return nil, 0, err
	}
	if d.fatal != nil {
		return nil, 0, d.fatal // I8: a fenced process saves nothing
	}
	freed, err := f(s)
	if errors.Is(err, errBackward) {
		return nil, 0, d.broken(err)
	}
	if err != nil {
		return nil, 0, err
	}
	d.moved(s, freed)
	return s, s.run.urgent, nil
}

// moved deals with a cursor that has moved.
func (d *destination) moved(s *sub, freed bool) {
	f := s.feed
	if s.changed || d.s.opts.IdleSaveInterval <= 0 {
		d.dirty(s)
	} else {
		s.run.moves++
		d.s.pokeSaver()
	}
	s.changed = false
	if freed {
		f.freed()
		d.charge()
	}
	d.wakeForLaggards(f) // s may have nothing left to do
}

var errBackward = errors.New("the cursor would move backward")

// ack acknowledges the oldest outstanding batch, and takes the state with it.
func (s *sub) ack(id int64, state []byte, lazy LazyState) (freed bool, err error) {
	if err := s.checkID("ack", id, true); err != nil {
		return false, err
	}
	b := s.batches[0]
	if len(s.batches) == 1 {
		s.batches = s.batches[:0]
	} else {
		s.batches = s.batches[1:]
	}
	freed, err = s.move(b.to)
	switch {
	case err != nil:
	case lazy != nil:
		lazy.Acknowledged(id)
		s.lazy = lazy
	case state != nil:
		s.cursor.State, s.lazy = append(s.cursor.State[:0], state...), nil
		s.changed = true
	}
	return freed, err
}

// move acknowledges everything below ring index to.
func (s *sub) move(to int64) (freed bool, err error) {
	r, c := s.feed.ring, &s.cursor
	for i := s.rd.Acked(); i < to; i++ {
		switch e := r.Event(i); e.Kind {
		case event.DDL:
			s.changed = true
		case event.Rows:
			s.changed = true
			if e.Table != nil {
				s.rows += int64(e.Rows - e.Skip)
			}
		case event.End:
			if e.Ordinal <= c.Last() { // I2
				return false, errcode.EngineStreamInvalid.Errorf("%s: transaction end %d is not after cursor %d+%d: %w", s.id, e.Ordinal, c.Ordinal, c.Progress, errBackward)
			}
			// A cursor must also leave an old binlog file before it is purged.
			s.changed = s.changed || c.Progress > 0 || e.Txn.Snapshot != nil || e.File != c.Position.File
			moveTo(c, e)
		}
	}
	// The Begin of a partly acknowledged transaction comes again, and must not move its progress backward (I2).
	if to > s.rd.Acked() {
		s.inTransaction = r.Event(to-1).Kind != event.End
		if c.Progress = max(c.Progress, r.Ordinal(to-1)-c.Ordinal); c.Progress > 0 {
			open := r.Event(to - 1).Txn
			c.Open = open.GTID
			if open.Evidence.Harmless { // a failover may come before its end is acknowledged
				c.Position.Fingerprint.NoteHarmless(open.GTID)
			}
		}
	}
	return r.Ack(s.rd, to), nil
}

// rollback discards the outstanding batches from the given one onward, for
// redelivery.
func (s *sub) rollback(id int64) error {
	if err := s.checkID("rollback", id, false); err != nil {
		return err
	}
	i := s.find(id)
	s.feed.ring.Take(s.rd, s.batches[i].from)
	s.batches = s.batches[:i]
	s.gen++
	return nil
}

// rollbackAll forgets all outstanding batches.
func (s *sub) rollbackAll() {
	s.gen++
	if s.rd != nil {
		s.feed.ring.Take(s.rd, s.rd.Acked())
	}
	s.batches = nil
}

func (s *sub) find(id int64) int {
	// Ids of outstanding batches rise, with gaps after a rollback.
	i, ok := slices.BinarySearchFunc(s.batches, id, func(b batch, id int64) int { return cmp.Compare(b.id, id) })
	if !ok {
		return -1
	}
	return i
}

// checkID returns a *BatchError unless id is outstanding, and the oldest one if
// that is asked for.
func (s *sub) checkID(op string, id int64, first bool) error {
	i := s.find(id)
	if i == 0 || i > 0 && !first {
		return nil
	}
	e := &BatchError{Identity: s.id, Op: op, ID: id, Oldest: NoBatch, Err: ErrBatchOrder}
	if i < 0 {
		e.Err = ErrUnknownBatch
	}
	if len(s.batches) > 0 {
		e.Oldest = s.batches[0].id
	}
	return e
}
