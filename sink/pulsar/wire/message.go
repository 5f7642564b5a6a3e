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

	// Source is encoded anew for each attempt, so it must not change until its receipt, or until
	// [Producer.Stop] or [Producer.Close] returns. Its key must be UTF-8 unless the key has a schema.
	Source *sink.Message

	Size int // the result of [Size]; Send replaces it with the size in a batch

	// SchemaVersion may be nil. Only messages with the same pointer share a batch.
	SchemaVersion *SchemaVersion
}

// NewMessage returns a message with nothing but a payload.
func NewMessage(id int64, payload []byte) Message {
	src := &sink.Message{Value: payload}
	return Message{ID: id, Source: src, Size: Size(src, id)}
}

// Size returns the size of a message's metadata and payload as the broker
// sees them without compression, less what is the same for all messages of a
// producer (PulsarApi.proto, MessageMetadata). Of two messages of a producer the
// one with the larger Size is the larger on the wire.
func Size(m *sink.Message, id int64) int {
	n := protowire.SizeBytes(len(m.Value)) + protowire.SizeVarint(uint64(id)) + entryKeySize(m)
	if m.Value == nil {
		n += 3 // null_value
	}
	for i := range m.Headers {
		h := &m.Headers[i]
		if size := shortHeaderSize(h); size < 1<<7 {
			n += 2 + size
		} else {
			n += 1 + protowire.SizeBytes(headerSize(h))
		}
	}
	return n
}

// appendMetadata appends the fields of MessageMetadata that describe an unbatched message.
func appendMetadata(b []byte, m *sink.Message) []byte {
	b = appendHeaders(b, metadataProperties, m.Headers)
	b = appendEntryKey(b, m)
	if m.Time > 0 {
		b = appendNum(b, metadataEventTime, uint64(m.Time))
	}
	if m.Value == nil {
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
		start := len(b)
		b = append(b, 0, 0, 0, 0)
		b = appendHeaders(b, singleProperties, m.Headers)
		b = appendKey(b, singlePartitionKey, singlePartitionKeyB64Encoded, m)
		b = binary.AppendUvarint(append(b, singlePayloadSize<<3), uint64(len(m.Value)))
		if m.Time > 0 {
			b = binary.AppendUvarint(append(b, singleEventTime<<3), uint64(m.Time))
		}
		b = binary.AppendUvarint(append(b, singleSequenceID<<3), uint64(msgs[i].ID))
		if m.Value == nil {
			b = append(b, singleNullValue<<3, 1)
		}
		binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-4))
		b = append(b, m.Value...)
	}
	return b
}

// batchedSize returns the number of bytes that m adds to a batch. That is its Size, with the
// parts that it omits, and with tags of one byte for the two flags.
func (m *Message) batchedSize() int {
	src := m.Source
	size := m.Size + 4 + 2 // the metadata size, and the tags of payload_size and sequence_id
	if src.Time > 0 {
		size += 1 + protowire.SizeVarint(uint64(src.Time))
	}
	if src.Value == nil {
		size--
	}
	if len(src.Key) > 0 && src.Schema.IsKeyValue() {
		size--
	}
	return size
}

// appendHeaders appends a KeyValue for each header. n is below 16.
func appendHeaders(b []byte, n protowire.Number, headers []sink.Header) []byte {
	tag := byte(n<<3 | lengthDelimited)
	for i := range headers {
		h := &headers[i]
		if size := shortHeaderSize(h); size < 1<<7 {
			b = append(b, tag, byte(size), propertyKey<<3|lengthDelimited, byte(len(h.Name)))
			b = append(append(b, h.Name...), propertyValue<<3|lengthDelimited, byte(len(h.Value)))
			b = append(b, h.Value...)
			continue
		}
		b = protowire.AppendVarint(append(b, tag), uint64(headerSize(h)))
		b = appendText(b, propertyKey, h.Name)
		b = appendData(b, propertyValue, h.Value)
	}
	return b
}

// headerSize returns the size of a KeyValue's fields.
func headerSize(h *sink.Header) int {
	return 2 + protowire.SizeBytes(len(h.Name)) + protowire.SizeBytes(len(h.Value))
}

// shortHeaderSize equals headerSize if it is below 128, because all lengths then take one byte.
func shortHeaderSize(h *sink.Header) int { return 4 + len(h.Name) + len(h.Value) }

// appendEntryKey appends the key as fields of MessageMetadata.
func appendEntryKey(b []byte, m *sink.Message) []byte {
	return appendKey(b, metadataPartitionKey, metadataPartitionKeyB64Encoded, m)
}

// appendKey appends the key as field n, which is below 16. A key with a schema travels in
// base64, which the field flag indicates.
func appendKey(b []byte, n, flag protowire.Number, m *sink.Message) []byte {
	if len(m.Key) == 0 {
		return b
	}
	b = append(b, byte(n<<3|lengthDelimited))
	if !m.Schema.IsKeyValue() {
		return append(binary.AppendUvarint(b, uint64(len(m.Key))), m.Key...)
	}
	b = protowire.AppendVarint(b, uint64(base64.StdEncoding.EncodedLen(len(m.Key))))
	b = base64.StdEncoding.AppendEncode(b, m.Key)
	return appendBool(b, flag, true)
}

// entryKeySize returns the number of bytes that appendEntryKey appends.
func entryKeySize(m *sink.Message) int {
	switch {
	case len(m.Key) == 0:
		return 0
	case !m.Schema.IsKeyValue():
		return 1 + protowire.SizeBytes(len(m.Key))
	}
	return 1 + protowire.SizeBytes(base64.StdEncoding.EncodedLen(len(m.Key))) + 3 // partition_key_b64_encoded
}
