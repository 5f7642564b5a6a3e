package bridge

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/sink"
)

// errAborted ends encoding when the session is over.
var errAborted = errors.New("bridge: session over")

// encoder turns chunks into slabs. It is used by one goroutine. To keep replay
// deterministic (I5), it reads no clock and carries no unsaved state between
// chunks that could affect a message.
type encoder struct {
	b       *Bridge
	session *session
	sc      event.Scanner
	buffers ruleBuffers
	json    bool // the codec writes rows as JSON

	// Only the single encoder of a serial session uses these.
	ctx     context.Context     // for resolving outbox topics
	counter *transactionCounter // nil unless the current event's rows are counted

	s     *slab
	yield func(*slab) bool // always takes ownership of a full slab; returns false to stop
	raw   int64            // size of the chunk

	trace   *batchTrace
	started time.Time // of the current slab, if traced

	old, new event.Row     // halves of a split update
	merged   []event.Value // after image completed from the before image

	// Texts that several messages of one slab share.
	txn    *event.Txn
	gtid   []byte // or the name of a snapshot chunk
	commit []byte
	at     *event.Event
	pos    []byte
	seq    []byte
	row    []byte
	about  *event.Event
	tables []byte
}

// largeRaw is the chunk size from which the encoder clears its references
// immediately, instead of letting the next chunk overwrite them.
const largeRaw = 1 << 20

// let clears references to the last chunk's events and slabs, to bound memory
// (I9).
func (x *encoder) let() {
	x.buffers = ruleBuffers{}
	x.sc, x.old, x.new, x.merged = event.Scanner{}, event.Row{}, event.Row{}, nil
	x.txn, x.at, x.gtid, x.commit, x.pos, x.seq, x.row, x.about, x.tables = nil, nil, nil, nil, nil, nil, nil, nil, nil
}

// encode writes all messages of c and gives them to yield, slab by slab.
func (x *encoder) encode(c *chunk, yield func(*slab) bool) error {
	x.yield, x.raw, x.trace = yield, c.raw, c.trace
	x.fresh()
	defer func() {
		if x.s != nil {
			x.s.recycle()
			x.s = nil
		}
		x.yield = nil
		if x.raw > largeRaw {
			x.let()
		}
	}()
	var stop error
	for i := range c.parts {
		p := &c.parts[i]
		switch p.e.Kind {
		case event.DDL:
			stop = held(x.statement(p), p.e.Ordinal)
		case event.End:
			if stop = x.transactionEnd(p.e, p.p); stop != nil {
				stop = held(stop, p.e.Ordinal)
			} else if x.b.transactional != nil {
				x.end()
			}
		default:
			stop = x.rows(p)
		}
		if stop != nil {
			break
		}
	}
	c.ended = x.s != nil && len(x.s.msgs) == 0 && x.s.ended
	// I3: Send the messages before the failing row. Otherwise, moving the cursor
	// past that row would silently lose them.
	if x.s != nil && len(x.s.msgs) > 0 {
		if err := x.flush(false); err != nil {
			return err
		}
	}
	return stop
}

// end marks the end of a source transaction.
func (x *encoder) end() {
	if n := len(x.s.msgs); n > 0 {
		x.s.msgs[n-1].More = false
	} else {
		x.s.ended = true
	}
}

// fresh takes a new slab.
func (x *encoder) fresh() {
	x.started = x.trace.now()
	if x.raw <= smallRaw {
		x.s = smallSlabs.Get().(*slab)
		x.s.small = true
	} else {
		x.s = largeSlabs.Get().(*slab)
		x.s.small = false
	}
	x.txn, x.at, x.about = nil, nil, nil
}

// flush emits the current slab.
func (x *encoder) flush(more bool) error {
	s := x.s
	x.s = nil
	x.trace.step("encode", x.started)
	s.size = s.memory()
	x.session.encoded.Add(s.size) // I9: encoded data counts toward the memory limit
	if !x.yield(s) {
		return errAborted
	}
	if more {
		x.fresh()
	}
	return nil
}

