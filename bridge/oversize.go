package bridge

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/syntax/topicname"
	"github.com/binlogmq/binlogmq/sink"
)

// Oversize selects how to handle a message that exceeds its topic's limit.
type Oversize uint8

// Oversize policies. The last three use Options.MaxMessageBytes if set, or else
// the topic's limit at its first use in the epoch. A replay therefore makes the
// same decisions even if the broker's limit has changed (I5).
const (
	StopOversize       Oversize = iota // stop before the message; without MaxMessageBytes the broker decides, so compression may make it fit
	StubOversize                       // the largest columns are replaced by their lengths and digests
	SplitOversize                      // the value is split across several messages
	DeadLetterOversize                 // send a stub, and the full message to DeadLetterTopic, split if necessary
)

var oversizeNames = []string{"stop", "stub", "split", "dead_letter"}

// String returns the choice as it is written in a configuration.
func (o Oversize) String() string { return name(oversizeNames, int(o)) }

// ParseOversize is the inverse of String; "" is StopOversize.
func ParseOversize(s string) (Oversize, error) {
	i, err := parseName("oversize", oversizeNames, s)
	return Oversize(i), err
}

// Headers of oversized messages. They are sent regardless of Options.Headers.
const (
	partHeader = "part" // "i/n", from 1: the value is the i-th of n pieces
	stubHeader = "stub" // {"bytes":N,"sha256":"HEX"} of the value that the stub replaces
)

const (
	// maxSub is the highest sub-index that fits in a Pulsar sequence ID.
	maxSub = 1<<10 - 1

	partRoom = len(partHeader) + len("1023/1023") + 16 // which Framed adds for a header
	stubRoom = len(stubHeader) + codec.SumLen + 16
)

var errOversize = errors.New("the message is larger than the limit")

// completeOversize checks the options that are about large messages.
func (o *Options) completeOversize(c *compiled, fault func(string, ...any)) {
	if o.Oversize > DeadLetterOversize {
		fault("oversize: unknown choice %d", o.Oversize)
	}
	if o.MaxMessageBytes < 0 {
		fault("max message bytes: must not be negative")
	}
	if _, ok := o.Sink.(sink.Limiter); !ok && o.Sink != nil && o.Oversize != StopOversize && o.MaxMessageBytes == 0 {
		fault("oversize: %s needs max message bytes: the sink has no limit of its own", o.Oversize)
	}
	if _, ok := o.Codec.(codec.Stubber); !ok && o.Codec != nil && (o.Oversize == StubOversize || o.Oversize == DeadLetterOversize) {
		fault("oversize: the codec writes no stubs; use stop or split")
	}
	switch {
	case o.Oversize != DeadLetterOversize && o.DeadLetterTopic != "":
		fault("dead letter topic: requires oversize: %s", DeadLetterOversize)
	case o.Oversize == DeadLetterOversize && (o.DeadLetterTopic == o.Topic || o.DeadLetterTopic == o.DDLTopic):
		fault("dead letter topic: must differ from topic and ddl_topic")
	case o.Oversize == DeadLetterOversize:
		r, err := newRouter(o.DeadLetterTopic, o.Destination, o.Names, topicname.OfTable)
		if err != nil {
			fault("dead letter topic: %w", err)
		}
		c.dead = r
	}
}

