package kafka

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/url"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// markerTopic is a compacted topic whose partition 0 holds one record for each
// sink that has published to the cluster.
const markerTopic = "_binlogmq_markers"

// markerCreateAttempts bounds the wait for a new marker topic to get a leader.
const markerCreateAttempts = 14

// markerClient follows the marker topic. It keeps its connection and offset, so
// a poll costs one ListOffsets request.
type markerClient struct {
	o          *Options
	dial       *wire.Dialer
	admin      *wire.Client
	commands   commands
	logs       *logAccess
	topicAdmin *topicAdmin

	denied atomic.Bool // allClaims was refused; repeating it would flood the audit log

	busy chan struct{} // a cancelable lock for the fields below

	conn  *wire.Conn // to the leader, or nil
	next  int64      // first unread offset
	value string     // this sink's last value before next

	all map[string]string // the values of all sinks, by key; nil until allClaims is called
}

// ReadMarker implements sink.Broker. It needs READ on the topic _binlogmq_markers.
func (s *Sink) ReadMarker(ctx context.Context) (value string, err error) {
	return s.marker.get(ctx)
}

// WriteMarker implements sink.Broker. It needs WRITE on the topic
// _binlogmq_markers, and creates that topic regardless of Topics.Create.
func (s *Sink) WriteMarker(ctx context.Context, value string) error {
	return s.marker.set(ctx, []byte(value))
}

// RemoveMarker writes a tombstone for the sink's marker, if it has one.
func (s *Sink) RemoveMarker(ctx context.Context) error {
	if value, err := s.marker.get(ctx); err != nil || value == "" {
		return err
	}
	return s.marker.set(ctx, nil)
}

func (m *markerClient) get(ctx context.Context) (value string, err error) {
	err = m.withLeader(ctx, func(ctx context.Context) error {
		err := m.read(ctx)
		value = m.value
		return err
	})
	switch {
	case errors.Is(err, ErrNoTopic):
		return "", nil
	case err != nil:
		return "", m.explain(err)
	}
	return value, nil
}

// allClaims returns the claims of all sinks, or none if the markers cannot be read.
func (m *markerClient) allClaims(ctx context.Context) (claims ownership.Claims, err error) {
	if m.denied.Load() {
		return nil, nil
	}
	err = m.explain(m.withLeader(ctx, func(ctx context.Context) error {
		if m.all == nil {
			m.all, m.next = map[string]string{}, 0
		}
		if err := m.read(ctx); err != nil {
			return err
		}
		for _, value := range m.all {
			claims = append(claims, ownership.ParseMarker(value)...)
		}
		return nil
	}))
	if errors.Is(err, sink.ErrMarkerUnavailable) {
		m.denied.Store(true)
	}
	if m.denied.Load() || errors.Is(err, ErrNoTopic) {
		return nil, nil
	}
	return claims, err
}

func (m *markerClient) set(ctx context.Context, value []byte) error {
	write := func(ctx context.Context) error { return m.write(ctx, value) }
	err := m.withLeader(ctx, write)
	if !errors.Is(err, ErrNoTopic) {
		return m.explain(err)
	}
	cluster, err := askMetadata(ctx, m.admin, []string{})
	if err == nil {
		err = m.topicAdmin.create(ctx, cluster, markerTopic, 0)
	}
	if err != nil {
		return m.explain(err)
	}
	var tries attempts
	for {
		err := m.withLeader(ctx, write)
		starting := errors.Is(err, ErrNoTopic) || errors.Is(err, errNoLeader) || hasCode(err, wire.CodeUnknownTopic, wire.CodeNotLeader, wire.CodeLeaderNotAvailable)
		if !starting || tries.n == markerCreateAttempts || tries.wait(ctx) != nil {
			return m.explain(err)
		}
	}
}

