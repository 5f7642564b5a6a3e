package encode

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"slices"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/keyform"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
	"github.com/binlogmq/binlogmq/sink"
)

// Previewer shows the messages of rows without publishing them. It is used by
// one goroutine.
type Previewer struct {
	Digest string // hashes the output settings as written, for comparing nodes

	KeyForms       keyform.Set              // those that the sink has saved; may be empty
	EarlierFilters transform.EarlierFilters // likewise
	FilterColumns  map[string]Sighting      // likewise

	encoder    *Encoder
	uniqueKeys bool
	settings   []byte
	slab       Slab
	view       sink.Message
}

// NewPreviewer returns a previewer. uniqueKeys is as in [Start], and settings is
// the saved form of the encoder's output settings.
func (e *Encoder) NewPreviewer(uniqueKeys bool, settings []byte) *Previewer {
	return &Previewer{encoder: e, uniqueKeys: uniqueKeys, settings: settings}
}

// Settings returns the output settings as a sink would save them.
func (v *Previewer) Settings() []byte { return v.settings }

// Fingerprint hashes the saved form of output settings. The result is stored.
func Fingerprint(settings []byte) string {
	h := sha256.Sum256(settings)
	return hex.EncodeToString(h[:16])
}

// Placement describes where a table's rows are published.
type Placement struct {
	Topic    string
	KeyField string // the field that a route adds to message keys, if any
	Outbox   bool   // rows choose their topics, and Topic is the template
	Schemas  codec.Schemas
}

// Preview calls visit with each message of a rows event, and publishes nothing.
// A message is valid only during the call. An event without rows only checks
// the rules against its table, and a table without columns is only routed.
// Avro is converted to JSON, and no schema is registered.
//
// Preview asks the sink for partition counts, which may create topics.
func (v *Previewer) Preview(ctx context.Context, e *event.Event, visit func(*sink.Message)) (Placement, error) {
	return v.NewSeries(ctx).Preview(e, visit)
}

// Series previews many events, and plans each of their tables once. So it keeps the partition
// counts that it has seen. It belongs to the goroutine of its Previewer.
type Series struct {
	ctx    context.Context
	writer *Writer
	slab   *Slab
	view   *sink.Message

	// These belong to the table of the last event.
	table     *event.Table
	placement Placement
	toJSON    func(*sink.Message) // nil until there are rows
}

// NewSeries returns a Series that works until ctx ends.
func (v *Previewer) NewSeries(ctx context.Context) *Series {
	return &Series{ctx: ctx, writer: v.encoding().NewWriter(ctx), slab: &v.slab, view: &v.view}
}

// Preview is like [Previewer.Preview].
func (s *Series) Preview(e *event.Event, visit func(*sink.Message)) (Placement, error) {
	encoding := s.writer.encoding
	if err := s.route(e.Table); err != nil || len(e.Table.Columns) == 0 {
		return s.placement, err
	}
	p, err := encoding.planner.ofRows(s.ctx, e)
	if err != nil {
		return s.placement, err
	}
	s.placement.Schemas = p.to.schemas
	if e.Rows == 0 || p.heldBack {
		return s.placement, nil
	}
	if s.toJSON == nil {
		if s.toJSON, err = newJSONConverter(p); err != nil {
			return s.placement, err
		}
	}
	visitJSON := func(m *sink.Message) {
		s.toJSON(m)
		visit(m)
	}
	_, err = s.writer.Write([]Part{{Event: e, plan: p, query: encoding.planQuery(e)}}, visitor{s.slab, s.view, visitJSON})
	return s.placement, err
}

// route sets the placement of a table.
func (s *Series) route(t *event.Table) error {
	if t == s.table {
		return nil
	}
	planner := s.writer.encoding.planner
	to, err := planner.route(t)
	s.table = nil
	s.toJSON = nil
	s.placement = Placement{Topic: to.Topic, KeyField: to.KeyField}
	if planner.c.rules.IsOutbox(t) {
		s.placement = Placement{Outbox: true}
		s.placement.Topic, err = planner.outboxTopics(t)
	}
	if err == nil {
		s.table = t
	}
	return err
}

// FilterWarnings returns the warnings about a table's conditions. Preview reports their errors.
func (v *Previewer) FilterWarnings(t *event.Table) []transform.Warning {
	f, _ := v.encoder.c.rules.Filter(t, v.EarlierFilters)
	return f.Warnings()
}