// pinLimit returns the topic's size limit from the state. On first use it
// fetches and records the current limit.
func (b *Bridge) pinLimit(ctx context.Context, l sink.Limiter, topic string) (int, error) {
	now, err := l.MessageLimit(ctx, topic)
	if err != nil {
		return 0, err
	}
	b.mu.Lock()
	was, ok := b.saved.Limits[topic]
	if !ok && now > 0 {
		if b.saved.Limits == nil {
			b.saved.Limits = map[string]int{}
		}
		b.saved.Limits[topic] = now
		b.version++
	}
	b.mu.Unlock()
	switch {
	case ok:
		if now > 0 && now != was {
			b.o.Logger.Warn("topic size limit changed; oversize still uses the saved limit",
				"topic", topic, "limit", was, "limit_now", now)
		}
		return was, nil
	case now <= 0:
		return 0, &StopError{Code: string(errcode.SinkLimitUnknown), Err: fmt.Errorf("cannot read the message size limit of topic %s, which oversize: %s needs", topic, b.o.Oversize),
			Remedy: "allow the sink to describe the topic (Kafka: DESCRIBE_CONFIGS on it), or set max_message_bytes"}
	}
	return now, nil
}

// deadLetters returns the target for a table's oversized messages.
func (p *planner) deadLetters(ctx context.Context, pl *plan) (*target, error) {
	t := pl.table
	topic, err := p.c.dead.topic(t.Schema, t.Name)
	if err == nil && (topic == pl.to.topic || topic == p.c.ddlTopic) {
		err = fmt.Errorf("topic %s would hold the table's messages and its dead letters", topic)
	}
	if err != nil {
		return nil, &StopError{Code: string(errcode.SinkTopicInvalid), Table: string(pl.name), Err: fmt.Errorf("dead letters: %w", err), Remedy: "change the sink's dead_letter_topic, or exclude the table from the sink"}
	}
	p.keepAll(topic)
	// Use the topic's own limit instead of Options.MaxMessageBytes, because a
	// dead-letter topic may accept larger messages.
	to, err := p.resolve(ctx, topic, 0)
	to.home = partition(pl.name, to.partitions)
	return &to, err
}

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

	// Set by encoder.shape.
	partition   int32 // in to, if partitioned
	partitioned bool
	mustFit     bool // a replay has changed the content
	rejectedBy  []*selection
}

func (o *outgoing) place() (seq, row int64) {
	if o.r == nil {
		return o.e.Ordinal, -1
	}
	return o.r.Ordinal, o.r.Index
}

// put appends a message with one extra header. Its value is nil or a slice of
// the buffer.
func (x *encoder) put(o *outgoing, to *target, value []byte, sub uint16, extra sink.Header) *sink.Message {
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
	ordinal, row := o.place()
	seq := ordinal + x.session.offset
	s := x.s
	start := len(s.hdrs)
	x.headers(o.e, o.p, o.op, seq, row, sub)
	s.hdrs = append(s.hdrs, o.fields...)
	if o.link.Name != "" {
		s.hdrs = append(s.hdrs, o.link)
	}
	if len(x.b.c.codecHeaders) > 0 {
		x.addCodecHeaders(o)
	}
	if extra.Name != "" {
		s.hdrs = append(s.hdrs, extra)
	}
	// Fill the message in place; appending a literal would copy it.
	s.msgs = slices.Grow(s.msgs, 1)[:len(s.msgs)+1]
	m := &s.msgs[len(s.msgs)-1]
	*m = sink.Message{}
	m.Topic, m.Partition, m.SubIndex, m.Sequence, m.Time = to.topic, part, sub, seq, o.e.Txn.Time/1000
	m.Key, m.Value, m.Headers, m.Owner = o.key, value, s.hdrs[start:len(s.hdrs):len(s.hdrs)], s
	m.More = o.r != nil && x.b.transactional != nil // until its transaction's end is met
	m.Schema, m.NullHeaders = to.brokerSchema, len(x.b.c.codecHeaders)+len(o.fields) > 0
	s.payload += int64(m.Size())
	return m
}

// keep removes the last message again if the topic holds it, or a replay withholds it.
func (x *encoder) keep(o *outgoing, to *target, sub uint16) {
	if !to.present.empty() && x.reconciled(o, to, sub) {
		x.take()
		x.b.stats.present.Add(1)
	} else if w := x.session.withholding; w != nil && w.withholds(&x.s.msgs[len(x.s.msgs)-1], o.rejectedBy) {
		x.take()
	}
}

