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

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/encoding/encode"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/server"
)

// observedBatch is what telemetry keeps of a batch until its acknowledgement.
type observedBatch struct {
	events []*event.Event
	trace  *batchTrace
}

// droppedRows counts the rows of an event that have no message.
type droppedRows struct {
	event *event.Event
	rows  uint32
}

// observe starts the telemetry of a batch that was requested at the given time.
func (s *session) observe(batch *server.Batch, requested time.Time) *batchTrace {
	t := startTrace(&s.b.o, batch, requested)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.observed = append(s.observed, observedBatch{batch.Events, t})
	return t
}

// observeDropped notes the rows of an encoded chunk that have no message.
func (s *session) observeDropped(c *chunk) {
	for i := range c.parts {
		if p := &c.parts[i]; p.Dropped > 0 {
			s.mu.Lock()
			s.dropped = append(s.dropped, droppedRows{p.Event, p.Dropped})
			s.mu.Unlock()
		}
	}
}

// countPublished reports confirmed events, without the rows from ordinal end on.
func (s *session) countPublished(events []*event.Event, end int64) {
	s.mu.Lock()
	dropped := s.dropped
	s.mu.Unlock()
	var total int64
	used, shared := 0, true // events belongs to the server, so it is copied at the first difference
	published := events
	for i, e := range events {
		if e.Kind == event.Rows {
			rows := max(min(int64(e.Rows), end-e.Ordinal)-int64(e.Skip), 0)
			if used < len(dropped) && dropped[used].event == e {
				rows -= int64(dropped[used].rows)
				used++
			}
			total += rows
			if skip := e.Rows - uint32(rows); skip != e.Skip || rows == 0 {
				if shared {
					published, shared = append(make([]*event.Event, 0, len(events)), events[:i]...), false
				}
				if rows == 0 {
					continue
				}
				e = new(*e)
				e.Skip = skip
			}
		}
		if !shared {
			published = append(published, e)
		}
	}
	if used > 0 {
		s.mu.Lock()
		s.dropped = slices.Delete(s.dropped, 0, used)
		s.mu.Unlock()
	}
	s.b.stats.publishedRows.Add(total)
	if s.b.o.Confirmed != nil && len(published) > 0 {
		s.b.o.Confirmed(published)
	}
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
	s.countPublished(events, ordinal)
}

// observeReceipt reports that the broker has confirmed the oldest batch.
func (s *session) observeReceipt() *batchTrace {
	s.mu.Lock()
	oldest := s.observed[0]
	s.observed[0].events = nil // a failed acknowledgement is repeated, but counts once
	s.mu.Unlock()
	s.countPublished(oldest.events, math.MaxInt64)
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

func startTrace(o *Options, batch *server.Batch, requested time.Time) *batchTrace {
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
	var rows int64
	for _, e := range batch.Events {
		rows += int64(e.Rows - min(e.Skip, e.Rows))
	}
	root.SetAttributes(
		attribute.String("binlogmq.destination", o.Destination), attribute.String("binlogmq.sink", o.Name),
		attribute.String("binlogmq.position", encode.Position(first)),
		attribute.Int64("binlogmq.batch.id", batch.ID), attribute.Int64("binlogmq.batch.rows", rows),
	)
	t := &batchTrace{tracer: o.Tracer, root: root}
	t.step("get", requested)
	return t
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