func (x *encoder) rows(part *part) error {
	e, p := part.e, part.p
	x.sc.Reset(e)
	x.counter = x.session.counter.forRows(e, p)
	next := e.Ordinal + int64(e.Skip)
	for x.sc.Next() {
		// Only between row changes: the messages of one change stay together.
		switch full := len(x.s.buf) >= slabBytes || len(x.s.msgs) >= slabMessages; {
		case full && len(x.s.msgs) == 0: // all of it was already published
			x.s.buf, x.s.hdrs = x.s.buf[:0], x.s.hdrs[:0]
			x.txn, x.at, x.about = nil, nil, nil
		case full:
			if err := x.flush(true); err != nil {
				return err
			}
		}
		n, payload := len(x.s.msgs), x.s.payload
		row := x.sc.Row()
		row.Table = p.keyed
		if err := x.change(row, p); err != nil {
			x.s.msgs, x.s.payload = x.s.msgs[:n], payload // never send part of a change
			if p.replay.mayFail() {
				err = replayConflict(err)
			}
			return held(err, next)
		}
		if len(x.s.msgs) == n {
			part.dropped++
		}
		if x.counter != nil {
			x.counter.commit(row)
		}
		next++
		x.s.rows++
	}
	if err := x.sc.Err(); err != nil {
		return held(stopAt(errcode.SinkEncodeFailed, e, err, "the row image cannot be read with the table's definition; report it with the binlog event"), next)
	}
	return nil
}

// change writes the messages of one row change.
func (x *encoder) change(r *event.Row, p *plan) error {
	x.seq, x.row = nil, nil
	if err := x.barred(r.Event, r.Ordinal); err != nil {
		return err
	}
	if p.filter != nil {
		selected, err := p.filter.Apply(r, &x.buffers.filter)
		if err != nil {
			return stopAt(errcode.SinkFilterFailed, r.Event, err, "")
		}
		if r = selected; r == nil {
			return nil
		}
	}
	if p.outbox != nil {
		return x.outboxChange(r, p)
	}
	if r.Op != event.Update || len(p.identity) == 0 {
		return x.messages(r, p)
	}
	changed, err := x.keyChanged(r, p)
	if err != nil {
		return err
	}
	if !changed || x.b.o.KeyChange == UpdateKeyChange {
		return x.messages(r, p)
	}
	return x.splitUpdate(r, p)
}

// splitUpdate writes an update of key or partition columns as a delete and an insert.
func (x *encoder) splitUpdate(r *event.Row, p *plan) error {
	// Different column bytes can still encode to the same key.
	x.old = event.Row{Event: r.Event, Table: r.Table, Op: event.Delete, Before: r.Before, Ordinal: r.Ordinal, Index: r.Index}
	x.new = event.Row{Event: r.Event, Table: r.Table, Op: event.Insert, After: x.complete(r), Ordinal: r.Ordinal, Index: r.Index, Last: r.Last}
	start := len(x.s.buf)
	oldKey, err := x.key(&x.old, p)
	if err != nil {
		return err
	}
	newKey, err := x.key(&x.new, p)
	if err != nil {
		return err
	}
	if bytes.Equal(oldKey, newKey) && !repartitions(r, p) {
		x.s.buf = append(x.s.buf[:start], newKey...)
		_, err := x.message(r, p, x.s.buf[start:len(x.s.buf):len(x.s.buf)], 0, sink.Header{})
		return err
	}
	for i := range x.new.After {
		if x.new.After[i].IsAbsent() {
			return stopAt(errcode.SinkRowImageIncomplete, r.Event, fmt.Errorf("the update changes the message key, and the row image lacks column %q", r.Table.Columns[i].Name),
				fullImages+"for this row, set key_change: update on the sink, or skip its transaction with: binlogmq cursor skip")
		}
	}
	// I4: the old key's last message and the new key's first, in this order.
	link, err := x.link(x.b.c.newKeyHeader, &x.new, p, newKey)
	if err != nil {
		return err
	}
	sub := uint16(0)
	if !p.filter.Skips(event.Delete) {
		sub, err = x.message(&x.old, p, oldKey, 0, link)
		if err == nil && x.b.o.Tombstones && len(p.key) > 0 {
			sub, err = x.tombstone(&x.old, p, oldKey, sub, link)
		}
	}
	if err != nil || p.filter.Skips(event.Insert) {
		return err
	}
	if link, err = x.link(x.b.c.oldKeyHeader, &x.old, p, oldKey); err == nil {
		_, err = x.message(&x.new, p, newKey, sub, link)
	}
	return err
}

