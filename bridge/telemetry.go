package bridge

import (
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/server"
)

// observedBatch is what telemetry keeps of a batch until its acknowledgement.
type observedBatch struct {
	events []*event.Event
	rows   int64 // in events, without the skipped ones
	trace  *batchTrace
}

// droppedRows counts the rows of an event that have no message.
type droppedRows struct {
	event *event.Event
	rows  uint32
}

// observe starts the telemetry of a batch that was requested at the given time.
func (s *session) observe(batch *server.Batch, rows int64, requested time.Time) *batchTrace {
	t := startTrace(&s.b.o, batch, rows, s.offset, requested)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.observed = append(s.observed, observedBatch{batch.Events, rows, t})
	return t
}

// observeDropped notes the rows of an encoded task that have no message.
func (s *session) observeDropped(c *task) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range c.parts {
		if p := &c.parts[i]; p.Dropped > 0 {
			s.dropped = append(s.dropped, droppedRows{p.Event, p.Dropped})
		}
	}
}

// countPublished reports confirmed events and the number of their published rows.
func (s *session) countPublished(events []*event.Event, rows int64) {
	s.b.stats.publishedRows.Add(rows)
	if s.b.o.Confirmed != nil && len(events) > 0 {
		s.b.o.Confirmed(events)
	}
}

// withoutDropped returns the events of the oldest batch as Options.Confirmed
// reports them, and their published rows. Those from ordinal end on do not count.
func (s *session) withoutDropped(events []*event.Event, end int64) (published []*event.Event, total int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	published = make([]*event.Event, 0, len(events))
	used := 0
	for _, e := range events {
		if e.Kind == event.Rows && e.Skip < e.Rows {
			rows := max(min(int64(e.Rows), end-e.Ordinal)-int64(e.Skip), 0)
			if used < len(s.dropped) && s.dropped[used].event == e {
				rows -= int64(s.dropped[used].rows)
				used++
			}
			if total += rows; rows == 0 {
				continue
			}
			if skip := e.Rows - uint32(rows); skip != e.Skip {
				e = new(*e) // other subscriptions share the event
				e.Skip = skip
			}
		}
		published = append(published, e)
	}
	s.dropped = slices.Delete(s.dropped, 0, used)
	return published, total
}

// observeStop reports the confirmed rows of the batch in which the session
// stopped, at the given ordinal. The session must have ended.
func (s *session) observeStop(ordinal int64) {
	if len(s.observed) == 0 {
		return
	}
	events := s.observed[0].events
	if after := slices.IndexFunc(events, func(e *event.Event) bool { return e.Ordinal >= ordinal }); after >= 0 {
		events = events[:after]
	}
	s.countPublished(s.withoutDropped(events, ordinal))
}

// observeReceipt reports that the broker has confirmed the oldest batch.
func (s *session) observeReceipt() *batchTrace {
	s.mu.Lock()
	oldest := s.observed[0]
	s.observed[0].events, s.observed[0].rows = nil, 0 // a failed acknowledgement is repeated, but counts once
	dropsRows := len(s.dropped) > 0
	s.mu.Unlock()
	if dropsRows {
		s.countPublished(s.withoutDropped(oldest.events, math.MaxInt64))
	} else {
		s.countPublished(oldest.events, oldest.rows)
	}
	if oldest.trace != nil {
		if sent := oldest.trace.sent.Load(); sent != nil {
			oldest.trace.step("broker receipt", *sent)
		}
	}
	return oldest.trace
}

// observeAck ends the telemetry of the oldest batch.
func (s *session) observeAck(started time.Time) {
	s.mu.Lock()
	oldest := s.observed[0]
	s.observed = slices.Delete(s.observed, 0, 1)
	s.mu.Unlock()
	if t := oldest.trace; t != nil {
		t.step("ack", started)
		t.root.End()
	}
}

// observeRollback ends the traces of the batches that a session leaves
// unacknowledged. Spans get only the error code, since texts can quote data.
func (s *session) observeRollback(cause error) {
	s.mu.Lock()
	open := s.observed
	s.mu.Unlock()
	for _, batch := range open {
		if t := batch.trace; t != nil {
			t.root.SetStatus(codes.Error, errcode.Of(cause).Prefix("batch rolled back"))
			t.root.End()
		}
	}
}

// batchTrace follows a sampled batch through the callback chain. It is nil for
// other batches, and its methods then do nothing.
type batchTrace struct {
	tracer trace.Tracer
	root   trace.Span
	sent   atomic.Pointer[time.Time] // when the sink last accepted messages
}

func startTrace(o *Options, batch *server.Batch, rows, offset int64, requested time.Time) *batchTrace {
	if o.Tracer == nil {
		return nil
	}
	// Leave out the time spent waiting for an idle source.
	first := batch.Events[0]
	if first.Txn != nil {
		requested = time.UnixMicro(min(max(requested.UnixMicro(), first.Txn.Time), time.Now().UnixMicro()))
	}
	_, root := o.Tracer.Start(context.Background(), "batch", trace.WithTimestamp(requested), trace.WithSpanKind(trace.SpanKindProducer))
	if !root.IsRecording() {
		return nil
	}
	root.SetAttributes(
		attribute.String("binlogmq.destination", o.Destination), attribute.String("binlogmq.sink", o.Name),
		attribute.String("binlogmq.position", encode.Position(first)),
		attribute.Int64("binlogmq.batch.id", batch.ID), attribute.Int64("binlogmq.batch.rows", rows),
	)
	root.SetAttributes(changeAttributes(batch.Events, offset)...)
	t := &batchTrace{tracer: o.Tracer, root: root}
	t.step("get", requested)
	return t
}

// changeAttributes returns the range of a batch's sequences, by which a message leads to its
// trace, and the age of its oldest change. offset turns an ordinal into a sequence.
func changeAttributes(events []*event.Event, offset int64) []attribute.KeyValue {
	now := time.Now().UnixMicro()
	oldest := now
	first := int64(math.MaxInt64)
	last := int64(0)
	for _, e := range events {
		if e.Kind != event.Rows && e.Kind != event.DDL && e.Kind != event.End {
			continue
		}
		first = min(first, e.Ordinal+int64(e.Skip))
		last = e.Ordinal + int64(max(e.Rows, 1)) - 1
		if e.Txn != nil && e.Txn.Time > 0 {
			oldest = min(oldest, e.Txn.Time)
		}
	}
	if first > last {
		return nil
	}
	return []attribute.KeyValue{
		attribute.Int64("binlogmq.batch.first_seq", first+offset),
		attribute.Int64("binlogmq.batch.last_seq", last+offset),
		attribute.Float64("binlogmq.batch.age_seconds", float64(now-oldest)/1e6),
	}
}

// now returns the start time for a step.
func (t *batchTrace) now() time.Time {
	if t == nil {
		return time.Time{}
	}
	return time.Now()
}

// step records a child span that ends now.
func (t *batchTrace) step(name string, start time.Time, attributes ...attribute.KeyValue) {
	if t == nil {
		return
	}
	_, span := t.tracer.Start(trace.ContextWithSpan(context.Background(), t.root), name, trace.WithTimestamp(start), trace.WithAttributes(attributes...))
	span.End()
}

// published records that the sink has accepted messages.
func (t *batchTrace) published(start time.Time, messages int) {
	if t == nil {
		return
	}
	t.step("publish", start, attribute.Int("messaging.batch.message_count", messages))
	t.sent.Store(new(time.Now()))
}
