package wire

import (
	"encoding/base64"
	"encoding/binary"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/binlogmq/binlogmq/sink"
)

const (
	chunkBytes = 64 << 10
	keepBuffer = 1 << 20 // larger buffers are not kept for the next use
)

// Message is an encoded message. It is immutable and may be copied.
type Message struct {
	ID int64

	// SchemaVersion may be nil. Only messages with the same pointer share a batch.
	SchemaVersion *SchemaVersion

	// Unbatched: fields of MessageMetadata, then the payload. Batched: the length of the
	// SingleMessageMetadata, itself, and the payload.
	// Then, batched only, the field partition_key of MessageMetadata, for a batch's own.
	data []byte
	meta int32 // bytes before the payload
	key  int32 // bytes after the payload
}

// Size returns the number of bytes that the message adds to an entry.
func (m *Message) Size() int { return len(m.data) - int(m.key) }

func (m *Message) body() []byte { return m.data[:m.Size()] }

// Encoder encodes messages. The zero value suits unbatched producers. It is not
// safe for concurrent use.
type Encoder struct {
	Batching bool // for producers with that option

	chunk []byte // shared by many messages; the garbage collector frees it with the last
}

// Encode fills dst from src. dst keeps no reference to src's buffers. A key that is not
// UTF-8, or has a schema, travels in base64, marked as such (partition_key_b64_encoded).
func (e *Encoder) Encode(dst *Message, id int64, src *sink.Message) {
	const field = 8 // bound of tag and length, or of a flag
	room := len(src.Value) + len(src.Key)*4 + 12*field
	for i := range src.Headers {
		room += len(src.Headers[i].Name) + len(src.Headers[i].Value) + 3*field
	}
	if cap(e.chunk)-len(e.chunk) < room {
		if room > chunkBytes/4 {
			b := make([]byte, 0, room)
			e.encode(dst, b, id, src)
			return
		}
		e.chunk = make([]byte, 0, chunkBytes)
	}
	e.chunk = e.encode(dst, e.chunk, id, src)
}

// encode appends to b and returns it.
func (e *Encoder) encode(dst *Message, b []byte, id int64, src *sink.Message) []byte {
	*dst = Message{ID: id}
	start := len(b)
	if !e.Batching {
		for i := range src.Headers {
			b = appendHeader(b, metadataProperties, &src.Headers[i])
		}
		b = appendKey(b, metadataPartitionKey, metadataPartitionKeyB64Encoded, src)
		if src.Time > 0 {
			b = appendNum(b, metadataEventTime, uint64(src.Time))
		}
		if src.Value == nil {
			b = appendBool(b, metadataNullValue, true)
		}
		dst.meta = int32(len(b) - start)
		b = append(b, src.Value...)
		dst.data = b[start:len(b):len(b)]
		return b
	}
	b = append(b, 0, 0, 0, 0)
	for i := range src.Headers {
		b = appendHeader(b, singleProperties, &src.Headers[i])
	}
	b = appendKey(b, singlePartitionKey, singlePartitionKeyB64Encoded, src)
	b = appendNum(b, singlePayloadSize, uint64(len(src.Value)))
	if src.Time > 0 {
		b = appendNum(b, singleEventTime, uint64(src.Time))
	}
	b = appendNum(b, singleSequenceID, uint64(id))
	if src.Value == nil {
		b = appendBool(b, singleNullValue, true)
	}
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-4))
	dst.meta = int32(len(b) - start)
	b = append(b, src.Value...)
	at := len(b)
	b = appendKey(b, metadataPartitionKey, metadataPartitionKeyB64Encoded, src)
	dst.key = int32(len(b) - at)
	dst.data = b[start:len(b):len(b)]
	return b
}

// appendHeader appends a KeyValue.
func appendHeader(b []byte, n protowire.Number, h *sink.Header) []byte {
	if size := 4 + len(h.Name) + len(h.Value); size < 1<<7 { // all lengths are of one byte
		b = append(b, byte(n<<3|lengthDelimited), byte(size), propertyKey<<3|lengthDelimited, byte(len(h.Name)))
		b = append(append(b, h.Name...), propertyValue<<3|lengthDelimited, byte(len(h.Value)))
		return append(b, h.Value...)
	}
	b = protowire.AppendTag(b, n, protowire.BytesType)
	b = protowire.AppendVarint(b, uint64(2+protowire.SizeBytes(len(h.Name))+protowire.SizeBytes(len(h.Value))))
	b = appendText(b, propertyKey, h.Name)
	return appendData(b, propertyValue, h.Value)
}

func appendKey(b []byte, n, flag protowire.Number, m *sink.Message) []byte {
	key := m.Key
	if len(key) == 0 {
		return b
	}
	if !m.Schema.IsKeyValue() && utf8.Valid(key) {
		return appendData(b, n, key)
	}
	b = protowire.AppendTag(b, n, protowire.BytesType)
	b = protowire.AppendVarint(b, uint64(base64.StdEncoding.EncodedLen(len(key))))
	b = base64.StdEncoding.AppendEncode(b, key)
	return appendBool(b, flag, true)
}

// NewMessage returns a message of an unbatched producer with nothing but a payload.
func NewMessage(id int64, payload []byte) (m Message) {
	new(Encoder).Encode(&m, id, &sink.Message{Value: payload})
	return m
}
