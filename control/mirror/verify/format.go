package verify

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/avro"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/pgname"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/units"
)

// shaper applies the sink's output settings to tables, columns and keys.
type shaper struct {
	*sinkCursor
	format *format
}

// format encodes rows as the sink does, and decodes messages.
type format struct {
	message.Decoder
	omitsNulls bool
	avro       *factory.AvroDecoder  // nil for other codecs
	avroTypes  map[string]avroSchema // by definition

	// These decide how long the previewers last. They remember which table has which topic.
	keyRule       bridge.KeyRule
	tablesVersion int64
	loads         int

	shaped     *encode.Previewer
	unmasked   *encode.Previewer // without masks, hashes and truncation
	unfiltered *encode.Previewer
	partitions map[string]int32
}

// maxFormatLoads bounds the table definitions that the previewers' codecs keep in their caches.
const maxFormatLoads = 100

// loadFormat brings the format up to date with the sink's saved state.
func (s *shaper) loadFormat(ctx context.Context) (err error) {
	if err := s.refreshState(ctx); err != nil {
		return err
	}
	rule := bridge.KeyRule(s.sink.KeyRule)
	f := s.format
	rule = rule.For(s.saved)
	if f == nil || f.keyRule != rule || f.tablesVersion != s.opts.Drift.TablesVersion() || f.loads >= maxFormatLoads {
		if f, err = s.newFormat(rule); err != nil {
			return err
		}
	}
	// A recreated Pulsar topic reuses schema versions.
	if f.avro, err = factory.NewAvroDecoder(s.sink, s.broker); err != nil {
		return err
	}
	clear(f.avroTypes)
	clear(f.partitions)
	forms := s.saved.KeyForms.Clone() // previews add to them
	for _, p := range []*encode.Previewer{f.shaped, f.unmasked, f.unfiltered} {
		p.KeyForms = forms
		p.EarlierFilters = s.saved.EarlierFilters
	}
	f.loads++
	s.format = f
	return nil
}

func (s *shaper) newFormat(rule bridge.KeyRule) (f *format, err error) {
	settings := *s.sink
	f = &format{omitsNulls: settings.Codec == "maxwell" && !*settings.Maxwell.Nulls, partitions: map[string]int32{}, avroTypes: map[string]avroSchema{}}
	if f.Format, err = messageFormat(&settings); err != nil {
		return nil, err
	}
	f.keyRule, f.tablesVersion = rule, s.opts.Drift.TablesVersion()
	previewer := func() (*encode.Previewer, error) {
		return factory.NewPreviewer(s.cfg, s.destination, &settings, rule, func(topic string) int32 { return f.partitions[topic] })
	}
	// Each row must yield one message with all its columns.
	settings.MaxMessage = 0
	settings.Maxwell.Nulls = new(true)
	settings.Headers = &[]string{}
	settings.Transactions = nil
	settings.Maxwell.CommitInfo = new(false) // only costs time
	if f.shaped, err = previewer(); err != nil {
		return nil, err
	}
	// A row that a filter drops need not fit its fields.
	settings.Debezium = settings.Debezium.WithModes()
	settings.Filters = nil
	if f.unfiltered, err = previewer(); err != nil {
		return nil, err
	}
	settings.Filters, settings.Columns = s.sink.Filters, slices.Clone(settings.Columns)
	for i := range settings.Columns {
		settings.Columns[i].Mask = nil
		settings.Columns[i].Hash = nil
		settings.Columns[i].Truncate = nil
	}
	f.unmasked, err = previewer()
	return f, err
}

func messageFormat(s *config.Sink) (f message.Format, err error) {
	switch s.Codec {
	case "canal-json":
		f = message.Format{Envelope: message.CanalJSON, Binary: s.CanalJSON.Binary, EnumOrdinals: s.CanalJSON.Enum != "label"}
	case "canal-protobuf":
		f = message.Format{Envelope: message.CanalProtobuf, Binary: "latin1", EnumOrdinals: s.CanalProtobuf.Enum != "label"}
	case "maxwell":
		f.Envelope = message.Maxwell
	case "flat":
		f.JSONStrings = s.Flat.JSONStrings
		if s.Flat.Postgres {
			f.Binary = "hex"
		}
	case "debezium", "avro":
		d, asJSON := &s.Debezium, s.Codec == "debezium" // decoded Avro has readable decimals
		f = message.Format{Envelope: message.Debezium, Connect: true, Binary: d.Binary, TimePrecision: d.Time,
			UnscaledDecimals: asJSON && d.Decimal == "precise", UnscaledUnsigned: asJSON && d.BigintUnsigned == "precise"}
		if s.AvroTypes() == "stable" {
			f.TimePrecision, f.NumericTimestamps = "microseconds", true
		}
	}
	if flat := factory.FlatLayout(s); flat != nil {
		if flat.DropsDeletes {
			return f, errcode.VerifyNotComparable.New("the sink drops deletes, so its topics keep deleted rows").WithFix("publish deletes as tombstones or flagged rows")
		}
		f.Envelope, f.Added, f.Deleted = message.Flat, flat.Added, flat.Deleted
	}
	f.TimeFormats = factory.TimeFormats(s)
	f.Zone, err = units.ParseZone(s.TimeZone)
	return f, err
}

// fieldName returns the name of a column in messages.
func (s *shaper) fieldName(column string) string {
	switch mode := s.sink.Debezium.FieldNames; {
	case s.format.Connect && mode == "avro_unicode":
		return avro.Unicode.Field(column)
	case s.format.Connect && mode == "avro", s.sink.Codec == "avro":
		return avro.Underscore.Field(column)
	case s.sink.Codec == "flat" && s.sink.Flat.Postgres:
		return pgname.Bare(column)
	}
	return column
}
