package encode

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// ErrAborted is returned by [Writer.Write] when its output accepts no more slabs.
var ErrAborted = errors.New("encode: the output is closed")

// Output supplies a writer with slabs and takes the finished ones.
type Output interface {
	// Next returns an empty slab. If Write returns without emitting it, it
	// has no messages and can be reused.
	Next() *Slab
	// Emit takes the slab that Next returned last. It returns false to end Write.
	Emit() bool
}

// Writer turns planned events into slabs of messages. It is used by one
// goroutine. To keep replay deterministic (I5), it reads no clock and carries no
// unsaved state between calls that could affect a message.
type Writer struct {
	o        *Options
	c        *compiled
	counters *counters
	encoding *Encoding
	sc       event.Scanner
	buffers  ruleBuffers
	json     bool // the codec writes rows as JSON

	// Only the single writer of a serial encoding uses these.
	ctx     context.Context     // for resolving outbox topics
	counter *transactionCounter // nil unless the current event's rows are counted

	out Output
	s   *Slab

	// Of the current event.
	snapshot       *snapshotRows // nil unless rows can be omitted
	query          *rowQuery     // nil without a statement
	omitted        *event.Column // see firstOmitted; nil unless it stops the sink
	endedKey       bool          // an update has deleted its old key; see partialRows
	loggedOmission bool
	deleted        deletedKeys

	old, new event.Row     // halves of a split update
	merged   []event.Value // after image completed from the before image

	keys []byte // of the current change
	text []byte // of one header

	// Texts that several messages of one slab share.
	txn        *event.Txn
	gtid       []byte // or what replaces it
	gtidHeader string // its name
	commit     []byte
	at         *event.Event
	pos        []byte
	about      *event.Event
	tables     []byte
}

// NewWriter returns a writer for the parts that s plans. Unless the encoding is
// serial, several writers may run concurrently. ctx bounds the wait for a broker
// when an outbox row names a new topic.
func (s *Encoding) NewWriter(ctx context.Context) *Writer {
	e := s.encoder
	w, ok := e.o.Codec.(codec.JSONWriter)
	return &Writer{o: &e.o, c: &e.c, counters: &e.counters, encoding: s, json: ok && w.WritesJSON(), ctx: ctx}
}

// Result describes how a call of [Writer.Write] ended.
type Result struct {
	Ended    bool  // like Slab.Ended, but after the last slab
	Failed   int64 // with an error, the ordinal of the first change without messages
	Reported bool  // it has reported drift, whatever [Part.MayOmit] says
}

// Write encodes parts in order. If a change fails, Write emits the messages of
// all earlier changes and none of that one.
func (x *Writer) Write(parts []Part, out Output) (r Result, err error) {
	x.out = out
	x.nextSlab()
	raw := 0
	for i := 0; i < len(parts) && err == nil; i++ {
		raw += len(parts[i].Event.Raw)
		r.Failed, err = x.part(&parts[i])
		if x.deleted.asked {
			r.Reported = x.reportDeletes(parts[i].plan) || r.Reported
		}
	}
	switch {
	case x.s == nil: // aborted
	case x.s.Len() == 0:
		r.Ended = x.s.Ended
	case !out.Emit():
		// I3: The messages before a failing row are emitted too. Otherwise, moving
		// the cursor past that row would silently lose them.
		err = ErrAborted
	}
	x.s, x.out = nil, nil
	x.query = nil
	if raw > largeRaw || len(x.sc.Row().Query) > largeRaw {
		x.release()
	}
	return r, err
}

// part writes the messages of one event. On an error it returns the ordinal of
// the failing change.
func (x *Writer) part(p *Part) (failed int64, err error) {
	x.snapshot, x.loggedOmission = p.snapshot, false
	switch e := p.Event; e.Kind {
	case event.DDL:
		return e.Ordinal, x.statement(p)
	case event.End:
		if err = x.transactionEnd(e, p.plan); err == nil && x.o.Transactional {
			x.end()
		}
		return e.Ordinal, err
	}
	if p.plan.heldBack {
		p.Dropped = p.Event.Rows - p.Event.Skip
		return 0, nil
	}
	if p.partial {
		return x.partialRows(p)
	}
	return x.rows(p)
}

func (x *Writer) rows(part *Part) (next int64, err error) {
	e, p := part.Event, part.plan
	prefetch(e.Raw)
	x.sc.Reset(e)
	x.omitted = nil
	if p.wholeRows {
		x.omitted = p.firstOmitted(e)
	}
	x.query = part.query
	if x.query != nil {
		x.sc.Row().Query = x.query.sql
	}
	x.counter = x.encoding.counter.forRows(e, p)
	next = e.Ordinal + int64(e.Skip)
	for x.sc.Next() {
		// Only between row changes: the messages of one change stay together.
		if x.s.full() && !x.makeRoom() {
			return next, ErrAborted
		}
		n := x.s.Len()
		row := x.sc.Row()
		row.Table = p.keyed
		if x.snapshot == nil {
			err = x.change(row, p)
		} else {
			err = x.snapshotChange(row, p)
		}
		if err != nil {
			x.s.Truncate(n) // never send part of a change
			explainGenerated(err, e)
			if p.replay.mayFail() {
				err = replayConflict(err)
			}
			if stop, ok := errors.AsType[*StopError](err); ok && !stop.general {
				stop.Key = x.c.describeKey(row, p)
			}
			return next, err
		}
		if x.s.Len() == n {
			part.Dropped++
		}
		if x.counter != nil {
			x.counter.commit(row)
		}
		next++
		x.s.Rows++
	}
	if err := x.sc.Err(); err != nil {
		return next, stopAt(errcode.SinkEncodeFailed, e, err, "the row image cannot be read with the table's definition; report it with the binlog event")
	}
	return next, nil
}

// prefetch loads the beginning of raw into the CPU cache. The scanner would wait for
// one cache miss after the other, because each length says where the next one is.
// The result only keeps the compiler from removing the loads.
//
//go:noinline
func prefetch(raw []byte) (sum byte) {
	for at := 0; at < min(len(raw), 16<<10); at += 64 {
		sum += raw[at]
	}
	return sum
}

// end marks the end of a source transaction.
func (x *Writer) end() {
	if n := x.s.Len(); n > 0 {
		x.s.At(n - 1).Info().More = false
	} else {
		x.s.Ended = true
	}
}

// makeRoom replaces a full slab. It returns false if the output is closed.
func (x *Writer) makeRoom() bool {
	if x.s.Len() == 0 { // all of it was already published
		x.s.Values = x.s.Values[:0]
		return true
	}
	if x.s = nil; !x.out.Emit() {
		return false
	}
	x.nextSlab()
	return true
}

func (x *Writer) nextSlab() {
	x.s = x.out.Next()
	x.txn, x.at, x.about = nil, nil, nil
}

// largeRaw is the input size from which a writer clears its references
// immediately, instead of letting the next call overwrite them.
const largeRaw = 1 << 20

// release clears references to the last events and slabs, to bound memory (I9).
func (x *Writer) release() {
	x.buffers = ruleBuffers{}
	x.sc, x.old, x.new, x.merged = event.Scanner{}, event.Row{}, event.Row{}, nil
	x.txn = nil
	x.at = nil
	x.about = nil
	x.keys = nil
	x.text = nil
	x.tables = nil
}