// fullImages is the advice for disabling partial row images. It works on every
// server.
const fullImages = "run SET GLOBAL binlog_row_image = FULL on the source and add it to the option file; "

// keyChanged reports whether an update changes key columns. A column missing
// from the after image (when row images are not FULL) is unchanged.
func (x *encoder) keyChanged(r *event.Row, p *plan) (bool, error) {
	changed := false
	for _, i := range p.identity {
		if r.After[i].IsAbsent() {
			continue
		}
		if r.Before[i].IsAbsent() {
			return false, stopAt(errcode.SinkRowImageIncomplete, r.Event, fmt.Errorf("the before image lacks key column %q", r.Table.Columns[i].Name),
				fullImages+"for this row, use key: primary_key for the table, or skip its transaction with: binlogmq cursor skip")
		}
		changed = changed || !r.After[i].Equal(r.Before[i])
	}
	return changed, nil
}

// complete returns an update's after image, with missing columns filled from
// the before image.
func (x *encoder) complete(r *event.Row) []event.Value {
	x.merged = append(x.merged[:0], r.After...)
	for i := range x.merged {
		if x.merged[i].IsAbsent() {
			x.merged[i] = r.Before[i]
		}
	}
	return x.merged
}

// messages writes the message of a row change that needs no split, and its tombstone.
func (x *encoder) messages(r *event.Row, p *plan) error {
	key, err := x.key(r, p)
	if err != nil {
		return err
	}
	sub, err := x.message(r, p, key, 0, sink.Header{})
	if err == nil && x.b.o.Tombstones && r.Op == event.Delete && len(p.key) > 0 {
		_, err = x.tombstone(r, p, key, sub, sink.Header{})
	}
	return err
}

// key writes the message key of a row. It returns nil if there is no key.
func (x *encoder) key(r *event.Row, p *plan) ([]byte, error) {
	switch p.rule {
	case TableKey:
		return p.name, nil
	case NoKey:
		return nil, nil
	}
	start := len(x.s.buf)
	buf, err := x.appendKey(x.b.o.Codec, append(x.s.buf, p.to.keyPrefix...), r, p.key, p.columns.Key)
	if err != nil {
		return nil, stopAt(errcode.SinkRowImageIncomplete, r.Event, fmt.Errorf("message key: %w", err), "key columns outside the primary key need binlog_row_image = FULL")
	}
	x.s.buf = buf
	if len(buf) == start {
		return nil, nil
	}
	return buf[start:len(buf):len(buf)], nil
}

// message writes a row's message, or several if the row is large, and returns
// the next sub-index. A link without a name is ignored.
func (x *encoder) message(r *event.Row, p *plan, key []byte, sub uint16, link sink.Header) (next uint16, err error) {
	if p.omitsDeletes && r.Op == event.Delete {
		return sub, nil
	}
	o := outgoing{e: r.Event, r: r, p: p, to: &p.to, op: operation(r), key: key, link: link, sub: sub, content: rowContent}
	if p.shaped || x.counter != nil {
		if err := x.prepare(&o); err != nil {
			return 0, err
		}
	}
	o.from = len(x.s.buf)
	buf, err := x.appendValue(x.s.buf, o.r, p)
	if err != nil {
		return 0, stopAt(errcode.SinkEncodeFailed, r.Event, fmt.Errorf("message value: %w", err), "choose another codec or exclude the table from the sink")
	}
	x.s.buf, o.until, o.json = buf, len(buf), x.json
	return x.send(&o)
}

