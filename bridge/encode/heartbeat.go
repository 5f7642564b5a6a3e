package encode

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/sink"
)

// Heartbeat configures the content of heartbeats.
type Heartbeat struct {
	Topic   string // template with {destination}
	Name    string // the serverName in the key
	Schemas Schemas
}

// HeartbeatWriter encodes heartbeats. It is used by one goroutine.
type HeartbeatWriter struct {
	planner *planner
	format  *connectFormat
}

// NewHeartbeatWriter returns a writer for Options.Heartbeat, which must be set.
func (s *Encoding) NewHeartbeatWriter() *HeartbeatWriter {
	return &HeartbeatWriter{s.planner, newConnectFormat(s.encoder.o.Heartbeat.Schemas, heartbeatKeySchema, heartbeatValueSchema)}
}

// Topic returns the topic of heartbeats.
func (w *HeartbeatWriter) Topic() string { return w.planner.c.heartbeatTopic }

// Register looks up the schemas, if there are any. Call it before Fill.
func (w *HeartbeatWriter) Register(ctx context.Context) error {
	// Without a registry, the heartbeat's own producer registers the schema.
	framing, err := w.planner.frameMetadata(ctx, w.Topic(), w.format, w.planner.o.Registry)
	if err == nil {
		w.format.framing = framing
	}
	return err
}

// Fill makes m the heartbeat for a time in Unix milliseconds. It appends the sink's
// extra headers to those of m, and leaves sequence and owner to the caller.
func (w *HeartbeatWriter) Fill(m *sink.Message, now int64) {
	m.Topic, m.Time, m.Schema = w.Topic(), now, w.format.brokerSchema
	m.Headers = append(m.Headers, w.planner.c.extraHeaders...)
	m.Key = w.format.appendKey(nil, []byte(w.planner.o.Heartbeat.Name))
	m.Value = w.format.appendValue(nil, fmt.Appendf(nil, `{"ts_ms":%d}`, now))
}
