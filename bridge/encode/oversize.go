package encode

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/topicname"
	"github.com/binlogmq/binlogmq/sink"
)

const (
	// MaxSubIndex is the highest sub-index that fits in a Pulsar sequence ID.
	MaxSubIndex = 1<<10 - 1

	partRoom = len(headername.Part) + len("1023/1023") + 16 // which Framed adds for a header
)

// raiseLimitRemedy includes a setting, because an epoch keeps a topic's first limit.
const raiseLimitRemedy = "raise the topic's limit, and set max_message_bytes to it"

var errOversize = errors.New("the message is larger than the limit")

// sizeError is errOversize with its numbers.
type sizeError struct{ size, limit int }

func (e *sizeError) Error() string {
	return fmt.Sprintf("%v: %d bytes, the limit is %d", errOversize, e.size, e.limit)
}

func (e *sizeError) Unwrap() error { return errOversize }

// compileOversize checks the options that are about large messages.
func (o *Options) compileOversize(c *compiled, fault func(string, ...any)) {
	if o.MaxMessageBytes < 0 {
		fault("max message bytes: must not be negative")
	}
	if _, ok := o.Sink.(sink.Broker); !ok && o.Sink != nil && o.Oversize != StopOversize && o.MaxMessageBytes == 0 {
		fault("oversize: %s needs max message bytes: the sink has no limit of its own", o.Oversize)
	}
	switch {
	case o.Oversize != DeadLetterOversize && o.DeadLetterTopic != "":
		fault("dead letter topic: requires oversize: %s", DeadLetterOversize)
	case o.Oversize == DeadLetterOversize && (o.DeadLetterTopic == o.Topic || o.DeadLetterTopic == o.DDLTopic):
		fault("dead letter topic: must differ from topic and ddl_topic")
	case o.Oversize == DeadLetterOversize:
		r, err := newRouter(o.DeadLetterTopic, o.Destination, o.naming(), topicname.OfTable)
		if err != nil {
			fault("dead letter topic: %w", err)
		}
		c.dead = r
	}
}

// limitOf returns a topic's own size limit, or 0 if the policy needs none.
func (p *planner) limitOf(ctx context.Context, topic string) (int, error) {
	if _, ok := p.o.Sink.(sink.Broker); !ok || p.o.Oversize == StopOversize {
		return 0, nil
	}
	limit, err := p.topics.Limit(ctx, topic)
	if err == nil && limit <= 0 {
		return 0, &StopError{Code: errcode.SinkLimitUnknown, general: true,
			Err: fmt.Errorf("cannot read the message size limit of topic %s, which oversize: %s needs", topic, p.o.Oversize),
			Fix: "allow the sink to describe the topic (Kafka: DESCRIBE_CONFIGS on it), or set max_message_bytes"}
	}
	return limit, err
}

// deadLetters returns the target for a table's oversized messages.
func (p *planner) deadLetters(ctx context.Context, pl *plan) (*target, error) {
	t := pl.table
	topic, err := p.c.dead.topic(t.Schema, t.Name)
	if err == nil && (topic == pl.to.topic || topic == p.c.ddlTopic) {
		err = fmt.Errorf("topic %s would hold the table's messages and its dead letters", topic)
	}
	if err != nil {
		return nil, &StopError{Code: errcode.SinkTopicInvalid, Table: string(pl.name), Err: fmt.Errorf("dead letters: %w", err), Fix: "change the sink's dead_letter_topic, or exclude the table from the sink"}
	}
	p.keepAll(topic)
	// Use the topic's own limit instead of Options.MaxMessageBytes, because a
	// dead-letter topic may accept larger messages.
	to, err := p.resolve(ctx, topic, 0)
	to.home = partition(pl.name, to.partitions)
	return &to, err
}

