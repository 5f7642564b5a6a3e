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

	// SchemaVersion may be nil. Only messages with the same pointer share a batch.
	SchemaVersion *SchemaVersion

	size int // in a batch; set by Send
}

// NewMessage returns a message with nothing but a payload.
func NewMessage(id int64, payload []byte) Message {
	return Message{ID: id, Source: &sink.Message{Value: payload}}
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

// batchedSize returns the number of bytes that m adds to a batch. All tags take one byte.
func (m *Message) batchedSize() int {
	src := m.Source
	size := 4 + 1 + protowire.SizeBytes(len(src.Value)) + 1 + protowire.SizeVarint(uint64(m.ID))
	for i := range src.Headers {
		size += 1 + protowire.SizeBytes(headerSize(&src.Headers[i]))
	}
	size += keySize(singlePartitionKeyB64Encoded, src)
	if src.Time > 0 {
		size += 1 + protowire.SizeVarint(uint64(src.Time))
	}
	if src.Value == nil {
		size += 2
	}
	return size
}

// appendHeaders appends a KeyValue for each header. n is below 16.
func appendHeaders(b []byte, n protowire.Number, headers []sink.Header) []byte {
	tag := byte(n<<3 | lengthDelimited)
	for i := range headers {
		h := &headers[i]
		if size := 4 + len(h.Name) + len(h.Value); size < 1<<7 { // all lengths are of one byte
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

// keySize returns the number of bytes that appendKey appends.
func keySize(flag protowire.Number, m *sink.Message) int {
	switch {
	case len(m.Key) == 0:
		return 0
	case !m.Schema.IsKeyValue():
		return 1 + protowire.SizeBytes(len(m.Key))
	}
	return 1 + protowire.SizeBytes(base64.StdEncoding.EncodedLen(len(m.Key))) + protowire.SizeTag(flag) + 1
}
