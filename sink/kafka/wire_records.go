package kafka

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/segmentio/kafka-go/compress"

	"github.com/binlogmq/binlogmq/sink"
)

// batchHeader describes a stored record batch.
type batchHeader struct {
	base       int64 // offset of the first record
	lastDelta  int32 // offset of the last record, less base
	producerID int64
	epoch      int16
	sequence   int32  // of the first record
	raw        []byte // the whole batch; nil where the answer ended within it
}

// last returns the offset of the last record.
func (b *batchHeader) last() int64 { return b.base + int64(b.lastDelta) }

// maxTimestamp returns the highest timestamp of a complete batch, in milliseconds.
func (b *batchHeader) maxTimestamp() int64 {
	return int64(binary.BigEndian.Uint64(b.raw[batchMaxTimestampAt:]))
}

// parseBatches decodes batch headers. The last batch may be incomplete.
func parseBatches(b []byte) ([]batchHeader, error) {
	be := binary.BigEndian
	var out []batchHeader
	for len(b) >= batchHeaderLen {
		if b[16] != 2 {
			return nil, fmt.Errorf("kafka: unsupported record format %d at offset %d: messages from Kafka before 0.11 cannot be read", b[16], be.Uint64(b))
		}
		h := batchHeader{
			base: int64(be.Uint64(b)), lastDelta: int32(be.Uint32(b[23:])), producerID: int64(be.Uint64(b[43:])),
			epoch: int16(be.Uint16(b[51:])), sequence: int32(be.Uint32(b[53:])),
		}
		size := int64(int32(be.Uint32(b[batchLengthAt:]))) + batchLengthAt + 4
		if size < batchHeaderLen || h.base < 0 || h.lastDelta < 0 {
			return nil, errors.New("kafka: invalid record batch header")
		}
		if size > int64(len(b)) {
			return append(out, h), nil
		}
		h.raw = b[:size:size]
		out = append(out, h)
		b = b[size:]
	}
	return out, nil
}

// record is a decoded Kafka record. It aliases its batch.
type record struct {
	offsetDelta int64
	key, value  []byte
	headers     []byte // encoded
}

// eachRecord visits the records of a batch. Compaction may have removed any of them.
func eachRecord(raw []byte, visit func(record) error) error {
	body, n, err := unpack(raw)
	if err != nil {
		return err
	}
	batch := recordReader{b: body}
	for range n {
		r := recordReader{b: batch.take(batch.varint())}
		r.take(1)   // attributes
		r.varlong() // timestamp delta
		rec := record{offsetDelta: int64(r.varint()), key: r.bytes(), value: r.bytes()}
		if batch.bad || r.bad {
			return errShortResponse
		}
		rec.headers = r.b
		if err := visit(rec); err != nil {
			return err
		}
	}
	return nil
}

// appendHeaders decodes the record's headers.
func (rec record) appendHeaders(dst []sink.Header) ([]sink.Header, error) {
	r := recordReader{b: rec.headers}
	for n := r.varint(); n > 0 && !r.bad; n-- {
		dst = append(dst, sink.Header{Name: string(r.bytes()), Value: r.bytes()})
	}
	if r.bad {
		return dst, errShortResponse
	}
	return dst, nil
}

// lastRecord returns the last record that remains in a batch.
func lastRecord(raw []byte) (last record, ok bool, err error) {
	err = eachRecord(raw, func(r record) error {
		last, ok = r, true
		return nil
	})
	return last, ok, err
}

// attributes returns the attribute bits of a complete batch.
func (b *batchHeader) attributes() uint16 { return binary.BigEndian.Uint16(b.raw[batchAttrAt:]) }

// unpack returns the decompressed records of a batch and their count.
func unpack(raw []byte) (body []byte, n int32, err error) {
	be := binary.BigEndian
	if len(raw) < batchHeaderLen {
		return nil, 0, errShortResponse
	}
	attr := be.Uint16(raw[batchAttrAt:])
	if n = int32(be.Uint32(raw[57:])); n <= 0 {
		return nil, 0, nil
	}
	body = raw[batchHeaderLen:]
	codec := compress.Compression(attr & 7)
	if codec == compress.None {
		return body, n, nil
	}
	c := codec.Codec()
	if c == nil {
		return nil, 0, fmt.Errorf("kafka: unknown compression type %d in a record batch", attr&7)
	}
	d := c.NewReader(bytes.NewReader(body))
	body, err = io.ReadAll(io.LimitReader(d, maxUnpacked+1))
	if e := d.Close(); err == nil {
		err = e
	}
	if err == nil && len(body) > maxUnpacked {
		err = fmt.Errorf("kafka: a batch decompresses to more than %d MiB", maxUnpacked>>20)
	}
	return body, n, err
}

// recordReader decodes the fields of a record. After an error, all fields are empty.
type recordReader struct {
	b   []byte
	bad bool
}

func (r *recordReader) varlong() int64 {
	v, n := binary.Varint(r.b)
	if n <= 0 {
		r.bad, r.b = true, nil
		return 0
	}
	r.b = r.b[n:]
	return v
}

func (r *recordReader) varint() int {
	v := r.varlong()
	if v != int64(int32(v)) {
		r.bad, r.b = true, nil
		return 0
	}
	return int(v)
}

func (r *recordReader) take(n int) []byte {
	if n < 0 || n > len(r.b) {
		r.bad, r.b = true, nil
		return nil
	}
	b := r.b[:n]
	r.b = r.b[n:]
	return b
}

// bytes takes a byte string that may be null.
func (r *recordReader) bytes() []byte {
	n := r.varint()
	if n < 0 {
		return nil
	}
	return r.take(n)
}
