package bridge

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/cores"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/store"
)

// Options configures a [Bridge]. Start with [NewOptions], and add at least Client, Sink and Codec.
type Options struct {
	encode.Settings // they are saved with the cursor; see Recipe

	Name     string // the sink's name, for errors and logs
	Client   Client
	Sink     sink.Sink
	Codec    codec.Codec
	Registry Registry // for Avro, unless Sink is a sink.SchemaStore

	// TextSchema gives the values of a JSON codec a schema at a sink.SchemaStore, which
	// does not change them. With sink.JSONSchema, values that the codec cannot describe
	// get sink.StringSchema. The zero value means no schema.
	TextSchema sink.SchemaType

	// KeyValue gives the messages of the flat and debezium codecs a KeyValue schema instead.
	// That changes their stored keys, so CodecID must depend on it.
	KeyValue bool

	// OutboxEncoder is required with Rules.Outbox. CodecID must determine its output.
	OutboxEncoder codec.ColumnEncoder

	// BeforeFirstRun, if set, can stop a sink without saved state. It is called after the identity
	// marker has been read, so it need not wait for a broker that is down.
	BeforeFirstRun func(context.Context) error

	// Heartbeat enables heartbeats.
	Heartbeat *Heartbeat

	// Successor is set for a replay under saved settings, to the [Bridge.Recipe] of
	// the current ones. The replay publishes nothing that they remove or obscure.
	Successor *Recipe

	// Mirror treats all snapshot rows like those of a repair: one that does not fit its
	// topic is left out and reported to Drift, instead of stopping the sink.
	Mirror bool

	// AllowPartialRows means that consumers merge messages that lack columns.
	AllowPartialRows bool

	// PartitionPolicy decides whether the sink uses partitions that are added to its topics.
	PartitionPolicy PartitionPolicy

	// Safeguards keep the sink from publishing wrong data. They are not part of the fingerprint.
	Safeguards codec.Safeguards

	// Exact means that the broker deduplicates by sequence and consumers rely on
	// it. The sink then stops instead of starting a new epoch while the broker
	// may hold messages after the cursor.
	Exact bool

	// Deployment is set if the cursor outlasts a change of that name, but deduplication does not.
	Deployment string

	// SourceEnd returns the end of the source's binlog, blocking while the source
	// is unreachable. If it is nil, topics cannot be reconciled with the binlog.
	SourceEnd func(ctx context.Context) (event.Position, error)

	// FindRenames, if set, searches the binlog after a position for renamed columns.
	FindRenames func(ctx context.Context, from event.Position) error

	// SnapshotEnd, if set, returns the last ordinal of the saved snapshot chunks. They
	// take no room in the binlog, so earlier runs may have sent them after its end.
	SnapshotEnd func() int64

	// StopWithSource makes Run return the *server.DestinationError of a stopped
	// reader once everything before it is acknowledged. Otherwise Run waits for
	// the reader to restart.
	StopWithSource bool

	// Identity enables the detection of lost state. Nil disables it.
	Identity *IdentityOptions

	// Ownership is the result of the Kafka or Pulsar sink's method of that name. With it, the
	// bridge records the sink's producers, and notices another cluster and deleted topics.
	Ownership ownership.Broker

	Names encode.Names // the broker's topic naming rules

	// Owner returns nil while this process provably owns the destination (see
	// meta.Lease.Err). From then on it must return an error matching
	// server.ErrFenced. The bridge calls it before each session, send and
	// acknowledgement, so that only the owner publishes (I8). A nil Owner
	// disables the check.
	Owner func() error

	// Drift, if set, receives changes of keys, topics and the cluster, and rows that were left out.
	Drift event.DriftRecorder

	// Tracer records a trace for each sampled batch. Nil disables tracing.
	Tracer trace.Tracer

	// Confirmed, if set, receives the events of each batch once the broker has
	// confirmed it and all earlier ones. It must not block. In a rows event,
	// Rows-Skip is the number of rows with at least one message. Events without
	// any may be left out.
	Confirmed func([]*event.Event)

	Workers       int           // encoding goroutines in addition to the publisher; 0 = cores-1, at most 3; negative = none
	WindowBytes   int64         // limit on in-flight events and messages; may be exceeded by one batch, plus the slabs that workers have encoded ahead
	Budget        *store.Budget // shared with other windows and rings, and can lower WindowBytes; may be nil
	WindowBatches int           // maximum unacknowledged batches; 0 = 256
	BatchEvents   int           // maximum events per batch; 0 = 2048, small relative to the ring, which is freed by batch
	BatchBytes    int64         // maximum bytes per batch; 0 = 512 KiB, at most a quarter of WindowBytes
	Born          time.Time     // without cursor state, sequences start above any used before this time; zero starts at 0
	DrainTimeout  time.Duration // how long Run waits for confirmations at shutdown
	BackoffMin    time.Duration // first pause after a failure; 0 = 100 ms
	BackoffMax    time.Duration // longest pause; 0 = 30 s
	Logger        *slog.Logger  // nil = slog.Default
}

