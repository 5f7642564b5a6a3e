package wire

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/binlogmq/binlogmq/sink"
)

// maxDecompressed bounds the size that an entry may claim.
const maxDecompressed = 256 << 20

// Decoder splits entries into messages. The zero value is ready. It is not safe
// for concurrent use.
type Decoder struct {
	KeyInBase64 bool // how the broker stores the key of the visited message

	metadata, property fields
	record             sink.Record
	payload            []byte
	zstd               *zstd.Decoder
}

// metadataLayout holds field numbers, which differ between MessageMetadata and
// SingleMessageMetadata (PulsarApi.proto).
type metadataLayout struct{ properties, key, keyIsBase64 protowire.Number }

var (
	entryLayout   = metadataLayout{properties: metadataProperties, key: metadataPartitionKey, keyIsBase64: metadataPartitionKeyB64Encoded}
	batchedLayout = metadataLayout{properties: singleProperties, key: singlePartitionKey, keyIsBase64: singlePartitionKeyB64Encoded}
)

// Decode visits the messages of an entry, except those that compaction removed.
func (d *Decoder) Decode(e *Stored, visit func(*sink.Record) error) error {
	f := &d.metadata
	if err := f.parse(e.Metadata); err != nil {
		return err
	}
	d.record.Time = f.int(metadataPublishTime, 0)
	d.record.SchemaVersion = f.bytes(metadataSchemaVersion)
	payload, err := d.decompress(f.uint(metadataCompression), e.Payload, f.uint(metadataUncompressedSize))
	if err != nil {
		return fmt.Errorf("decompress entry %d:%d: %w", e.Ledger, e.Entry, err)
	}
	count := f.int(metadataNumMessagesInBatch, -1)
	if count < 0 {
		return d.emit(entryLayout, e.Metadata, payload, visit)
	}
	for range count {
		if len(payload) < 4 || uint64(binary.BigEndian.Uint32(payload)) > uint64(len(payload)-4) {
			return errMalformed
		}
		metadata := payload[4:][:binary.BigEndian.Uint32(payload)]
		payload = payload[4+len(metadata):]
		if f.parse(metadata) != nil || f.uint(singlePayloadSize) > uint64(len(payload)) {
			return errMalformed
		}
		if f.uint(singleCompactedOut) == 0 {
			if err := d.emit(batchedLayout, metadata, payload[:f.uint(singlePayloadSize)], visit); err != nil {
				return err
			}
		}
		payload = payload[f.uint(singlePayloadSize):]
	}
	return nil
}

// emit visits one message. d.metadata has parsed metadata, so it is well formed.
func (d *Decoder) emit(layout metadataLayout, metadata, value []byte, visit func(*sink.Record) error) (err error) {
	m := &d.record
	m.Key, m.Value = d.metadata.bytes(layout.key), value
	d.KeyInBase64 = d.metadata.uint(layout.keyIsBase64) != 0
	if d.KeyInBase64 {
		if m.Key, err = base64.StdEncoding.AppendDecode(nil, m.Key); err != nil {
			return errMalformed
		}
	}
	m.Headers, err = d.property.appendProperties(m.Headers[:0], metadata, layout.properties)
	if err != nil {
		return err
	}
	return visit(m)
}

// appendProperties reads a repeated field of a well-formed message, with f as scratch space.
func (f *fields) appendProperties(dst []sink.Header, message []byte, field protowire.Number) ([]sink.Header, error) {
	for len(message) > 0 {
		number, kind, n := protowire.ConsumeTag(message)
		if number == field && kind == protowire.BytesType {
			property, _ := protowire.ConsumeBytes(message[n:])
			if err := f.parse(property); err != nil {
				return nil, err
			}
			dst = append(dst, sink.Header{Name: string(f.bytes(propertyKey)), Value: f.bytes(propertyValue)})
		}
		message = message[n+protowire.ConsumeFieldValue(number, kind, message[n:]):]
	}
	return dst, nil
}

func (d *Decoder) decompress(kind uint64, data []byte, size uint64) (_ []byte, err error) {
	switch {
	case kind == compressNone:
		return data, nil
	case size == 0:
		return nil, nil
	case size > maxDecompressed:
		return nil, fmt.Errorf("it claims to hold %d bytes", size)
	case uint64(cap(d.payload)) < size:
		d.payload = make([]byte, size)
	}
	out := d.payload[:size]
	switch kind {
	case compressLZ4:
		n, err := lz4.UncompressBlock(data, out)
		return out[:max(n, 0)], err
	case compressZLib:
		r, err := zlib.NewReader(bytes.NewReader(data))
		if err == nil {
			_, err = io.ReadFull(r, out)
		}
		return out, err
	case compressZstd:
		if d.zstd == nil { // without concurrency it starts no goroutine, so it needs no Close
			if d.zstd, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxDecompressed)); err != nil {
				return nil, err
			}
		}
		return d.zstd.DecodeAll(data, out[:0])
	case compressSnappy:
		if n, err := s2.DecodedLen(data); err != nil || n != len(out) {
			return nil, errMalformed
		}
		return s2.Decode(out, data)
	}
	return nil, fmt.Errorf("unknown compression type %d", kind)
}
