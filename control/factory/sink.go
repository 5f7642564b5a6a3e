package factory

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/defaults"
	"github.com/binlogmq/binlogmq/internal/lib/pulsarsetup"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/file"
	"github.com/binlogmq/binlogmq/sink/kafka"
	"github.com/binlogmq/binlogmq/sink/pulsar"
	"github.com/binlogmq/binlogmq/store"
)

// SinkEnv is the context in which a sink runs.
type SinkEnv struct {
	Deployment  string
	Destination string
	Owner       func() error // fails once the lease is lost; nil if the sink never publishes
	Stdout      io.Writer    // output of a file sink with the path "-"; nil means os.Stdout
	Logger      *slog.Logger
	Drivers     *Drivers
	Budget      *store.Budget // of the window; may be nil
	Transient   bool          // messages matter only to current subscribers

	Tracer    trace.Tracer         // optional; see bridge.Options
	Confirmed func([]*event.Event) // likewise
	Drift     event.DriftRecorder  // likewise

	SnapshotEnd func() int64 // likewise

	// FindRenames is bridge.Options.FindRenames. It may be nil.
	FindRenames func(context.Context, event.Position) error

	// BeforeFirstRun is bridge.Options.BeforeFirstRun. It may be nil.
	BeforeFirstRun func(context.Context) error

	// Loading is bridge.Heartbeat.Loading. A replay or rewind has none.
	Loading func(context.Context, *event.Cursor) (int, error)

	// Statements counts the DDL that may have changed the list of captured tables. It may be nil.
	Statements func() int64

	// TablesOf returns the tables that the sink publishes to a topic, or nil if they are unknown. It may be nil.
	TablesOf func(ctx context.Context, topic string) []tablename.Ref

	listTopics func(context.Context) ([]string, error) // see pulsar.Options
}

// topicRecreated saves at once, because nothing replays the discovery.
func (env SinkEnv) topicRecreated(topic string) {
	if env.Drift == nil {
		return
	}
	env.Drift.Record(event.Drift{Cause: event.DriftTopicRecreated, Detail: "topic " + topic, Topic: topic})
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_ = env.Drift.Save(ctx) // the reader retries, and reports the error
}

// assumedStored is kafka.Options.OnAssumed.
func (env SinkEnv) assumedStored(ctx context.Context, topic string) error {
	return env.recordForTopic(ctx, event.Drift{Cause: event.DriftAssumed, Topic: topic, Detail: "recovery took unreadable records for its own; it needs READ on topic " + topic})
}

// messagesLost is kafka.Options.OnLost.
func (env SinkEnv) messagesLost(ctx context.Context, topic string) error {
	return env.recordForTopic(ctx, event.Drift{Cause: event.DriftMessagesLost, Topic: topic, Detail: "the broker lost confirmed messages of topic " + topic})
}

// rowsUnkept is sink.Env.OnUnkept.
func (env SinkEnv) rowsUnkept(ctx context.Context, topic, reason string) error {
	return env.recordForTopic(ctx, event.Drift{Cause: event.DriftUnkept, Topic: topic, Detail: "rows without a key may be lost, because " + reason})
}

// snapshotReleased is pulsar.Options.OnReleased.
func (env SinkEnv) snapshotReleased(ctx context.Context, topic, reason string) error {
	detail := "later subscribers miss rows of a snapshot, which pulsar.hold released early because " + reason
	return env.recordForTopic(ctx, event.Drift{Cause: event.DriftUnkept, Topic: topic, Detail: detail})
}

// holdLost is pulsar.Options.OnHoldLost.
func (env SinkEnv) holdLost(ctx context.Context, topic string) error {
	detail := "later subscribers may miss messages, because the subscription of pulsar.hold had expired or was deleted"
	return env.recordForTopic(ctx, event.Drift{Cause: event.DriftUnkept, Topic: topic, Detail: detail})
}

// recordForTopic saves a record for each table of d.Topic.
func (env SinkEnv) recordForTopic(ctx context.Context, d event.Drift) error {
	if env.Drift == nil {
		return nil
	}
	if env.TablesOf != nil {
		for _, t := range env.TablesOf(ctx, d.Topic) {
			d.Tables = append(d.Tables, event.NewDrift(t, d.Cause, d.Detail))
		}
	}
	env.Drift.Record(d)
	return env.Drift.Save(ctx)
}

// NewSink returns the broker side of a sink.
func NewSink(s *config.Sink, env SinkEnv) (out sink.Sink, err error) {
	common := sink.Env{
		Deployment: env.Deployment, Destination: env.Destination, Sink: s.Name,
		Window: int64(s.Window), Mirror: s.Mirror, EraseWithin: s.ErasureDeadline(),
		Logger: env.Logger.With("destination", env.Destination, "sink", s.Name),
		Owner:  env.Owner, OnRecreated: env.topicRecreated, OnUnkept: env.rowsUnkept,
	}
	switch {
	case s.Kafka != nil:
		out, err = newKafka(s, env, common)
	case env.Drivers != nil:
		out = env.Drivers.Sink(s, env)
	case s.Pulsar != nil:
		out, err = newPulsar(s, env, common)
	default:
		out, err = file.New(file.Options{File: *s.File, Env: common, Stdout: env.Stdout, Probe: env.Owner == nil})
	}
	if err != nil {
		return nil, fmt.Errorf("pipeline %s, sink %s: %w", env.Destination, s.Name, err)
	}
	return out, nil
}

