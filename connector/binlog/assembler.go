package binlog

import "github.com/binlogmq/binlogmq/event"

// assembler assigns ordinals, and holds events back until it is known whether their
// transaction commits.
type assembler struct {
	opt   *Options
	at    *location
	alloc alloc

	ordinal int64 // last assigned ordinal
	base    int64 // last ordinal before the open transaction
	last    place // last transaction end
	xa      xaState

	// The open transaction.
	begun         bool  // its Begin event exists
	rows          int64 // row changes so far
	rollback      rollbackState
	query         rowQuery
	held          *event.Event   // latest rows event; the next event decides its Last flag
	buffered      []*event.Event // events that wait for the transaction end; see emit
	bufferedBytes int            // bytes of buffered
	streaming     bool           // some events have been delivered
}

// reset forgets the open transaction.
func (a *assembler) reset() {
	a.begun, a.rows, a.held, a.streaming = false, 0, nil, false
	a.query = rowQuery{}
	a.clearBuffer()
	a.xa.close()
	a.rollback.reset()
}

// addRows completes a new rows event, assigns its ordinals and holds it until the next event.
func (a *assembler) addRows(r *Raw, e *event.Event) error {
	if err := a.begin(r); err != nil {
		return err
	}
	if err := a.release(false); err != nil {
		return err
	}
	e.Kind, e.ServerID, e.Time, e.File = event.Rows, r.ServerID, int64(r.Time)*1e6, a.at.file
	e.Ordinal, e.Index, e.Txn = a.ordinal+1, a.rows, a.at.txn
	e.Size = sizeofEvent + len(e.Raw) + len(e.Images.Before) + len(e.Images.After)
	if a.query.statement != nil && e.Table != nil {
		a.query.attach(e)
	}
	a.ordinal += int64(e.Rows)
	a.rows += int64(e.Rows)
	a.held = e
	return nil
}

// begin emits the Begin event, once per transaction.
func (a *assembler) begin(r *Raw) error {
	if a.begun {
		return nil
	}
	a.begun = true
	t := a.at.txn
	e := a.alloc.event(0)
	e.Kind, e.ServerID, e.Time, e.Txn = event.Begin, t.ServerID, int64(r.Time)*1e6, t
	e.File, e.Start, e.Next, e.Size = a.at.file, t.Start, t.Start, sizeofEvent+sizeofTxn
	return a.emit(e)
}

// release emits the held rows event.
func (a *assembler) release(last bool) error {
	e := a.held
	if e == nil {
		return nil
	}
	a.held = nil
	e.Last = last
	return a.emit(e)
}

// lookAhead is how many bytes of a transaction are buffered until its end. The
// size fits a CPU cache.
const lookAhead = 1 << 20

// emit buffers an event until the transaction ends, so that rolled-back and
// incomplete transactions are never delivered. A transaction larger than
// lookAhead is streamed instead.
func (a *assembler) emit(e *event.Event) error {
	switch {
	case a.xa.open:
		a.hold(e)
		return nil
	case a.streaming:
		if err := a.scanForRollbacks(); err != nil {
			return err
		}
		return a.deliver(e)
	}
	a.buffered = append(a.buffered, e)
	if a.bufferedBytes += e.Size; a.bufferedBytes > lookAhead {
		if err := a.scanForRollbacks(); err != nil {
			return err
		}
		return a.flushBuffer()
	}
	return nil
}

// flushBuffer delivers the buffered events.
func (a *assembler) flushBuffer() error {
	a.streaming = true
	for _, e := range a.buffered {
		if err := a.deliver(e); err != nil {
			return err
		}
	}
	a.clearBuffer()
	return nil
}

// clearBuffer empties the buffer.
func (a *assembler) clearBuffer() {
	clear(a.buffered)
	a.buffered, a.bufferedBytes = a.buffered[:0], 0
}

// finish delivers the rest of the open transaction, and returns its End event.
func (a *assembler) finish(r *Raw, xid, start, next uint64) (*event.Event, error) {
	if err := a.begin(r); err != nil {
		return nil, err
	}
	a.rollback.total = a.rows
	if err := a.release(true); err != nil {
		return nil, err
	}
	if err := a.flushBuffer(); err != nil {
		return nil, err
	}
	a.ordinal++
	e := a.alloc.event(0)
	e.Kind, e.ServerID, e.Time, e.Txn = event.End, r.ServerID, int64(r.Time)*1e6, a.at.txn
	e.File, e.Start, e.Next, e.Size = a.at.file, start, next, sizeofEvent
	e.Ordinal, e.Index, e.XID = a.ordinal, a.rows, xid
	a.last = place{e.File, e.Next, e.Txn.ServerUUID}
	return e, nil
}