// NewOptions returns the options that the keys of a validated sink determine.
func NewOptions(d *config.Destination, s *config.Sink) Options {
	return Options{
		Settings: encode.NewSettings(d, s), Name: s.Name, Mirror: s.Mirror, Workers: s.Workers, WindowBytes: int64(s.Window),
		AllowPartialRows: s.AllowPartialRows, PartitionPolicy: NewPartitionPolicy(s),
	}
}

// taskBytes is the raw data per encoding task: large enough to amortize the
// handoff, and small enough for two cores to share a batch.
const taskBytes = 64 << 10

// taskSlabs is how many slabs a worker may encode ahead of the publisher.
const taskSlabs = 8

// setDefaults fills in the options that no key sets, or whose default depends on the machine.
func (o *Options) setDefaults() {
	o.Workers = cmp.Or(o.Workers, min(cores.Available()-1, 3))
	o.Workers = max(o.Workers, 0)
	o.WindowBatches = cmp.Or(o.WindowBatches, 256)
	o.BatchEvents = cmp.Or(o.BatchEvents, 2048)
	o.BatchBytes = cmp.Or(o.BatchBytes, 512<<10)
	o.BatchBytes = max(1, min(o.BatchBytes, o.WindowBytes/4))
	o.BackoffMin = cmp.Or(o.BackoffMin, 100*time.Millisecond)
	o.BackoffMax = cmp.Or(o.BackoffMax, 30*time.Second)
	o.BackoffMax = max(o.BackoffMax, o.BackoffMin)
	if o.Owner == nil {
		o.Owner = func() error { return nil }
	}
	o.Logger = cmp.Or(o.Logger, slog.Default()).With("destination", o.Destination, "sink", o.Name)
}

// transactionalSink returns the sink if it keeps source transactions whole.
func (o *Options) transactionalSink() sink.Transactional {
	if s, ok := o.Sink.(sink.Transactional); ok && s.Traits().Transactional {
		return s
	}
	return nil
}

// newEncoder compiles the output settings, and completes o.Rules with the check
// values of their secrets. The options must have their defaults.
func (o *Options) newEncoder() (*encode.Encoder, error) {
	e := encode.Options{
		Settings: o.Settings, Successor: (*encode.Settings)(o.Successor), Sink: o.Sink, Codec: o.Codec, Logger: o.Logger,
		Registry: o.Registry != nil, TextSchema: o.TextSchema, KeyValue: o.KeyValue, Transactional: o.transactionalSink() != nil,
		Names: o.Names, OutboxEncoder: o.OutboxEncoder, Mirror: o.Mirror, Safeguards: o.Safeguards,
		AllowPartialRows: o.AllowPartialRows,
	}
	if o.FindRenames != nil {
		e.FindRenames = o.findRenames
	}
	if h := o.Heartbeat; h != nil {
		e.Heartbeat = &encode.Heartbeat{Topic: h.Topic, Name: h.Name, Schemas: h.Schemas}
	}
	encoder, err := encode.New(e)
	if err != nil {
		return nil, err
	}
	o.Rules = encoder.Rules()
	return encoder, nil
}

// findRenames is encode.Options.FindRenames.
func (o *Options) findRenames(ctx context.Context) error {
	cursor, err := o.Client.Cursor(ctx)
	if err != nil {
		return err
	}
	return o.FindRenames(ctx, cursor.Position)
}