// reconciled reports whether reconciliation skips the last message.
func (x *encoder) reconciled(o *outgoing, to *target, sub uint16) bool {
	row := int64(0)
	switch {
	case o.r != nil:
		row = o.r.Index + 1
	case o.p != nil:
		row, sub = emptiedRow, 0
	}
	published := to.present.has(idOf(o.e.Txn), row, sub)
	return !x.b.mustSend(&x.s.msgs[len(x.s.msgs)-1], published, row == emptiedRow)
}

// take removes the message put last.
func (x *encoder) take() {
	s := x.s
	m := &s.msgs[len(s.msgs)-1]
	s.payload -= int64(m.Size())
	s.hdrs = s.hdrs[:len(s.hdrs)-len(m.Headers)]
	*m = sink.Message{}
	s.msgs = s.msgs[:len(s.msgs)-1]
}

// send appends the message for o, applying Options.Oversize, and returns the
// next sub-index. I5: The message count depends only on the row, the schema and
// the fingerprint, which includes the limit.
func (x *encoder) send(o *outgoing) (next uint16, err error) {
	var value []byte // nil: tombstone
	if o.until > o.from || o.empty {
		value = x.s.buf[o.from:o.until:o.until]
	}
	m := x.put(o, o.to, value, o.sub, sink.Header{})
	m.JSON = o.json
	if o.to.limit <= 0 || m.Framed() <= o.to.limit {
		x.keep(o, o.to, o.sub)
		return o.sub + 1, nil
	}
	size := m.Framed()
	x.take()
	if o.mustFit {
		return 0, stopAt(errcode.SinkMessageTooLarge, o.e, errSizeDecides, "")
	}
	if x.b.o.Oversize == StopOversize || o.p != nil && o.r == nil { // a truncate message cannot shrink
		return 0, x.tooLarge(o, size, "", "raise max_message_bytes if the topic allows it, or set oversize: stub, split or dead_letter, or exclude the table")
	}
	x.b.o.Logger.Warn("a message is larger than its topic's limit", "oversize", x.b.o.Oversize.String(), "table", o.table(),
		"size", size, "limit", o.to.limit, "topic", o.to.topic, "position", where(o.e))
	if x.b.o.Oversize == SplitOversize {
		x.b.stats.splits.Add(1)
		return x.split(o, o.to, o.sub)
	}
	sum := codec.AppendSum(make([]byte, 0, codec.SumLen), value)
	if err := x.stub(o, size, sum); err != nil {
		return 0, err
	}
	next = o.sub + 1
	if o.p == nil || o.p.dead == nil {
		x.b.stats.stubs.Add(1)
		return next, nil // DDL needs no dead letter: the stub omits only its text
	}
	x.b.stats.deadLetters.Add(1)
	return x.split(o, o.p.dead, next)
}

// split appends o's value to a topic in pieces. A value that fits becomes one
// message without the part header.
func (x *encoder) split(o *outgoing, to *target, sub uint16) (next uint16, err error) {
	whole := o.until - o.from
	bare := x.put(o, to, nil, sub, sink.Header{})
	room := to.limit - bare.Framed()
	x.take()
	if to.limit <= 0 || whole <= room {
		x.put(o, to, x.s.buf[o.from:o.until:o.until], sub, sink.Header{})
		x.keep(o, to, sub)
		return sub + 1, nil
	}
	room -= partRoom
	// Reserve room for the sub header, which the first message may lack.
	room -= len(subHeader) + len("1023") + 16
	n := 0
	if room > 0 {
		n = (whole + room - 1) / room
	}
	if room <= 0 || int(sub)+n-1 > maxSub {
		return 0, x.tooLarge(o, whole, fmt.Sprintf(": key and headers leave %d bytes of a message of topic %s, and a change has at most %d messages", max(room, 0), to.topic, maxSub+1),
			"raise the topic's limit and run `binlogmq sink reset`, or exclude the table")
	}
	// Room for the texts of all headers, so that the value is moved once at most.
	x.s.buf = slices.Grow(x.s.buf, n*(partRoom+32)+1024)
	for i := range n {
		at := o.from + i*room
		end := min(at+room, o.until)
		start := len(x.s.buf)
		x.s.buf = strconv.AppendInt(x.s.buf, int64(i+1), 10)
		x.s.buf = strconv.AppendInt(append(x.s.buf, '/'), int64(n), 10)
		text := x.s.buf[start:len(x.s.buf):len(x.s.buf)]
		x.put(o, to, x.s.buf[at:end:end], sub+uint16(i), sink.Header{Name: partHeader, Value: text})
		x.keep(o, to, sub+uint16(i))
	}
	return sub + uint16(n), nil
}

