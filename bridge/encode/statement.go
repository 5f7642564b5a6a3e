package encode

import (
	"context"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
	"github.com/binlogmq/binlogmq/sink"
)

// planStatement reports whether to publish a DDL event, and resolves its topic.
func (s *Encoding) planStatement(ctx context.Context, e *event.Event) (publish bool, err error) {
	p := s.planner
	topic := p.c.ddlTopic
	switch {
	case topic == "":
		return false, nil
	case len(e.Raw) == 0:
		// The connector takes the text out of statements that carry secrets.
		s.encoder.counters.hidden.Add(1)
		return false, nil
	case p.o.DDL == CapturedDDL && !p.c.concerns(e.Stmt):
		return false, nil
	}
	p.keepAll(topic)
	to, err := p.resolve(ctx, topic, p.o.MaxMessageBytes)
	if err == nil {
		to.framing, err = p.frameDDL(ctx, topic)
	}
	if err == nil {
		s.ddlTo.Store(&to)
	}
	return true, err
}

// truncates reports whether table topics carry truncate messages.
func truncates(c codec.Codec) bool {
	t, ok := c.(codec.Truncater)
	return ok && t.Truncates()
}

// emptied returns the table's plan if the event is a truncate to publish on the
// table's topic, and nil otherwise.
func (p *planner) emptied(ctx context.Context, e *event.Event) (*plan, error) {
	if !truncates(p.o.Codec) {
		return nil, nil
	}
	first := e.Stmt.First()
	if first.Action != event.ActionTruncate || first.Object != event.ObjectTable || !p.c.takes(first.Target().WithCaseless(e.Stmt.Caseless)) {
		return nil, nil
	}
	t := event.TableOf(first.Target().WithCaseless(e.Stmt.Caseless))
	if p.c.rules.IsOutbox(t) || p.isWorkTable(t) {
		return nil, nil
	}
	// The message has no key, so it is partitioned like keyless rows.
	o := *p
	o.c = &compiled{topics: p.c.topics, rules: p.c.rules, routed: p.c.routed}
	return o.make(ctx, t)
}

// statement writes the messages of a DDL event.
func (x *Writer) statement(part *Part) error {
	e, p := part.Event, part.plan
	if err := x.barred(e, e.Ordinal); err != nil {
		return err
	}
	n, sub := x.s.Len(), uint16(0)
	var err error
	if part.ddl {
		sub, err = x.ddl(e)
	}
	if err == nil && p != nil {
		start := len(x.s.Values)
		x.s.Values = x.o.Codec.(codec.Truncater).AppendTruncate(x.s.Values, e, string(p.schema), string(p.tableName))
		o := outgoing{e: e, p: p, to: &p.to, op: opTruncate, from: start, until: len(x.s.Values), sub: sub}
		if !slices.Contains(x.c.headers, headerOp) {
			o.link = sink.Header{Name: headername.Op, Value: opTruncate} // reconciliation relies on this header
		}
		_, err = x.send(&o)
	}
	if err != nil {
		x.s.Truncate(n) // never send part of a change
	}
	return err
}

// ddl writes the message of a statement, which may be several if it is large, and returns the next sub-index.
func (x *Writer) ddl(e *event.Event) (next uint16, err error) {
	o := outgoing{e: e, to: x.encoding.ddlTo.Load(), op: opDDL}
	if k, ok := x.o.Codec.(codec.DDLKeyer); ok {
		o.key = x.adopt(k.AppendDDLKey(append(x.s.Values, o.to.keyPrefix...), e))
	}
	o.from = len(x.s.Values)
	buf, err := x.o.Codec.AppendDDL(append(x.s.Values, o.to.valuePrefix...), e)
	if err != nil {
		return 0, stopAt(errcode.SinkEncodeFailed, e, fmt.Errorf("message value of a DDL statement: %w", err), "choose another codec or remove ddl_topic")
	}
	x.s.Values, o.until = buf, len(buf)
	if d, ok := x.o.Codec.(codec.Definer); ok && o.to.limit > 0 && e.Stmt != nil && len(e.Stmt.Defined) > 0 && x.framed(&o) > o.to.limit {
		// I5: The message count must not depend on which tables were known.
		o.from = len(x.s.Values)
		x.s.Values = d.AppendBareDDL(append(x.s.Values, o.to.valuePrefix...), e)
		o.until = len(x.s.Values)
	}
	return x.send(&o)
}

// framed returns the total size of the message for o.
func (x *Writer) framed(o *outgoing) int {
	return x.measure(o, o.to, span{o.from, o.until}, o.sub, sink.Header{})
}
