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
	from   int         // the value is buf[from:to]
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

// value returns nil for a tombstone.
func (o *outgoing) value(buf []byte) []byte {
	if o.until > o.from || o.empty {
		return buf[o.from:o.until:o.until]
	}
	return nil
}

func (o *outgoing) table() string {
	if o.p == nil {
		return ""
	}
	return string(o.p.name)
}

// put appends a message with one extra header. Its value is nil or a slice of
// the buffer.
func (x *Writer) put(o *outgoing, to *target, value []byte, sub uint16, extra sink.Header) *sink.Message {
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
	start := len(s.hdrs)
	x.headers(o, seq, row, sub)
	if len(o.fields) > 0 {
		s.hdrs = append(s.hdrs, o.fields...)
	}
	if o.link.Name != "" {
		s.hdrs = append(s.hdrs, o.link)
	}
	if len(x.c.codecHeaders) > 0 {
		x.addCodecHeaders(o)
	}
	if extra.Name != "" {
		s.hdrs = append(s.hdrs, extra)
	}
	// Fill the message in place; appending a literal would copy it.
	s.Messages = slices.Grow(s.Messages, 1)[:len(s.Messages)+1]
	m := &s.Messages[len(s.Messages)-1]
	*m = sink.Message{}
	m.Topic, m.Partition, m.SubIndex, m.Sequence, m.Time = to.topic, part, sub, seq, o.e.Txn.Time/1000
	m.Key, m.Value, m.Headers, m.Owner = o.key, value, s.hdrs[start:len(s.hdrs):len(s.hdrs)], s.Owner
	m.More = o.r != nil && x.o.Transactional // until its transaction's end is met
	m.Schema, m.NullHeaders = to.brokerSchema, len(x.c.codecHeaders)+len(o.fields) > 0
	m.Snapshot = x.snapshot != nil && x.snapshot.loads
	s.Payload += int64(m.Size())
	return m
}

// take removes the message put last.
func (x *Writer) take() {
	s := x.s
	m := &s.Messages[len(s.Messages)-1]
	s.Payload -= int64(m.Size())
	s.hdrs = s.hdrs[:len(s.hdrs)-len(m.Headers)]
	*m = sink.Message{}
	s.Messages = s.Messages[:len(s.Messages)-1]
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
func (x *Writer) last() *sink.Message { return &x.s.Messages[len(x.s.Messages)-1] }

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

// adopt makes buf the slab's buffer, and returns what was appended to it.
func (x *Writer) adopt(buf []byte) []byte {
	start := len(x.s.buf)
	x.s.buf = buf
	return slices.Clip(buf[start:])
}