// RemovedGenerated describes the generated columns that the sink removes because of their inputs.
func (v *Previewer) RemovedGenerated(t *event.Table) []string { return v.encoder.c.rules.Generated(t) }

// KeySample is where a sink publishes one row.
type KeySample struct {
	Topic     string
	Key       string // Avro starts with its schema
	Partition int32
}

// SampleKeys places some arbitrary rows of a table, ignoring filters. Comparing the
// results of two previewers shows whether a change of settings moves keys. There are
// none for an outbox table.
func (v *Previewer) SampleKeys(ctx context.Context, t *event.Table) (samples []KeySample, err error) {
	s := v.encoding()
	s.planner.sampling = true
	s.planner.useFormat(false, 0) // the samples need not fit
	p, err := s.planner.of(ctx, t)
	if err != nil || p.outbox != nil {
		return nil, err
	}
	x := s.NewWriter(ctx)
	x.s = new(Slab)
	for n := range sqlvalue.Samples {
		r := sampleRow(p.keyed, n)
		o := outgoing{e: r.Event, r: r, p: p, to: &p.to, content: tombstoneContent} // only the key matters
		if o.key, err = x.key(r, p); err == nil {
			err = x.shape(&o)
		}
		if err != nil {
			return nil, err
		}
		m := x.put(&o, o.to, noValue, 0, sink.Header{}).Decode(&v.view)
		if m.Schema.IsKeyValue() {
			m.Key = base64.StdEncoding.AppendEncode(nil, m.Key)
		}
		samples = append(samples, KeySample{m.Topic, p.to.schemas.Key.Definition + string(m.Key), m.Partition})
	}
	return samples, nil
}

// encoding starts afresh, so that each call sees the current partition counts.
func (v *Previewer) encoding() *Encoding {
	topics := &previewTopics{sink: v.encoder.o.Sink, outbox: map[string][]string{}, forms: &v.KeyForms, columns: v.FilterColumns}
	s := v.encoder.newEncoding(topics, Start{Epoch: 1, UniqueKeys: v.uniqueKeys, EarlierFilters: v.EarlierFilters,
		Safeguards: Safeguards{All: v.encoder.o.Safeguards}})
	s.planner.previewing = true
	return s
}

// visitor is an Output that shows messages and discards them.
type visitor struct {
	slab  *Slab
	view  *sink.Message
	visit func(*sink.Message)
}

func (v visitor) Next() *Slab {
	v.slab.Reset()
	return v.slab
}

func (v visitor) Emit() bool {
	for i := range v.slab.Len() {
		v.visit(v.slab.At(i).Decode(v.view))
	}
	return true
}

// previewTopics implements Topics for a sink that has neither saved state nor
// published messages. All schema IDs are 0.
type previewTopics struct {
	sink    sink.Sink
	outbox  map[string][]string // topics by rule
	forms   *keyform.Set
	columns map[string]Sighting
}

func (t *previewTopics) HadColumn(_ *event.Event, key string, _ bool) bool {
	return t.columns[key] != Sighting{}
}

func (t *previewTopics) KeyForms(use func(*keyform.Set) bool) { use(t.forms) }

func (t *previewTopics) Partitions(ctx context.Context, topic string) (int32, error) {
	return t.sink.Partitions(ctx, topic)
}

func (t *previewTopics) Limit(ctx context.Context, topic string) (int, error) {
	return t.sink.(sink.Broker).MessageLimit(ctx, topic)
}

func (t *previewTopics) AddOutboxTopic(rule, topic string, check func(used []string) error) error {
	if slices.Contains(t.outbox[rule], topic) {
		return nil
	}
	err := check(t.outbox[rule])
	if err == nil {
		t.outbox[rule] = append(t.outbox[rule], topic)
	}
	return err
}

func (*previewTopics) Published(context.Context, string, int32) (Published, error)   { return nil, nil }
func (*previewTopics) SchemaID(context.Context, string, codec.Schema) (int32, error) { return 0, nil }
func (*previewTopics) PinKeySchema(_ string, id int32) int32                         { return id }
func (*previewTopics) RegisterText(context.Context, string, *sink.Schema) error      { return nil }
func (*previewTopics) KeyChanged(context.Context, event.Drift) error                 { return nil }
func (*previewTopics) Used(string) bool                                              { return false }
func (*previewTopics) Withhold(Withheld, bool)                                       {}

// OptionalColumns returns the columns that filters with if_exists look for in t.
func (v *Previewer) OptionalColumns(t *event.Table) []transform.OptionalColumn {
	return v.encoder.c.rules.OptionalColumns(t)
}
