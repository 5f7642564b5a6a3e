package wire

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/segmentio/kafka-go/compress"

	"github.com/binlogmq/binlogmq/sink"
)

// BatchHeader describes a stored record batch.
type BatchHeader struct {
	Base       int64 // offset of the first record
	LastDelta  int32 // offset of the last record, less base
	ProducerID int64
	Epoch      int16
	Sequence   int32  // of the first record
	Raw        []byte // the whole batch; nil where the answer ended within it
}

// Last returns the offset of the last record.
func (b *BatchHeader) Last() int64 { return b.Base + int64(b.LastDelta) }

// Records returns the number of records that compaction has left in a complete batch.
func (b *BatchHeader) Records() int64 {
	return int64(binary.BigEndian.Uint32(b.Raw[BatchHeaderLen-4:]))
}

// MaxTimestamp returns the highest timestamp of a complete batch, in milliseconds.
func (b *BatchHeader) MaxTimestamp() int64 {
	return int64(binary.BigEndian.Uint64(b.Raw[batchMaxTimestampAt:]))
}

// parseBatches decodes batch headers. The last batch may be incomplete.
func parseBatches(b []byte) ([]BatchHeader, error) {
	be := binary.BigEndian
	var out []BatchHeader
	for len(b) >= BatchHeaderLen {
		if b[16] != 2 {
			return nil, fmt.Errorf("kafka: unsupported record format %d at offset %d: messages from Kafka before 0.11 cannot be read", b[16], be.Uint64(b))
		}
		h := BatchHeader{
			Base: int64(be.Uint64(b)), LastDelta: int32(be.Uint32(b[23:])), ProducerID: int64(be.Uint64(b[43:])),
			Epoch: int16(be.Uint16(b[51:])), Sequence: int32(be.Uint32(b[53:])),
		}
		size := int64(int32(be.Uint32(b[batchLengthAt:]))) + batchLengthAt + 4
		if size < BatchHeaderLen || h.Base < 0 || h.LastDelta < 0 {
			return nil, errors.New("kafka: invalid record batch header")
		}
		if size > int64(len(b)) {
			return append(out, h), nil
		}
		h.Raw = b[:size:size]
		out = append(out, h)
		b = b[size:]
	}
	return out, nil
}

// Record is a decoded Kafka record. It aliases its batch.
type Record struct {
	OffsetDelta int64
	Key, Value  []byte
	headers     []byte // encoded
}

// EachRecord visits the records of a batch. Compaction may have removed any of them.
func EachRecord(raw []byte, visit func(Record) error) error {
	return new(Unpacker).EachRecord(raw, visit)
}

// Unpacker decompresses one batch after another into the same memory.
type Unpacker struct{ body bytes.Buffer }

// maxKeptBody bounds the memory that an Unpacker keeps after a large batch.
const maxKeptBody = 16 << 20

// EachRecord is like the function, but the records are valid only until the next call.
func (u *Unpacker) EachRecord(raw []byte, visit func(Record) error) error {
	body, n, err := u.unpack(raw)
	if err != nil {
		return err
	}
	batch := recordReader{b: body}
	for range n {
		r := recordReader{b: batch.take(batch.varint())}
		r.take(1)   // attributes
		r.varlong() // timestamp delta
		rec := Record{OffsetDelta: int64(r.varint()), Key: r.bytes(), Value: r.bytes()}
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

// AppendHeaders decodes the record's headers.
func (rec Record) AppendHeaders(dst []sink.Header) ([]sink.Header, error) {
	r := recordReader{b: rec.headers}
	for n := r.varint(); n > 0 && !r.bad; n-- {
		dst = slices.Grow(dst, 1)[:len(dst)+1]
		h := &dst[len(dst)-1]
		if name := r.bytes(); h.Name != string(name) { // a reused dst mostly has the name already
			h.Name = string(name)
		}
		h.Value = r.bytes()
	}
	if r.bad {
		return dst, errShortResponse
	}
	return dst, nil
}

// LastRecord returns the last record that remains in a batch.
func LastRecord(raw []byte) (last Record, ok bool, err error) {
	err = EachRecord(raw, func(r Record) error {
		last, ok = r, true
		return nil
	})
	return last, ok, err
}

// Attributes returns the attribute bits of a complete batch.
func (b *BatchHeader) Attributes() uint16 { return binary.BigEndian.Uint16(b.Raw[BatchAttrAt:]) }

// unpack returns the decompressed records of a batch and their count.
func (u *Unpacker) unpack(raw []byte) (body []byte, n int32, err error) {
	be := binary.BigEndian
	if len(raw) < BatchHeaderLen {
		return nil, 0, errShortResponse
	}
	attr := be.Uint16(raw[BatchAttrAt:])
	if n = int32(be.Uint32(raw[57:])); n <= 0 {
		return nil, 0, nil
	}
	body = raw[BatchHeaderLen:]
	codec := compress.Compression(attr & 7)
	if codec == compress.None {
		return body, n, nil
	}
	c := codec.Codec()
	if c == nil {
		return nil, 0, fmt.Errorf("kafka: unknown compression type %d in a record batch", attr&7)
	}
	d := c.NewReader(bytes.NewReader(body))
	u.body.Reset()
	_, err = u.body.ReadFrom(io.LimitReader(d, maxUnpacked+1))
	body = u.body.Bytes()
	if len(body) > maxKeptBody {
		u.body = bytes.Buffer{}
	}
	err = cmp.Or(err, d.Close())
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
	if b := r.b; len(b) > 1 && b[0]&0x81 == 0 { // 0 to 63
		r.b = b[1:]
		return int(b[0] >> 1)
	}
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
