package wire

import (
	"encoding/base64"
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/binlogmq/binlogmq/sink"
)

// Message is a message to send.
type Message struct {
	ID int64

	// Source is encoded again for each attempt, so it must not change until its receipt, or until
	// [Producer.Stop] or [Producer.Close] returns. Its key must be UTF-8 unless the key has a schema.
	Source sink.Ref

	Size int // the result of [Size]; Send replaces it with the size in a batch

	// SchemaVersion may be nil. Only messages with the same pointer share a batch.
	SchemaVersion *SchemaVersion
}

// NewMessage returns a message with nothing but a payload.
func NewMessage(id int64, payload []byte) Message {
	src := sink.NewSlab(sink.Message{Value: payload}).At(0)
	return Message{ID: id, Source: src, Size: Size(src, id)}
}

// Size returns the size of a message's metadata and payload as the broker
// sees them without compression, less what is the same for all messages of a
// producer (PulsarApi.proto, MessageMetadata). Of two messages of a producer the
// one with the larger Size is the larger on the wire.
func Size(m sink.Ref, id int64) int {
	key, value := m.Key(), m.Value()
	n := protowire.SizeBytes(len(value)) + protowire.SizeVarint(uint64(id)) + keySize(key, m.Schema())
	if value == nil {
		n += 3 // null_value
	}
	if text := m.Size() - len(key) - len(value); shortHeaderBytes+text < 1<<7 { // so each header is short
		return n + text + m.HeaderCount()*(2+shortHeaderBytes)
	}
	for name, value := range m.Headers() {
		n += 1 + protowire.SizeBytes(headerSize(name, value))
	}
	return n
}

// appendMetadata appends the fields of MessageMetadata that describe an unbatched message.
func appendMetadata(b []byte, m sink.Ref) []byte {
	b = appendHeaders(b, metadataProperties, m)
	b = appendEntryKey(b, m)
	if time := m.Info().Time; time > 0 {
		b = appendNum(b, metadataEventTime, uint64(time))
	}
	if m.Value() == nil {
		b = appendBool(b, metadataNullValue, true)
	}
	return b
}

// appendBatch appends the payload of a batch. Each message takes [Message.batchedSize] bytes:
//
//	[metadata size][SingleMessageMetadata][value]
func appendBatch(b []byte, msgs []Message) []byte {
	for i := range msgs {
		m := msgs[i].Source
		value, time := m.Value(), m.Info().Time
		start := len(b)
		b = append(b, 0, 0, 0, 0)
		b = appendHeaders(b, singleProperties, m)
		b = appendKey(b, singlePartitionKey, singlePartitionKeyB64Encoded, m)
		b = binary.AppendUvarint(append(b, singlePayloadSize<<3), uint64(len(value)))
		if time > 0 {
			b = binary.AppendUvarint(append(b, singleEventTime<<3), uint64(time))
		}
		b = binary.AppendUvarint(append(b, singleSequenceID<<3), uint64(msgs[i].ID))
		if value == nil {
			b = append(b, singleNullValue<<3, 1)
		}
		binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-4))
		b = append(b, value...)
	}
	return b
}

// batchedSize returns the number of bytes that m adds to a batch. That is its Size, with the
// parts that it omits, and with tags of one byte for the two flags.
func (m *Message) batchedSize() int {
	src := m.Source
	size := m.Size + 4 + 2 // the metadata size, and the tags of payload_size and sequence_id
	if time := src.Info().Time; time > 0 {
		size += 1 + protowire.SizeVarint(uint64(time))
	}
	if src.Value() == nil {
		size--
	}
	if src.Schema().IsKeyValue() && len(src.Key()) > 0 {
		size--
	}
	return size
}

// appendHeaders appends a KeyValue for each header. n is below 16.
func appendHeaders(b []byte, n protowire.Number, m sink.Ref) []byte {
	tag := byte(n<<3 | lengthDelimited)
	for name, value := range m.Headers() {
		if size := shortHeaderBytes + len(name) + len(value); size < 1<<7 {
			b = append(b, tag, byte(size), propertyKey<<3|lengthDelimited, byte(len(name)))
			b = append(append(b, name...), propertyValue<<3|lengthDelimited, byte(len(value)))
			b = append(b, value...)
			continue
		}
		b = appendProperty(b, n, name, value)
	}
	return b
}

// appendProperty appends a KeyValue of any size as field n, which is below 16.
func appendProperty(b []byte, n protowire.Number, name, value []byte) []byte {
	b = protowire.AppendVarint(append(b, byte(n<<3|lengthDelimited)), uint64(headerSize(name, value)))
	return appendData(appendData(b, propertyKey, name), propertyValue, value)
}

// headerSize returns the size of a KeyValue's fields.
func headerSize(name, value []byte) int {
	return 2 + protowire.SizeBytes(len(name)) + protowire.SizeBytes(len(value))
}

// shortHeaderBytes are the tags and lengths in a headerSize below 128, where all lengths take one byte.
const shortHeaderBytes = 4

// appendEntryKey appends the key as fields of MessageMetadata.
func appendEntryKey(b []byte, m sink.Ref) []byte {
	return appendKey(b, metadataPartitionKey, metadataPartitionKeyB64Encoded, m)
}

// appendKey appends the key as field n, which is below 16. A key with a schema travels in
// base64, which the field flag indicates.
func appendKey(b []byte, n, flag protowire.Number, m sink.Ref) []byte {
	key := m.Key()
	if len(key) == 0 {
		return b
	}
	b = append(b, byte(n<<3|lengthDelimited))
	if !m.Schema().IsKeyValue() {
		return append(binary.AppendUvarint(b, uint64(len(key))), key...)
	}
	b = protowire.AppendVarint(b, uint64(base64.StdEncoding.EncodedLen(len(key))))
	b = base64.StdEncoding.AppendEncode(b, key)
	return appendBool(b, flag, true)
}

// entryKeySize returns the number of bytes that appendEntryKey appends.
func entryKeySize(m sink.Ref) int { return keySize(m.Key(), m.Schema()) }

func keySize(key []byte, schema *sink.Schema) int {
	switch {
	case len(key) == 0:
		return 0
	case !schema.IsKeyValue():
		return 1 + protowire.SizeBytes(len(key))
	}
	return 1 + protowire.SizeBytes(base64.StdEncoding.EncodedLen(len(key))) + 3 // partition_key_b64_encoded
}
