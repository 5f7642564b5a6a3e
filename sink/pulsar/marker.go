package pulsar

import (
	"context"
	"crypto/sha256"
	"fmt"
	"sync"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

func (o *Options) markerTopic() topicName { return o.markerTopicOf(o.producerName()) }

// markerTopicOf returns the topic that holds a sink's identity marker. The
// name is a hash because the identity may contain any character.
func (o *Options) markerTopicOf(producer string) topicName {
	sum := sha256.Sum256([]byte(producer))
	return newTopicName(o.MarkerNamespace, fmt.Sprintf("binlogmq-marker-%x", sum[:8]))
}

// markerClient has its own connections, so that the marker is independent of
// sessions and of the kind of producer.
type markerClient struct {
	client *wire.Client

	mu       sync.Mutex
	register *wire.Register // nil until the topic is found
}

func (m *markerClient) close() {
	m.client.Close() // interrupts a call that holds the mutex
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reset()
}

func (m *markerClient) reset() {
	if m.register != nil {
		m.register.Close()
		m.register = nil
	}
}

// ReadMarker implements sink.Broker. While the marker is unchanged, a call costs
// one request on an open connection.
func (s *Sink) ReadMarker(ctx context.Context) (string, error) {
	return s.marker.read(ctx, s.opt.markerTopic())
}

func (m *markerClient) read(ctx context.Context, name topicName) (string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.register != nil {
		if value, err := m.register.Read(ctx); err == nil {
			return value, nil
		}
		m.reset() // the connection may only have been idle for too long
	}
	// Older brokers create the topic when asked for its partition count, so try
	// both names instead.
	var denied error
	for _, topic := range []string{name.full, name.partition(0)} {
		register := m.client.Register(topic)
		value, err := register.Read(ctx)
		switch {
		case err == nil:
			m.register = register
			return value, nil
		case wire.Code(err) == wire.CodeNotAllowed: // also means the wrong kind of name
			denied = err
		case !isMissing(err):
			return "", markerError(name, err)
		}
	}
	return "", markerError(name, denied)
}

// WriteMarker implements sink.Broker. The marker is the last message of a small
// topic in pulsar.marker_namespace. A durable subscription protects it from
// retention and from the deletion of inactive topics.
func (s *Sink) WriteMarker(ctx context.Context, value string) error {
	m, name := &s.marker, s.opt.markerTopic()
	topic, err := s.internalTopic(ctx, m.client.Partitions, name)
	if err == nil {
		err = m.client.Register(topic).Write(ctx, s.opt.producerName(), value)
	}
	return markerError(name, err)
}

func markerError(name topicName, err error) error {
	if wire.Forbidden(err) || isMissing(err) {
		return fmt.Errorf("%w: topic %s must exist and allow producing, consuming and a durable subscription: %w", sink.ErrMarkerUnavailable, name.full, err)
	}
	return explain("cannot access marker topic "+name.full, err, nil)
}