// explain adds sink.ErrMarkerUnavailable to errors that a retry cannot fix.
func (m *markerClient) explain(err error) error {
	var code *wire.Error
	var unsupported *wire.DeliveryError
	switch {
	case err == nil || errors.As(err, new(*wire.AuthError)):
		return err
	case errors.Is(err, wire.ErrNotReadable) || hasCode(err, wire.CodeTopicNotAuthorized, wire.CodeClusterNotAuth):
		return errcode.Errorf("kafka: %w: access to topic %s denied", sink.ErrMarkerUnavailable, markerTopic).
			WithFix(m.commands.grant(markerTopic, "Create", "Read", "Write"))
	case errors.As(err, &unsupported):
		return fmt.Errorf("kafka: %w: %w", sink.ErrMarkerUnavailable, unsupported.Err)
	case errors.As(err, &code) && !wire.Retriable(code.Code) && code.Code != wire.CodeNotController:
		return errcode.Errorf("kafka: %w: %w", sink.ErrMarkerUnavailable, code).
			WithFix(m.commands.line("kafka-topics.sh", "--create --topic "+markerTopic+" --partitions 1 --config cleanup.policy=compact"))
	}
	return fmt.Errorf("access the marker topic %s: %w", markerTopic, err)
}

// withLeader calls f with m locked and connected. If a reused connection fails,
// it reconnects once, because brokers close idle connections and leaders move.
func (m *markerClient) withLeader(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer m.admin.AfterClose(func() { cancel(wire.ErrClosed) })()
	select {
	case m.busy <- struct{}{}:
		defer func() { <-m.busy }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if m.conn != nil && !m.conn.Expired() && f(ctx) == nil {
		return nil
	}
	m.disconnect()
	err := m.connect(ctx)
	if err == nil {
		err = f(ctx)
	}
	if err != nil {
		m.disconnect()
	}
	return err
}

func (m *markerClient) connect(ctx context.Context) error {
	byLeader, missing, err := m.logs.leaders(ctx, map[string]int32{markerTopic: 1})
	switch {
	case errors.Is(err, ErrFewPartitions): // still being created
	case err != nil:
		return err
	case len(missing) > 0:
		return ErrNoTopic
	}
	for addr := range byLeader {
		m.conn, err = m.dial.Dial(ctx, addr)
		return err
	}
	return fmt.Errorf("partition 0 %w", errNoLeader)
}

// disconnect also drops the cached value, since the topic may have been replaced.
func (m *markerClient) disconnect() {
	if m.conn != nil {
		m.conn.Close()
	}
	m.conn, m.next, m.value = nil, 0, ""
	clear(m.all)
}

// close waits for the current call, which closing the admin client has canceled.
func (m *markerClient) close() {
	m.busy <- struct{}{}
	m.disconnect()
	<-m.busy
}

func (m *markerClient) key() []byte {
	o := m.o
	return []byte(url.PathEscape(o.Deployment) + "/" + url.PathEscape(o.Destination) + "/" + url.PathEscape(o.Sink))
}

// read catches up with the topic. A tombstone removes the marker.
func (m *markerClient) read(ctx context.Context) error {
	log := m.logs.open(ctx, m.conn, wire.PartitionID{Topic: markerTopic, Partition: 0})
	end, err := log.Offset(wire.LatestOffset)
	if err != nil {
		return err
	}
	if end < m.next {
		return wire.ErrLogMoves
	}
	key := m.key()
	for b, err := range wire.ReadBatches(log, m.next, end) {
		if err != nil {
			return err
		}
		if err := wire.EachRecord(b.Raw, func(r wire.Record) error {
			if m.all != nil {
				m.all[string(r.Key)] = string(r.Value)
			}
			if bytes.Equal(r.Key, key) {
				m.value = string(r.Value)
			}
			return nil
		}); err != nil {
			return err
		}
	}
	m.next = end
	return nil
}

func (m *markerClient) write(ctx context.Context, value []byte) error {
	if err := m.o.Owner(); err != nil {
		return err
	}
	return m.conn.Produce(ctx, wire.PartitionID{Topic: markerTopic, Partition: 0}, &sink.Message{Key: m.key(), Value: value}, m.o.RequestTimeout.Value())
}
