package encode

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
	"github.com/binlogmq/binlogmq/internal/value/generated"
	"github.com/binlogmq/binlogmq/sink"
)

// change writes the messages of one row change.
func (x *Writer) change(r *event.Row, p *plan) error {
	x.keys = x.keys[:0]
	if err := x.barred(r.Event, r.Ordinal); err != nil {
		return err
	}
	if s := r.Event.Snapshot(); s != nil && len(s.Tombstones) > 0 {
		x.storedTombstone(r, p, s.Tombstones[r.Index])
		return nil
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
	if r.Op == event.Update && p.unchanged != nil && p.unchanged.Matches(r, &x.buffers.projection) {
		return nil
	}
	if r.Op != event.Update || len(p.identity) == 0 {
		return x.messages(r, p)
	}
	changed, err := x.keyChanged(r, p)
	if err != nil {
		return err
	}
	leavesOldKey := x.o.KeyChange == UpdateKeyChange && !x.o.OldKeyTombstones
	if !changed || leavesOldKey {
		return x.messages(r, p)
	}
	return x.moveRow(r, p)
}

// moveRow writes an update of key or partition columns.
func (x *Writer) moveRow(r *event.Row, p *plan) error {
	// Different column bytes can still encode to the same key.
	x.old = event.Row{Event: r.Event, Table: r.Table, Op: event.Delete, Before: r.Before, Ordinal: r.Ordinal, Index: r.Index, Query: r.Query}
	x.new = event.Row{Event: r.Event, Table: r.Table, Op: event.Insert, After: x.complete(r), Ordinal: r.Ordinal, Index: r.Index, Last: r.Last, Query: r.Query}
	oldKey, err := x.key(&x.old, p)
	if err != nil {
		return err
	}
	newKey, err := x.key(&x.new, p)
	if err != nil {
		return err
	}
	if bytes.Equal(oldKey, newKey) && !repartitions(r, p) {
		if newKey == nil {
			newKey = []byte{} // I5: such an update has always had an empty key
		}
		_, err := x.message(r, p, newKey, 0, sink.Header{})
		return err
	}
	x.endedKey = true
	if x.o.KeyChange == UpdateKeyChange {
		return x.updateAfterTombstone(r, p, oldKey, newKey)
	}
	return x.splitUpdate(r, p, oldKey, newKey)
}

// updateAfterTombstone ends the key of x.old, and then writes the whole update. In the other order, a
// consumer that ignores letter case would lose a row whose key has changed from "a" to "A".
func (x *Writer) updateAfterTombstone(r *event.Row, p *plan, oldKey, newKey []byte) error {
	skipsOld, err := p.filter.SkipsRow(&x.old, &x.buffers.filter)
	if err != nil {
		return stopAt(errcode.SinkFilterFailed, r.Event, err, "")
	}
	sub := uint16(0)
	if !skipsOld {
		x.noteDelete(&x.old, p)
		if sub, err = x.tombstone(&x.old, p, oldKey, 0, sink.Header{}); err != nil {
			return err
		}
	}
	_, err = x.message(r, p, newKey, sub, sink.Header{})
	return err
}

// splitUpdate writes an update as the delete x.old and the insert x.new.
func (x *Writer) splitUpdate(r *event.Row, p *plan, oldKey, newKey []byte) error {
	skipsOld, oldErr := p.filter.SkipsRow(&x.old, &x.buffers.filter)
	skipsNew, newErr := p.filter.SkipsRow(&x.new, &x.buffers.filter)
	if err := cmp.Or(oldErr, newErr); err != nil {
		return stopAt(errcode.SinkFilterFailed, r.Event, err, "")
	}
	// I4: the old key's last message and the new key's first, in this order.
	link, err := x.link(x.c.newKeyHeader, &x.new, p, newKey)
	if err != nil {
		return err
	}
	sub := uint16(0)
	if !skipsOld {
		sub, err = x.message(&x.old, p, oldKey, 0, link)
		if err == nil && x.o.Tombstones && len(p.key) > 0 {
			sub, err = x.tombstone(&x.old, p, oldKey, sub, link)
		}
	}
	if err != nil || skipsNew {
		return err
	}
	if link, err = x.link(x.c.oldKeyHeader, &x.old, p, oldKey); err == nil {
		_, err = x.message(&x.new, p, newKey, sub, link)
	}
	return err
}

// keyChanged reports whether an update changes key columns. A column missing
// from the after image (when row images are not FULL) is unchanged.
func (x *Writer) keyChanged(r *event.Row, p *plan) (bool, error) {
	changed := false
	for _, i := range p.identity {
		if r.After[i].IsAbsent() {
			continue
		}
		if r.Before[i].IsAbsent() {
			missing := &generated.MissingError{Column: r.Table.Columns[i].Name, Alternative: "use key: primary_key for the table"}
			missing.Err = fmt.Errorf("the before image lacks key column %q", missing.Column)
			return false, stopAt(errcode.SinkRowImageIncomplete, r.Event, missing,
				"write with binlog_row_image=FULL, in all sessions; for this row, "+missing.Alternative)
		}
		changed = changed || !r.After[i].Equal(r.Before[i])
	}
	return changed, nil
}

// complete returns an update's after image, with missing columns filled from
// the before image.
func (x *Writer) complete(r *event.Row) []event.Value {
	x.merged = append(x.merged[:0], r.After...)
	for i := range x.merged {
		if x.merged[i].IsAbsent() {
			x.merged[i] = r.Before[i]
		}
	}
	return x.merged
}

// messages writes the message of a row change that needs no split, and its tombstone.
func (x *Writer) messages(r *event.Row, p *plan) error {
	key, err := x.key(r, p)
	if err != nil {
		return err
	}
	reason := repairHeader(r.Event)
	sub, err := x.message(r, p, key, 0, reason)
	if err == nil && x.o.Tombstones && r.Op == event.Delete && len(p.key) > 0 {
		_, err = x.tombstone(r, p, key, sub, reason)
	}
	return err
}

// key returns the message key of a row, or nil if there is none. It is valid until the next change.
func (x *Writer) key(r *event.Row, p *plan) ([]byte, error) {
	switch p.rule {
	case TableKey:
		return p.name, nil
	case NoKey:
		return nil, nil
	}
	start := len(x.keys)
	buf, err := x.appendKey(p.codec, append(x.keys, p.to.keyPrefix...), r, p.key, p.columns.Key)
	switch {
	case err == nil:
	case slices.ContainsFunc(p.key, func(k int) bool { _, absent := codec.KeyValue(r, k); return absent != nil }):
		return nil, stopAt(errcode.SinkRowImageIncomplete, r.Event, fmt.Errorf("message key: %w", err), "key columns outside the primary key need binlog_row_image = FULL")
	default:
		return nil, stopAt(errcode.SinkEncodeFailed, r.Event, fmt.Errorf("message key: %w", err), "choose another codec or exclude the table from the sink")
	}
	x.keys = buf
	switch {
	case len(buf) > start:
		return buf[start:len(buf):len(buf)], nil
	case x.o.compatible() && len(p.key) > 0 && !slices.ContainsFunc(p.key, func(i int) bool { return transform.NewestValue(r, i).IsNull() }):
		return []byte{}, nil // an empty string
	}
	return nil, nil
}

// message writes a row's message, or several if the row is large, and returns
// the next sub-index. A link without a name is ignored.
func (x *Writer) message(r *event.Row, p *plan, key []byte, sub uint16, link sink.Header) (next uint16, err error) {
	if r.Op == event.Delete {
		x.noteDelete(r, p)
		if p.omitsDeletes {
			return sub, nil
		}
	}
	var o outgoing // a literal would be built elsewhere and copied
	o.e, o.r, o.p, o.to = r.Event, r, p, &p.to
	o.op, o.key, o.link, o.sub, o.content = operation(r), key, link, sub, rowContent
	if p.shaped || x.counter != nil {
		if err := x.prepare(&o); err != nil {
			return 0, err
		}
	}
	if len(o.r.Query) > 0 && o.to.limit > 0 && !o.mustFit {
		err = x.encodeWithQuery(&o)
	} else {
		err = x.encodeValue(&o)
	}
	if err != nil {
		return 0, err
	}
	// This follows the codec, because allowing partial rows would not end its stop.
	if x.omitted != nil && r.Op != event.Delete {
		return 0, partialRowStop(r.Event, x.omitted)
	}
	return x.send(&o)
}

// encodeValue appends the value of o's row to the slab's Values.
func (x *Writer) encodeValue(o *outgoing) error {
	o.from = len(x.s.Values)
	buf, err := x.appendValue(x.s.Values, o.r, o.p)
	if err != nil {
		return stopAt(errcode.SinkEncodeFailed, o.e, fmt.Errorf("message value: %w", err), "choose another codec or exclude the table from the sink")
	}
	x.s.Values = buf
	o.until = len(buf)
	o.json = x.json
	return nil
}

// tombstone writes a message with a key and no value, and returns the next sub-index.
func (x *Writer) tombstone(r *event.Row, p *plan, key []byte, sub uint16, link sink.Header) (next uint16, err error) {
	o := outgoing{e: r.Event, r: r, p: p, to: &p.to, op: operation(r), key: key, link: link, sub: sub, content: tombstoneContent}
	if p.omitsDeletes { // the tombstone stands for the delete, so its transaction counts it
		err = x.prepare(&o)
	} else if p.shaped {
		err = x.shape(&o)
	}
	if err != nil {
		return 0, err
	}
	if sub > MaxSubIndex {
		return 0, x.tooLarge(&o, len(key), fmt.Sprintf(": a change has at most %d messages", MaxSubIndex+1), "exclude the table")
	}
	m := x.put(&o, o.to, noValue, sub, sink.Header{})
	if x.exceedsLimit(m, o.to) {
		return 0, x.tooLarge(&o, m.Framed(), ": the key alone is too large", "exclude the table")
	}
	x.keep(&o, o.to)
	return sub + 1, nil
}

// storedTombstone removes a key that the sink no longer writes, with its original bytes.
func (x *Writer) storedTombstone(r *event.Row, p *plan, stored event.StoredKey) {
	if p.outbox != nil || stored.Partition >= max(p.to.partitions, 1) {
		return // the settings or the topic have changed since the request
	}
	o := outgoing{e: r.Event, r: r, p: p, to: &p.to, op: opDelete, key: stored.Key, link: repairHeader(r.Event), content: tombstoneContent,
		partition: stored.Partition, partitioned: p.to.partitions > 0}
	x.put(&o, o.to, noValue, 0, sink.Header{})
	x.keep(&o, o.to)
}

// repairHeader returns the header with the reason for a repair, or one without a name.
func repairHeader(e *event.Event) sink.Header {
	if s := e.Snapshot(); s != nil && s.Reason != "" {
		return sink.Header{Name: headername.Repair, Value: []byte(s.Reason)}
	}
	return sink.Header{}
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

var (
	opInsert   = []byte("insert")
	opUpdate   = []byte("update")
	opDelete   = []byte("delete")
	opSnapshot = []byte("snapshot") // an insert of a row that may have been there before
	opTruncate = []byte(TruncateOp)
	opDDL      = []byte("ddl")

	opTransaction = []byte("transaction")
)
