package verify

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/avro"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
)

// decode reads a published message. The value is nil if it is not in the sink's
// format. An error means that a schema is unavailable.
func (f *format) decode(ctx context.Context, topic string, r *sink.Record) (*message.Key, *message.Value, error) {
	key, err := f.decodeKey(ctx, topic, r)
	if err != nil {
		return nil, nil, err
	}
	value, err := f.decodeValue(ctx, topic, r)
	return key, value, err
}

// unknownSchema is the message.Key.Avro of a key that cannot be decoded.
const unknownSchema = "?"

func (f *format) decodeKey(ctx context.Context, topic string, r *sink.Record) (*message.Key, error) {
	if f.avro == nil {
		return f.Key(r.Key), nil
	}
	text, err := f.avro.Key(ctx, r.Key)
	if err != nil && errcode.Of(err) != "" {
		return nil, err
	}
	if err != nil {
		key := f.Key(r.Key)
		key.Avro = unknownSchema
		return key, nil
	}
	key := f.Key(text)
	f.typesOf(f.avro.Definition(topic, r.Key, nil)).applyToKey(key)
	return key, nil
}

func (f *format) decodeValue(ctx context.Context, topic string, r *sink.Record) (*message.Value, error) {
	if f.avro == nil {
		value, _ := f.Value(r.Value)
		return value, nil
	}
	text, err := f.avro.Value(ctx, topic, r.Value, r.SchemaVersion)
	if err != nil {
		if errcode.Of(err) == "" {
			err = nil
		}
		return nil, err
	}
	value, _ := f.Value(text)
	if value != nil {
		f.typesOf(f.avro.Definition(topic, r.Value, r.SchemaVersion)).Apply(value.Row)
	}
	return value, nil
}

// avroSchema has what the conversion from Avro to JSON loses.
type avroSchema struct {
	*message.Types
	signature string
}

func (s avroSchema) applyToKey(key *message.Key) {
	s.Apply(key.Fields)
	key.Avro = s.signature
}

func (f *format) typesOf(definition string) avroSchema {
	s, ok := f.avroTypes[definition]
	if !ok {
		s = avroSchema{message.ParseTypes([]byte(definition)), avro.Signature(definition)}
		f.avroTypes[definition] = s
	}
	return s
}

// previewVisitor receives a message that a row would produce. Its arguments are valid during the call.
type previewVisitor func(*sink.Message, *message.Key, *message.Value) error

// preview visits the messages that rows would produce, decoded like published ones.
func (f *format) preview(ctx context.Context, previewer *encode.Previewer, rows *event.Event, visit previewVisitor) error {
	return f.newPreviews(ctx, previewer).of(rows, visit)
}

// previews is preview for many events, whose tables it plans once. It must not outlast the format's partition counts.
type previews struct {
	format   *format
	series   *encode.Series
	unmasked bool
	keysOnly bool // values are not decoded, and visitors get nil
	verbatim bool // an insert's value may have only RowText
}

func (f *format) newPreviews(ctx context.Context, previewer *encode.Previewer) *previews {
	return &previews{format: f, series: previewer.NewSeries(ctx), unmasked: previewer == f.unmasked}
}

func (p *previews) of(rows *event.Event, visit previewVisitor) (failed error) {
	f := p.format
	var keyTypes, valueTypes avroSchema
	if f.avro != nil {
		to, err := p.series.Preview(&event.Event{Table: rows.Table}, nil)
		if err != nil {
			return err
		}
		keyTypes, valueTypes = f.typesOf(to.Schemas.Key.Definition), f.typesOf(to.Schemas.Value.Definition)
	}
	decode := f.Value
	if p.verbatim {
		decode = f.InsertText
	} else if rows.Op == event.Insert {
		decode = f.Insert
	}
	_, err := p.series.Preview(rows, func(m *sink.Message) {
		var value *message.Value
		if failed == nil && !p.keysOnly {
			value, failed = decode(m.Value)
		}
		if failed != nil {
			return
		}
		if value != nil {
			valueTypes.Apply(value.Row)
		}
		key := f.Key(m.Key)
		keyTypes.applyToKey(key)
		failed = visit(m, key, value)
	})
	if stop, ok := errors.AsType[*encode.StopError](err); ok && p.unmasked {
		stop.Key = "" // this previewer lacks the rules that protect it
	}
	if err != nil {
		return err
	}
	return failed
}
