package wire

import (
	"encoding/binary"

	"github.com/binlogmq/binlogmq/sink"
)

var (
	schemaNumbers = map[sink.SchemaType]uint64{sink.StringSchema: typeString, sink.JSONSchema: typeJSON, sink.AvroSchema: typeAvro}
	schemaNames   = map[sink.SchemaType]string{sink.StringSchema: "STRING", sink.JSONSchema: "JSON", sink.AvroSchema: "AVRO", sink.BytesSchema: "BYTES"}
)

// A KeyValue schema has its types in properties. Its data are both definitions, each after its length.
const (
	keyTypeProperty   = "key.schema.type"
	valueTypeProperty = "value.schema.type"
	encodingProperty  = "kv.encoding.type"
	separated         = "SEPARATED"
)

func encodeSchema(s sink.Schema) []byte {
	b := appendText(nil, schemaName, "")
	if !s.IsKeyValue() {
		b = appendText(b, schemaSchemaData, s.Definition)
		return appendNum(b, schemaType, schemaNumbers[s.Type])
	}
	var data []byte
	for _, definition := range []string{s.Key.Definition, s.Definition} {
		data = binary.BigEndian.AppendUint32(data, uint32(len(definition)))
		data = append(data, definition...)
	}
	b = appendData(b, schemaSchemaData, data)
	b = appendNum(b, schemaType, typeKeyValue)
	for _, p := range [][2]string{{keyTypeProperty, schemaNames[s.Key.Type]}, {valueTypeProperty, schemaNames[s.Type]}, {encodingProperty, separated}} {
		b = appendProperty(b, schemaProperties, []byte(p[0]), []byte(p[1]))
	}
	return b
}

func decodeSchema(b []byte) (s sink.Schema, _ error) {
	var f fields
	if err := f.parse(b); err != nil || f.uint(schemaType) == typeNone {
		return s, err
	}
	data := f.bytes(schemaSchemaData)
	if f.uint(schemaType) != typeKeyValue {
		return sink.Schema{Definition: string(data), Type: typeOf(schemaNumbers, f.uint(schemaType))}, nil
	}
	list, err := f.appendProperties(nil, b, schemaProperties)
	if err != nil {
		return s, err
	}
	properties := map[string]string{}
	for _, p := range list {
		properties[p.Name] = string(p.Value)
	}
	if properties[encodingProperty] != separated {
		return sink.Schema{Type: sink.OtherSchema}, nil
	}
	for _, definition := range []*string{&s.Key.Definition, &s.Definition} {
		if len(data) < 4 {
			return sink.Schema{}, errMalformed
		}
		length := int(max(int32(binary.BigEndian.Uint32(data)), 0)) // -1 stands for none
		if length > len(data)-4 {
			return sink.Schema{}, errMalformed
		}
		*definition = string(data[4:][:length])
		data = data[4+length:]
	}
	s.Key.Type = typeOf(schemaNames, properties[keyTypeProperty])
	s.Type = typeOf(schemaNames, properties[valueTypeProperty])
	return s, nil
}

func typeOf[T comparable](ids map[sink.SchemaType]T, id T) sink.SchemaType {
	for t := range ids {
		if ids[t] == id {
			return t
		}
	}
	return sink.OtherSchema
}