// tombstone writes a message with a key and no value, and returns the next sub-index.
func (x *encoder) tombstone(r *event.Row, p *plan, key []byte, sub uint16, link sink.Header) (next uint16, err error) {
	o := outgoing{e: r.Event, r: r, p: p, to: &p.to, op: operation(r), key: key, link: link, sub: sub, content: tombstoneContent}
	if p.omitsDeletes { // the tombstone stands for the delete, so its transaction counts it
		err = x.prepare(&o)
	} else if p.shaped {
		err = x.shape(&o)
	}
	if err != nil {
		return 0, err
	}
	if sub > maxSub {
		return 0, x.tooLarge(&o, len(key), fmt.Sprintf(": a change has at most %d messages", maxSub+1), "exclude the table")
	}
	m := x.put(&o, o.to, nil, sub, sink.Header{})
	if size := m.Framed(); o.to.limit > 0 && size > o.to.limit {
		return 0, x.tooLarge(&o, size, ": the key alone is too large", "exclude the table")
	}
	x.keep(&o, o.to, sub)
	return sub + 1, nil
}

func operation(r *event.Row) []byte {
	switch r.Op {
	case event.Insert:
		if r.Event.Snapshot() != nil {
			return opSnapshot
		}
		return opInsert
	case event.Update:
		return opUpdate
	}
	return opDelete
}

// statement writes the messages of a DDL event.
func (x *encoder) statement(part *part) error {
	e, p := part.e, part.p
	x.seq, x.row = nil, nil
	if err := x.barred(e, e.Ordinal); err != nil {
		return err
	}
	n, payload, sub := len(x.s.msgs), x.s.payload, uint16(0)
	var err error
	if part.ddl {
		sub, err = x.ddl(e)
	}
	if err == nil && p != nil {
		start := len(x.s.buf)
		x.s.buf = x.b.o.Codec.(codec.Truncater).AppendTruncate(x.s.buf, e, string(p.schema), string(p.tableName))
		o := outgoing{e: e, p: p, to: &p.to, op: opTruncate, from: start, until: len(x.s.buf), sub: sub}
		if !slices.Contains(x.b.c.headers, headerOp) {
			o.link = sink.Header{Name: headerNames[headerOp], Value: opTruncate} // parseMark relies on this header
		}
		_, err = x.send(&o)
	}
	if err != nil {
		x.s.msgs, x.s.payload = x.s.msgs[:n], payload // never send part of a change
	}
	return err
}

// ddl writes the message of a statement, which may be several if it is large, and returns the next sub-index.
func (x *encoder) ddl(e *event.Event) (next uint16, err error) {
	o := outgoing{e: e, to: x.b.ddlTo.Load(), op: opDDL}
	if k, ok := x.b.o.Codec.(codec.DDLKeyer); ok {
		start := len(x.s.buf)
		x.s.buf = k.AppendDDLKey(append(x.s.buf, o.to.keyPrefix...), e)
		o.key = x.s.buf[start:len(x.s.buf):len(x.s.buf)]
	}
	o.from = len(x.s.buf)
	buf, err := x.b.o.Codec.AppendDDL(append(x.s.buf, o.to.valuePrefix...), e)
	if err != nil {
		return 0, stopAt(errcode.SinkEncodeFailed, e, fmt.Errorf("message value of a DDL statement: %w", err), "choose another codec or remove ddl_topic")
	}
	x.s.buf, o.until = buf, len(buf)
	if d, ok := x.b.o.Codec.(codec.Definer); ok && o.to.limit > 0 && e.Stmt != nil && len(e.Stmt.Defined) > 0 && x.framed(&o) > o.to.limit {
		// I5: The message count must not depend on which tables were known.
		o.from = len(x.s.buf)
		x.s.buf = d.AppendBareDDL(append(x.s.buf, o.to.valuePrefix...), e)
		o.until = len(x.s.buf)
	}
	return x.send(&o)
}

// framed returns the total size of the message for o.
func (x *encoder) framed(o *outgoing) int {
	size := x.put(o, o.to, x.s.buf[o.from:o.until:o.until], o.sub, sink.Header{}).Framed()
	x.take()
	return size
}

var (
	opInsert   = []byte("insert")
	opUpdate   = []byte("update")
	opDelete   = []byte("delete")
	opSnapshot = []byte("snapshot") // an insert of a row that may have been there before
	opTruncate = []byte("truncate")
	opDDL      = []byte("ddl")

	opTransaction = []byte("transaction")
)
