package pulsar

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/sink"
)

var typeNames = map[sink.SchemaType]string{
	sink.AvroSchema: "Avro", sink.JSONSchema: "JSON", sink.StringSchema: "string", sink.BytesSchema: "bytes", sink.OtherSchema: "foreign",
}

func describeType(s sink.Schema) string {
	switch {
	case s == sink.Schema{}:
		return "no schema"
	case s.IsKeyValue():
		return fmt.Sprintf("a KeyValue schema with %s keys and %s values", typeNames[s.Key.Type], typeNames[s.Type])
	case s.Type == sink.AvroSchema:
		return "an Avro schema"
	}
	return "a " + typeNames[s.Type] + " schema"
}

func isText(t sink.SchemaType) bool { return t != sink.AvroSchema && t != sink.OtherSchema }

// sameEncoding reports whether the readers of a topic's schema can decode messages of the type of own.
func sameEncoding(topic, own sink.Schema) bool {
	binaryKeys := topic.IsKeyValue() && !isText(topic.Key.Type)
	if binaryKeys || topic.IsKeyValue() != own.IsKeyValue() {
		return false
	}
	bothText := isText(topic.Type) && isText(own.Type)
	return bothText || topic.Type == own.Type
}

func typeConflict(topic, own sink.Schema) string {
	return fmt.Sprintf("the topic has %s, but the sink's messages have %s", describeType(topic), describeType(own))
}

// typeConflictFix does not offer to delete a KeyValue schema, because each row would then have two keys.
func typeConflictFix(topic, own sink.Schema) string {
	switch {
	case topic.IsKeyValue() && !own.IsKeyValue():
		return "set pulsar.schema: key_value, or publish to a new topic"
	case own.IsKeyValue():
		return "publish to a new topic"
	}
	return "publish to a new topic, choose the codec and pulsar.schema that match, or run pulsar-admin schemas delete on the topic"
}

// checkSchemaType reports a topic whose consumers expect another encoding. That is a warning,
// because a policy can make the broker accept any schema.
func (c *checker) checkSchemaType(ctx context.Context, name topicName) {
	latest, err := c.LatestSchema(ctx, name.full)
	if err != nil {
		c.warnOf(name.full, fmt.Errorf("the schema is not checked: %w", errcode.Quote(err)))
		return
	}
	silence.Progress(ctx)
	if latest == (sink.Schema{}) {
		return
	}
	var own sink.Schema
	effect := ", so typed consumers can fail, and AUTO_CONSUME returns bytes"
	if c.opt.SchemaType != nil {
		own = sink.Schema{Type: *c.opt.SchemaType, Definition: "any"}
		if c.opt.keyValue() {
			own.Key.Type = sink.JSONSchema
		}
		if sameEncoding(latest, own) {
			return
		}
		effect = ", so the sink will stop unless the topic accepts every schema"
	}
	c.warn(name.full, typeConflict(latest, own)+effect, typeConflictFix(latest, own))
}

// checkKeyEncoding rejects a message from before a switch to or from KeyValue. Its decoded key
// equals that of the row's later messages, but compaction keeps both, even after a delete.
func (p *partitionScan) checkKeyEncoding(m *sink.Record) error {
	keyValue := p.sink.opt.keyValue()
	if len(m.Key) == 0 || p.decoder.KeyInBase64 == keyValue {
		return nil
	}
	if !keyValue && !isSinkName(m.Producer) {
		return nil // other producers may have binary keys
	}
	return errcode.VerifyNotComparable.New("pulsar.schema: key_value was switched, so no update or delete replaces the older keys").
		WithFix("publish the table to a new topic")
}
