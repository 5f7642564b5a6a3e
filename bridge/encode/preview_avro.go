package encode

import (
	"github.com/binlogmq/binlogmq/internal/lib/encoding/avro"
	"github.com/binlogmq/binlogmq/sink"
)

// newJSONConverter returns a function that converts a plan's Avro messages to JSON.
// Without registered schemas, nobody else could read them.
func newJSONConverter(p *plan) (func(*sink.Message), error) {
	key, err := decoderOf(p.to.schemas.Key.Definition, len(p.to.keyPrefix))
	if err != nil {
		return nil, err
	}
	value, err := decoderOf(p.to.schemas.Value.Definition, len(p.to.valuePrefix))
	if err != nil {
		return nil, err
	}
	return func(m *sink.Message) {
		m.Key, m.Value = key(m.Key), value(m.Value)
		if p.to.keyPrefix != nil && (p.partitioner == nil || p.partitioner.HashesKey()) {
			m.Partition = -1 // it depends on the schema's ID
		}
	}, nil
}

// decoderOf returns a function that leaves everything unchanged that is not data
// of the schema, such as a tombstone or a part of a split message.
func decoderOf(definition string, prefixLen int) (func([]byte) []byte, error) {
	if definition == "" {
		return func(data []byte) []byte { return data }, nil
	}
	d, err := avro.NewDecoder(definition)
	return func(data []byte) []byte {
		if len(data) > prefixLen {
			if text, err := d.JSON(data[prefixLen:]); err == nil {
				return text
			}
		}
		return data
	}, err
}