func newKafka(s *config.Sink, env SinkEnv, common sink.Env) (_ sink.Sink, err error) {
	o := kafka.Options{Kafka: *s.Kafka, Env: common, OnAssumed: env.assumedStored, GzipLarge: s.CompressesLargeMessages()}
	if o.TLSConfig, err = o.TLS.Client(); err != nil {
		return nil, fmt.Errorf("kafka.%w", err)
	}
	if o.Secret, err = kafkaSecret(s.Kafka); err != nil {
		return nil, err
	}
	if env.Drift != nil && !env.Transient {
		o.OnLost = env.messagesLost
	}
	if s.Mirror { // it reports that the table cannot converge, and refills it once it has a key
		o.OnUnkept = nil
	}
	o.ShareBrokers = env.Drivers == nil
	if env.Drivers != nil {
		o.Dial = func(context.Context, string, string) (net.Conn, error) { return env.Drivers.Kafka(s) }
	}
	return kafka.New(o)
}

func newPulsar(s *config.Sink, env SinkEnv, common sink.Env) (_ sink.Sink, err error) {
	o := pulsar.Options{
		Pulsar: *s.Pulsar, Env: common, Transient: env.Transient,
		CheckTopics: TopicTemplates(s, env.Destination), ListTopics: env.listTopics, MayRouteTo: mayRouteTo(s),
		SnapshotBytes: int64(s.Pulsar.ExplicitHoldBytes()), OnReleased: env.snapshotReleased, OnHoldLost: env.holdLost,
	}
	if o.TLSConfig, err = o.TLS.Client(); err != nil {
		return nil, fmt.Errorf("pulsar.%w", err)
	}
	if o.TokenFunc, err = bearerToken("pulsar", o.TokenFile, o.OAuth); err != nil {
		return nil, err
	}
	if t := textSchema(s); t != sink.AvroSchema || s.Codec == "avro" {
		o.SchemaType = &t
	}
	return pulsar.New(o)
}

// PulsarSetup is pulsar.Sink.Setup. Other sinks need nothing.
func PulsarSetup(ctx context.Context, out sink.Sink, topics []string) ([]pulsarsetup.Namespace, error) {
	if broker, ok := out.(*pulsar.Sink); ok {
		return broker.Setup(ctx, topics)
	}
	return nil, nil
}

// ObserveKeys is pulsar.Sink.ObserveKeys. It does nothing for other sinks.
func ObserveKeys(ctx context.Context, out sink.Sink, topic string, keyless bool) error {
	if broker, ok := out.(*pulsar.Sink); ok {
		return broker.ObserveKeys(ctx, topic, keyless)
	}
	return nil
}

// textSchema returns the value of bridge.Options.TextSchema. A replay may have an earlier codec.
func textSchema(s *config.Sink) sink.SchemaType {
	if s.Pulsar == nil || s.Codec == "avro" || s.Codec == "canal-protobuf" {
		return sink.AvroSchema
	}
	return map[string]sink.SchemaType{"json": sink.JSONSchema, "string": sink.StringSchema, "key_value": sink.JSONSchema}[s.Pulsar.Schema]
}

// TopicTemplates returns the data, DDL and dead-letter topics of a sink, with
// {destination} expanded.
func TopicTemplates(s *config.Sink, destination string) []string {
	topics := []string{strings.ReplaceAll(s.Topic, "{destination}", destination)}
	for _, t := range []string{s.DDLTopic, s.DeadLetter} {
		if t != "" {
			topics = append(topics, strings.ReplaceAll(t, "{destination}", destination))
		}
	}
	return topics
}

// namingRules returns the rules for the names of a sink's topics.
func namingRules(s *config.Sink) encode.Names {
	switch {
	case s.Kafka != nil:
		return encode.KafkaNames
	case s.Pulsar != nil:
		return encode.PulsarNames
	}
	return encode.AnyNames
}

// delivery returns the kind and delivery mode. The text is stored in cursors.
func delivery(s *config.Sink) string {
	name := s.Kind()
	if s.Kafka != nil {
		name += " " + s.Kafka.Delivery
	}
	return name
}

// ExactlyOnce reports whether the broker deduplicates by sequence, so that a
// replay must reproduce the original messages.
func ExactlyOnce(s *config.Sink) bool {
	return s.Kafka != nil && s.Kafka.Delivery != kafka.AtLeastOnce || s.Pulsar != nil && *s.Pulsar.RequireDeduplication
}

// PreviousSink returns a copy of s with the codec and delivery mode of saved
// output settings.
func PreviousSink(s *config.Sink, r *bridge.Recipe) (*config.Sink, error) {
	c := *s
	if err := restoreCodec(&c, r.CodecID); err != nil {
		return nil, err
	}
	c.Compatibility, _, _ = strings.Cut(cmp.Or(r.Compatibility, config.CompatibleNone), "/")
	if s.Avro.Registry != nil && c.Avro.Registry != nil {
		c.Avro.Registry = s.Avro.Registry // it has the credentials, and schema IDs do not affect sequences
	}
	if c.Codec == "avro" && s.Pulsar != nil {
		c.Pulsar = new(*c.Pulsar)
		c.Pulsar.Producer = pulsar.ProducerWire
	}
	if s.Kafka != nil {
		k := *s.Kafka
		for _, how := range []string{"at_least_once", "sequenced", "transactional"} {
			if k.Delivery = how; delivery(&config.Sink{Kafka: &k}) == r.Delivery {
				break
			}
		}
		if k.Delivery == kafka.Transactional { // the file may no longer have its keys
			k.SetTransactionDefaults(min(s.Window, defaults.Window))
		}
		c.Kafka = &k
	}
	if delivery(&c) != r.Delivery {
		return nil, fmt.Errorf("%w: the sink is no longer of the kind %q", bridge.ErrRecipe, r.Delivery)
	}
	return &c, nil
}