// send appends the message for o, applying Options.Oversize, and returns the
// next sub-index. I5: The message count depends only on the row, the schema and
// the fingerprint, which includes the limit.
func (x *Writer) send(o *outgoing) (next uint16, err error) {
	m := x.put(o, o.to, o.value(), o.sub, sink.Header{})
	r := m.Info()
	r.JSON = o.json
	r.UTF8 = o.json && o.e.Snapshot() == nil // a snapshot has JSON values as the server printed them
	if o.to.limit <= 0 || !x.exceedsLimit(m, o.to) {
		x.keep(o, o.to)
		return o.sub + 1, nil
	}
	size, value := m.Framed(), m.Value()
	x.take()
	if o.mustFit {
		return 0, stopAt(errcode.SinkMessageTooLarge, o.e, errSizeDecides, "")
	}
	isTruncate := o.p != nil && o.r == nil // such a message cannot shrink
	if x.o.Oversize == StopOversize || isTruncate {
		return 0, x.tooLarge(o, size, "", "raise max_message_bytes if the topic allows it, or set oversize: stub, split or dead_letter, or exclude the table")
	}
	x.o.Logger.Warn("a message is larger than its topic's limit", "oversize", x.o.Oversize, "table", o.table(),
		"size", size, "limit", o.to.limit, "topic", o.to.topic, "position", Position(o.e))
	if x.o.Oversize == SplitOversize {
		x.counters.splits.Add(1)
		return x.split(o, o.to, o.sub)
	}
	sum := codec.AppendSum(make([]byte, 0, codec.SumLen), value)
	if err := x.stub(o, size, sum); err != nil {
		return 0, err
	}
	next = o.sub + 1
	if o.p == nil || o.p.dead == nil {
		x.counters.stubs.Add(1)
		return next, nil // DDL needs no dead letter: the stub omits only its text
	}
	x.counters.deadLetters.Add(1)
	if x.optional() {
		x.encoding.omissions.Report(driftOf(o.p.table, event.DriftOversized, describeSize(size, o.to.limit)+", and became a dead letter"))
	}
	return x.split(o, o.p.dead, next)
}

// split appends o's value to a topic in pieces. A value that fits becomes one
// message without the part header.
func (x *Writer) split(o *outgoing, to *target, sub uint16) (next uint16, err error) {
	whole := o.until - o.from
	room := to.limit - x.measure(o, to, noValue, sub, sink.Header{})
	if to.limit <= 0 || whole <= room {
		x.put(o, to, span{o.from, o.until}, sub, sink.Header{})
		x.keep(o, to)
		return sub + 1, nil
	}
	room -= partRoom
	// Reserve room for the sub header, which the first message may lack.
	room -= len(headername.Sub) + len("1023") + 16
	n := 0
	if room > 0 {
		n = (whole + room - 1) / room
	}
	if room <= 0 || int(sub)+n-1 > MaxSubIndex {
		return 0, x.tooLarge(o, whole, fmt.Sprintf(": key and headers leave %d bytes of a message of topic %s, and a change has at most %d messages", max(room, 0), to.topic, MaxSubIndex+1),
			raiseLimitRemedy)
	}
	for i := range n {
		at := o.from + i*room
		end := min(at+room, o.until)
		text := fmt.Appendf(nil, "%d/%d", i+1, n)
		x.put(o, to, span{at, end}, sub+uint16(i), sink.Header{Name: headername.Part, Value: text})
		x.keep(o, to)
	}
	return sub + uint16(n), nil
}

// stub appends the message for o without its largest columns. sum describes the
// replaced value.
func (x *Writer) stub(o *outgoing, size int, sum []byte) error {
	bare := x.measure(o, o.to, noValue, o.sub, sink.Header{Name: headername.Stub, Value: sum})
	room := o.to.limit - bare - len(o.to.valuePrefix)
	start := len(x.s.Values)
	buf := append(x.s.Values, o.to.valuePrefix...)
	err := codec.ErrNoStub
	if room > 0 {
		switch {
		case o.r == nil:
			buf, err = x.o.Codec.AppendDDLStub(buf, o.e, room)
		case o.p.outbox != nil: // an event has no columns to keep
			buf, err = codec.Fits(append(x.s.Values, codec.Digest(x.s.Values[o.from:o.until])...), start, room)
		default:
			_, key := o.p.valueTable()
			buf, err = o.p.codec.AppendStub(buf, o.r, key, room)
		}
	}
	if err != nil {
		cause := errcode.Describe(err)
		return x.tooLarge(o, size, ", and its stub cannot be made: "+cause.Summary(), cmp.Or(cause.Fix, raiseLimitRemedy))
	}
	x.put(o, o.to, x.adoptValue(buf), o.sub, sink.Header{Name: headername.Stub, Value: sum})
	x.keep(o, o.to)
	return nil
}

// tooLarge returns the error that stops the sink instead of dropping data (I3).
func (x *Writer) tooLarge(o *outgoing, size int, more, remedy string) error {
	return stopAt(errcode.SinkMessageTooLarge, o.e, fmt.Errorf("topic %s: %w%s", o.to.topic, &sizeError{size, o.to.limit}, more), remedy)
}
