package bridge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/sink"
)

// Heartbeat configures periodic messages that carry the acknowledged position.
//
// A replay cannot reproduce messages that a clock triggers (I5). Heartbeats
// therefore have their own topic and producer, take no sequence of the sink, and
// are not part of the output settings.
type Heartbeat struct {
	Interval time.Duration
	Topic    string // template with {destination}
	Name     string // the serverName in the key
	Schemas  encode.Schemas

	// Open returns a producer that needs no saved state. The bridge closes it. If
	// Open is nil, heartbeats share Options.Sink, which must not deduplicate.
	Open func() (sink.Sink, error)

	// Connected reports whether the source is being read. Heartbeats pause while
	// it is not. Nil means always.
	Connected func() bool

	// Loading returns the number of tables whose existing rows the broker may lack at a cursor.
	// If it fails or is nil, the number is unknown, and the header is left out.
	Loading func(context.Context, *event.Cursor) (int, error)
}

const (
	heartbeatTimeout      = time.Minute
	heartbeatCloseTimeout = 5 * time.Second
)

// heartbeater sends the heartbeats of one session.
type heartbeater struct {
	*Heartbeat
	session  *session
	producer sink.Sink // from Open; nil if none is open
	sequence int64
	writer   *encode.HeartbeatWriter
	counts   outage.Retry // of Loading
}

// sendHeartbeats runs until ctx ends. A failure is logged and never delays changes.
func (s *session) sendHeartbeats(ctx context.Context) {
	b := s.b
	h := &heartbeater{Heartbeat: b.o.Heartbeat, session: s, writer: s.encoding.NewHeartbeatWriter()}
	defer h.close()
	var tries outage.Retry
	for pause := time.Duration(0); retry.Sleep(ctx, pause) == nil; {
		if h.Connected != nil && !h.Connected() {
			pause = min(h.Interval, time.Second)
			continue
		}
		started := time.Now()
		err := h.send(ctx)
		if ctx.Err() != nil {
			return
		}
		tries.Report(b.o.Logger, "cannot publish a heartbeat", err, "topic", h.writer.Topic())
		if err == nil {
			pause = h.Interval - time.Since(started)
			continue
		}
		b.stats.heartbeatFailures.Add(1)
		h.close()
		pause = max(h.Interval, time.Second)
	}
}

func (h *heartbeater) send(ctx context.Context) error {
	b := h.session.b
	var hasChanges bool
	b.saved.read(func(st *State) { _, hasChanges = st.Partitions[h.writer.Topic()] })
	if hasChanges {
		return errcode.New("the sink publishes changes to this topic").WithFix("choose another heartbeat.topic")
	}
	ctx, cancel := context.WithTimeout(ctx, heartbeatTimeout)
	defer cancel()
	if err := h.writer.Register(ctx); err != nil {
		return err
	}
	cursor, err := b.o.Client.Cursor(ctx) // I1: the broker has confirmed everything up to here
	if err = cmp.Or(err, b.o.Owner()); err != nil {
		return err
	}
	done := make(receipt, 1)
	if err := h.publish(ctx, h.message(ctx, &cursor, done)); err != nil {
		return err
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (h *heartbeater) publish(ctx context.Context, slab *sink.Slab) (err error) {
	if h.Open == nil {
		_, err = h.session.publishToSink(ctx, slab)
		return err
	}
	if h.producer == nil {
		producer, err := h.Open()
		if err != nil {
			return err
		}
		h.producer = producer
		if _, err := producer.Partitions(ctx, h.writer.Topic()); err != nil {
			return err
		}
	}
	_, err = h.producer.Publish(ctx, slab)
	return err
}

func (h *heartbeater) message(ctx context.Context, cursor *event.Cursor, owner sink.Owner) *sink.Slab {
	b, now := h.session.b, time.Now().UnixMilli()
	headers := []sink.Header{
		{Name: "destination", Value: []byte(b.o.Destination)},
		{Name: "sink", Value: []byte(b.o.Name)},
		{Name: "watermark_seq", Value: fmt.Append(nil, cursor.Ordinal+h.session.offset)},
	}
	if p := &cursor.Position; p.File != "" {
		headers = append(headers, sink.Header{Name: "watermark_position", Value: fmt.Appendf(nil, "%s:%d", p.File, p.Offset)})
	}
	if gtids := cursor.Position.GTIDs; !gtids.IsEmpty() {
		headers = append(headers, sink.Header{Name: "watermark_gtids", Value: []byte(gtids.String())})
	}
	if h.Loading != nil {
		ctx, cancel := context.WithTimeout(ctx, heartbeatTimeout/2) // a slow source must not cost the heartbeat
		defer cancel()
		tables, err := h.Loading(ctx, cursor)
		if err == nil {
			headers = append(headers, sink.Header{Name: "loading", Value: fmt.Append(nil, tables)})
		}
		if !errors.Is(ctx.Err(), context.Canceled) {
			h.counts.Report(b.o.Logger, "cannot count the loading tables for heartbeats", err)
		}
	}
	h.sequence = max(h.sequence+1, now) // Pulsar drops a message unless its sequence is higher
	m := sink.Message{Sequence: h.sequence, Headers: headers, Owner: owner}
	h.writer.Fill(&m, now)
	return sink.NewSlab(m)
}

func (h *heartbeater) close() {
	if h.producer == nil {
		return
	}
	b := h.session.b
	ctx, cancel := context.WithTimeout(b.cut, heartbeatCloseTimeout)
	defer cancel()
	if err := h.producer.Close(ctx); err != nil {
		b.o.Logger.Debug("cannot close the heartbeat producer", "error", err)
	}
	h.producer = nil
}

// receipt receives the outcome of one message.
type receipt chan error

// MessageDone implements sink.Owner.
func (r receipt) MessageDone(_ *sink.Message, err error) { r <- err }