// stub appends the message for o without its largest columns. sum describes the
// replaced value.
func (x *encoder) stub(o *outgoing, size int, sum []byte) error {
	bare := x.put(o, o.to, nil, o.sub, sink.Header{Name: stubHeader, Value: sum})
	room := o.to.limit - bare.Framed() - len(o.to.valuePrefix)
	x.take()
	stubber := x.b.o.Codec.(codec.Stubber) // checked by completeOversize
	start := len(x.s.buf)
	buf := append(x.s.buf, o.to.valuePrefix...)
	err := codec.ErrNoStub
	if room > 0 {
		switch {
		case o.r == nil:
			buf, err = stubber.AppendDDLStub(buf, o.e, room)
		case o.p.outbox != nil: // an event has no columns to keep
			buf, err = codec.Fits(append(x.s.buf, codec.Digest(x.s.buf[o.from:o.until])...), start, room)
		default:
			_, key := o.p.valueTable()
			buf, err = stubber.AppendStub(buf, o.r, key, room)
		}
	}
	if err != nil {
		return x.tooLarge(o, size, ", and its stub cannot be made: "+err.Error(), "raise the topic's limit and run `binlogmq sink reset`, or set max_message_bytes, or exclude the table")
	}
	x.s.buf = buf
	x.put(o, o.to, buf[start:len(buf):len(buf)], o.sub, sink.Header{Name: stubHeader, Value: sum})
	x.keep(o, o.to, o.sub)
	return nil
}

func (o *outgoing) table() string {
	if o.p == nil {
		return ""
	}
	return string(o.p.name)
}

// tooLarge returns the error that stops the sink instead of dropping data (I3).
func (x *encoder) tooLarge(o *outgoing, size int, more, remedy string) error {
	return stopAt(errcode.SinkMessageTooLarge, o.e, fmt.Errorf("topic %s: %w: %d bytes, the limit is %d%s", o.to.topic, errOversize, size, o.to.limit, more), remedy)
}

// refused is a change whose message the broker rejected. The next session
// publishes everything before it and stops, so it is never skipped (I3).
type refused struct {
	ordinal int64
	err     error
}

// refuse records err if it is a permanent rejection of a message. offset is the
// session's sequence offset.
func (b *Bridge) refuse(err error, offset int64) {
	var large *sink.TooLargeError
	if !errors.As(err, &large) {
		return
	}
	r := &refused{large.Sequence - offset, err}
	if was := b.refused.Load(); was == nil || r.ordinal < was.ordinal {
		b.refused.Store(r)
	}
}

// barred returns the error to stop with before the change with this ordinal, or nil.
func (x *encoder) barred(e *event.Event, ordinal int64) error {
	r := x.b.refused.Load()
	if r == nil || r.ordinal != ordinal {
		return nil
	}
	return stopAt(errcode.SinkMessageTooLarge, e, r.err, "set oversize: stub (and max_message_bytes if the limit was lowered), or exclude the table; "+
		"to switch to or from split or dead_letter, also "+reconcileRemedy)
}
