package factory

import (
	"context"
	"errors"
	"strings"
	"sync"

	"github.com/binlogmq/binlogmq/bridge/schemaregistry"
	"github.com/binlogmq/binlogmq/codec/debezium"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/avro"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/envelope"
	"github.com/binlogmq/binlogmq/sink"
)

// Layout describes values that are bare rows.
type Layout struct {
	Added        []string // fields that are not columns
	Deleted      string   // the field that flags a deleted row, if any
	DropsDeletes bool     // a delete leaves no trace in the topic
}

// FlatLayout returns the layout of a sink's values, or nil if they are envelopes.
func FlatLayout(s *config.Sink) *Layout {
	l := new(Layout)
	switch u := s.Debezium.Unwrap; {
	case s.Codec == "flat":
		for _, name := range s.Flat.Metadata {
			l.Added = append(l.Added, *s.Flat.Prefix+name)
		}
		if l.DropsDeletes = s.Flat.Deletes == "drop"; s.Flat.Deletes == "flag" {
			l.Deleted = *s.Flat.Prefix + "deleted"
		}
	case u != nil && s.FollowsDebezium():
		fields, _ := envelope.ParseAll(u.Fields, *u.FieldPrefix) // the configuration is valid
		for _, f := range fields {
			l.Added = append(l.Added, f.Name)
		}
		if l.DropsDeletes = u.Deletes == "drop" && !*s.Tombstones; strings.HasPrefix(u.Deletes, "rewrite") {
			l.Deleted = debezium.DeletedField
		}
	default:
		return nil
	}
	if l.Deleted != "" {
		l.Added = append(l.Added, l.Deleted)
	}
	return l
}

// DropsDeletes reports whether a delete leaves no trace in a sink's topics.
func DropsDeletes(s *config.Sink) bool {
	flat := FlatLayout(s)
	return flat != nil && flat.DropsDeletes
}

// AvroDecoder converts published messages to the JSON that a previewer shows.
// Errors have a code only if a schema could not be fetched. It registers
// nothing, and is safe for concurrent use.
type AvroDecoder struct {
	registry    *schemaregistry.Client // nil on Pulsar
	store       sink.SchemaStore       // nil on Kafka
	avroKeys    bool
	decoders    sync.Map // *avro.Decoder by ID, or by topic and version
	definitions sync.Map // schema texts, with the same keys
}

var errNotAvro = errors.New("the message refers to no Avro schema")

// NewAvroDecoder returns nil unless the sink's codec is avro.
func NewAvroDecoder(s *config.Sink, out sink.Sink) (_ *AvroDecoder, err error) {
	if s.Codec != "avro" {
		return nil, nil
	}
	d := &AvroDecoder{avroKeys: s.Debezium.KeyConverter == "avro"}
	d.store, _ = out.(sink.SchemaStore)
	d.registry, err = NewRegistry(s)
	return d, err
}

// Key decodes a key. It returns keys in other formats unchanged.
func (d *AvroDecoder) Key(ctx context.Context, key []byte) ([]byte, error) {
	if _, _, framed := avro.CutPrefix(key); !framed || !d.avroKeys {
		return key, nil
	}
	return d.Value(ctx, "", key, nil)
}

// Value decodes a value. topic and version are those of a Pulsar message.
func (d *AvroDecoder) Value(ctx context.Context, topic string, value, version []byte) ([]byte, error) {
	switch id, data, framed := avro.CutPrefix(value); {
	case len(value) == 0:
		return nil, nil
	case d.registry != nil && framed:
		return d.decode(id, data, func() (string, error) { return d.registry.Definition(ctx, id) })
	case d.store != nil && len(version) > 0:
		return d.decode([2]string{topic, string(version)}, value, func() (string, error) { return d.store.SchemaDefinition(ctx, topic, version) })
	}
	return nil, errNotAvro
}

// Definition returns the schema of a key or value that was decoded, or "".
func (d *AvroDecoder) Definition(topic string, data, version []byte) string {
	var schema any = [2]string{topic, string(version)}
	if id, _, framed := avro.CutPrefix(data); framed && d.registry != nil {
		schema = id
	}
	stored, _ := d.definitions.Load(schema)
	definition, _ := stored.(string)
	return definition
}

func (d *AvroDecoder) decode(schema any, data []byte, fetch func() (string, error)) ([]byte, error) {
	decoder, known := d.decoders.Load(schema)
	if !known {
		definition, err := fetch()
		if err != nil {
			return nil, err
		}
		if definition != "" { // a deleted schema is also fetched only once
			decoder, err = avro.NewDecoder(definition)
		}
		if err != nil {
			return nil, err
		}
		d.definitions.Store(schema, definition)
		d.decoders.Store(schema, decoder)
	}
	if decoder == nil {
		return nil, errNotAvro
	}
	return decoder.(*avro.Decoder).JSON(data)
}
