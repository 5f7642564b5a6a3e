package encode

import (
	"slices"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/avro"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
)

// Kafka Connect schemas of Debezium's heartbeats and transaction metadata.
const (
	structStart = `{"type":"struct","fields":[`
	structName  = `],"optional":false,"name":"io.debezium.connector.common.`
	structEnd   = `","version":1}`
	timeField   = `{"type":"int64","optional":false,"field":"ts_ms"}`
	idField     = `{"type":"string","optional":false,"field":"id"}`

	heartbeatKeySchema   = structStart + `{"type":"string","optional":false,"field":"serverName"}` + structName + "ServerNameKey" + structEnd
	heartbeatValueSchema = structStart + timeField + structName + "Heartbeat" + structEnd

	transactionKeySchema   = structStart + idField + structName + "TransactionMetadataKey" + structEnd
	transactionValueSchema = structStart + `{"type":"string","optional":false,"field":"status"},` + idField +
		`,{"type":"int64","optional":true,"field":"event_count"},{"type":"array","items":` + structStart +
		`{"type":"string","optional":false,"field":"data_collection"},{"type":"int64","optional":false,"field":"event_count"}],` +
		`"optional":true,"name":"event.collection","version":1},"optional":true,"field":"data_collections"},` +
		timeField + structName + "TransactionMetadataValue" + structEnd
)

// appendConnect appends a JSON payload, wrapped with its schema if withSchema is set.
func appendConnect(dst, payload []byte, schema string, withSchema bool) []byte {
	if !withSchema {
		return append(dst, payload...)
	}
	dst = append(append(append(dst, `{"schema":`...), schema...), `,"payload":`...)
	return append(append(dst, payload...), '}')
}

// connectFormat writes heartbeats or transaction metadata as Connect's converters would.
type connectFormat struct {
	Schemas
	framing
	keySchema, valueSchema string
	keyType, valueType     *avro.Type
}

// newConnectFormat returns a format whose framing has only the schemas.
func newConnectFormat(s Schemas, keySchema, valueSchema string) *connectFormat {
	f := &connectFormat{Schemas: s, keySchema: keySchema, valueSchema: valueSchema,
		keyType: avro.MustParseConnect([]byte(keySchema)), valueType: avro.MustParseConnect([]byte(valueSchema))}
	if s.AvroKey {
		f.schemas.Key = codec.Schema{Name: f.keyType.FullName(), Definition: f.keyType.Definition(), Key: true}
	}
	if s.AvroValue {
		f.schemas.Value = codec.Schema{Name: f.valueType.FullName(), Definition: f.valueType.Definition()}
	}
	return f
}

// appendKey appends a key whose only field is a string.
func (f *connectFormat) appendKey(dst, text []byte) []byte {
	field := f.keyType.Fields[0].Field
	switch {
	case f.AvroKey:
		return avro.AppendBytes(append(dst, f.keyPrefix...), text)
	case f.StringKey:
		return append(append(append(dst, "Struct{"+field+"="...), text...), '}')
	}
	// The end of dst serves as scratch space for the payload.
	start := len(dst)
	dst = append(jsonwrite.AppendString(append(dst, `{"`+field+`":`...), text), '}')
	return slices.Delete(appendConnect(dst, dst[start:], f.keySchema, f.Key), start, len(dst))
}

// appendValue appends a value that is given as JSON.
func (f *connectFormat) appendValue(dst, payload []byte) []byte {
	if !f.AvroValue {
		return appendConnect(dst, payload, f.valueSchema, f.Value)
	}
	dst = append(dst, f.valuePrefix...)
	return f.valueType.Transcode(append(dst, payload...), len(dst))
}
