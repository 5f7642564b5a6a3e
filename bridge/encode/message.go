package encode

import (
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/sink"
)

// outgoing holds an encoded value, which may be too large for its topic, and
// the other parts of its message.
type outgoing struct {
	e      *event.Event
	r      *event.Row // nil for DDL
	p      *plan      // nil for DDL
	to     *target
	op     []byte
	key    []byte
	link   sink.Header // the other half's key for a split update, or op for a truncate; unused if unnamed
	from   int         // the value is Values[from:until] of the slab
	until  int
	sub    uint16
	fields []sink.Header // further headers
	empty  bool          // the value is empty, not a tombstone
	json   bool          // the value is known to be valid JSON

	content content

	// Set by Writer.shape.
	partition   int32 // in to, if partitioned
	partitioned bool
	mustFit     bool // a replay has changed the content
	rejectedBy  []*newerSettings
}

func (o *outgoing) position() (seq, row int64) {
	if o.r == nil {
		return o.e.Ordinal, -1
	}
	return o.r.Ordinal, o.r.Index
}

// span is a value, as a range of the slab's Values.
type span struct{ from, until int }

// noValue is the value of a tombstone.
var noValue = span{from: -1}

func (o *outgoing) value() span {
	if o.until > o.from || o.empty {
		return span{o.from, o.until}
	}
	return noValue
}

// nullHeaders reports whether a header without a value is null instead of empty.
func (x *Writer) nullHeaders(o *outgoing) bool { return len(x.c.codecHeaders)+len(o.fields) > 0 }

func (o *outgoing) table() string {
	if o.p == nil {
		return ""
	}
	return string(o.p.name)
}

// put appends a message with one extra header. It copies the key and the headers.
func (x *Writer) put(o *outgoing, to *target, value span, sub uint16, extra sink.Header) sink.Ref {
	part := to.home
	switch {
	case o.p == nil && to.partitions <= 0:
		part = -1
	case o.p == nil:
		part = 0
	case o.partitioned && to == o.to:
		part = o.partition
	case len(o.p.key) > 0:
		// I4, I5: As in standard producers, the partition depends only on the key
		// bytes and the (pinned) partition count.
		part = partition(x.partitionKey(o.to, o.key), to.partitions)
	}
	ordinal, row := o.position()
	seq := ordinal + x.encoding.offset
	s := x.s
	r := s.Add(to.topic, to.brokerSchema, o.key)
	r.Partition = part
	r.SubIndex = sub
	r.Sequence = seq
	r.Time = o.e.Txn.Time / 1000
	r.More = o.r != nil && x.o.Transactional // until its transaction's end is met
	r.Snapshot = x.snapshot != nil && x.snapshot.loads
	if value != noValue {
		s.SetValue(value.from, value.until)
	}
	x.headers(o, seq, row, sub)
	nullable := x.nullHeaders(o)
	s.AddHeaders(nullable, o.fields...)
	if o.link.Name != "" {
		s.AddHeaders(nullable, o.link)
	}
	if len(x.c.codecHeaders) > 0 {
		x.addCodecHeaders(o)
	}
	if extra.Name != "" {
		s.AddHeaders(nullable, extra)
	}
	return x.last()
}

// take removes the message put last.
func (x *Writer) take() { x.s.Truncate(x.s.Len() - 1) }

// measure returns [sink.Message.Framed] of the message that put would append.
func (x *Writer) measure(o *outgoing, to *target, value span, sub uint16, extra sink.Header) int {
	size := x.put(o, to, value, sub, extra).Framed()
	x.take()
	return size
}

// keep removes the last message again if it is omitted, the topic holds it, or a replay withholds it.
func (x *Writer) keep(o *outgoing, to *target) {
	if x.snapshot != nil && o.r != nil && x.omits(o, x.last()) {
		x.take()
	} else if to.published != nil && to.published.Skip(x.last(), o.e.Txn, o.rowNumber()) {
		x.take()
	} else if x.encoding.planner.withholding != nil && x.encoding.counts.withholds(x.last(), o.rejectedBy) {
		x.take()
	}
}

// last returns the message put last.
func (x *Writer) last() sink.Ref { return x.s.At(x.s.Len() - 1) }

// rowNumber returns the row argument of [Published.Skip].
func (o *outgoing) rowNumber() int64 {
	switch {
	case o.r != nil:
		return o.r.Index + 1
	case o.p != nil:
		return TruncateRow
	}
	return StatementRow
}

// adopt makes buf the slab's Values, and returns what was appended to them.
func (x *Writer) adopt(buf []byte) []byte {
	return slices.Clip(buf[x.adoptValue(buf).from:])
}

// adoptValue is adopt for a message's value.
func (x *Writer) adoptValue(buf []byte) span {
	value := span{len(x.s.Values), len(buf)}
	x.s.Values = buf
	return value
}
