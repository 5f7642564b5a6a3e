package wire

import (
	"encoding/binary"
	"hash/crc32"
	"math/bits"
	"slices"

	"github.com/binlogmq/binlogmq/sink"
)

// Layout of a record batch, format v2 (Kafka's DefaultRecordBatch, KIP-98). Offsets of
// the fields that are written after the records.
const (
	BatchHeaderLen      = 61
	batchLengthAt       = 8
	batchCRCAt          = 17
	BatchAttrAt         = 21 // where the CRC's range begins
	batchMaxTimestampAt = 35

	// Bits of a batch's attributes.
	AttrTransactional = 0x10
	AttrControl       = 0x20 // the batch ends a transaction

	// Fixed record overhead: the attributes and timestamp delta, both 0. It
	// excludes the key, value, headers, length varint and offset delta.
	recordFixedLen = 2
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Entry is a message with its sizes. Payload counts against the in-flight
// limit; record is the encoded record's length without the
// offset delta and its own length prefix.
type Entry struct {
	Message sink.Ref
	record  int32
	Payload int32
}

// MaxPayload bounds a message so that sizes fit their fields; the broker's limits are lower.
const MaxPayload = 1 << 30

// NewEntry measures m, whose accounted size is payload.
func NewEntry(m sink.Ref, payload int) Entry {
	key, headers := m.Encoded()
	n := recordFixedLen + len(key) + bytesLen(m.Value()) + varintLen(int64(m.HeaderCount())) + len(headers)
	return Entry{m, int32(n), int32(payload)}
}

// MaxLen is the most bytes that e takes in any batch.
func (e *Entry) MaxLen() int { return int(e.record) + 2*binary.MaxVarintLen32 }

// MaxBatchLen is the most bytes that a batch of entries takes.
func MaxBatchLen(entries []Entry) int {
	n := BatchHeaderLen
	for i := range entries {
		n += entries[i].MaxLen()
	}
	return n
}

// bytesLen is the encoded length of a nullable byte string.
func bytesLen(b []byte) int {
	if b == nil {
		return 1
	}
	return varintLen(int64(len(b))) + len(b)
}

// varintLen is the length of v as a zigzag varint.
func varintLen(v int64) int {
	return (bits.Len64(uint64(v<<1)^uint64(v>>63)|1) + 6) / 7
}

// appendLen appends a length, which is not negative, as a zigzag varint.
func appendLen(dst []byte, n int) []byte {
	u := uint64(n) << 1
	for u >= 0x80 {
		dst = append(dst, byte(u)|0x80)
		u >>= 7
	}
	return append(dst, byte(u))
}

func appendBytes(dst, b []byte) []byte {
	if b == nil {
		return append(dst, 1) // -1: null
	}
	return append(appendLen(dst, len(b)), b...)
}

// BatchParams are the fields of a batch that do not come from its messages.
type BatchParams struct {
	ProducerID    int64
	Epoch         int16
	Sequence      int32
	Transactional bool
	Time          int64 // of all records, milliseconds since 1970 UTC: the time of sending
}

// AppendBatch appends one record batch with the messages of entries, which are
// at least one. scratch holds the records before compression and is returned grown.
// The batch is stored uncompressed where compression does not make it smaller, so
// it is never larger than [MaxBatchLen].
func AppendBatch(dst []byte, p BatchParams, entries []Entry, c *Compressor, scratch []byte) (_, _ []byte, err error) {
	start := len(dst)
	be := binary.BigEndian
	attr := uint16(0)
	if p.Transactional {
		attr |= AttrTransactional
	}
	var h [BatchHeaderLen]byte
	be.PutUint32(h[12:], 0xffffffff) // partition leader epoch: the broker's to fill
	h[16] = 2                        // magic
	be.PutUint32(h[23:], uint32(len(entries)-1))
	be.PutUint64(h[27:], uint64(p.Time))
	be.PutUint64(h[batchMaxTimestampAt:], uint64(p.Time))
	be.PutUint64(h[43:], uint64(p.ProducerID))
	be.PutUint16(h[51:], uint16(p.Epoch))
	be.PutUint32(h[53:], uint32(p.Sequence))
	be.PutUint32(h[57:], uint32(len(entries)))
	dst = append(dst, h[:]...)

	if c.codec == codecNone {
		dst = appendRecords(dst, entries)
	} else {
		scratch = appendRecords(slices.Grow(scratch[:0], MaxBatchLen(entries)), entries)
		body := len(dst)
		if dst, err = c.encode(dst, scratch); err != nil {
			return nil, scratch, err
		}
		if len(dst)-body >= len(scratch) {
			dst = append(dst[:body], scratch...)
		} else {
			attr |= uint16(c.codec)
		}
	}

	b := dst[start:]
	be.PutUint32(b[batchLengthAt:], uint32(len(b)-batchLengthAt-4))
	be.PutUint16(b[BatchAttrAt:], attr)
	be.PutUint32(b[batchCRCAt:], crc32.Checksum(b[BatchAttrAt:], castagnoli))
	return dst, scratch, nil
}

// prefetchGroup is how many messages are loaded into the CPU cache together.
const prefetchGroup = 16

// prefetch touches the messages. Those of one partition are scattered in memory,
// and this short loop lets the processor wait for many cache misses at once. The
// result only keeps the compiler from removing the loads.
//
//go:noinline
func prefetch(entries []Entry) (sum int) {
	for i := range entries {
		m := entries[i].Message
		sum += len(m.Value()) + m.HeaderCount()
	}
	for i := range entries {
		m := entries[i].Message
		key, headers := m.Encoded()
		sum += int(key[0])
		if len(headers) > 0 {
			sum += int(headers[0]) + int(headers[len(headers)-1])
		}
		value := m.Value()
		for at := min(len(value), 1024) - 1; at >= 0; at -= 128 {
			sum += int(value[at])
		}
	}
	return sum
}

func appendRecords(dst []byte, entries []Entry) []byte {
	for i := range entries {
		if i%prefetchGroup == 0 {
			prefetch(entries[i:min(i+prefetchGroup, len(entries))])
		}
		e := &entries[i]
		m := e.Message
		dst = appendLen(dst, int(e.record)+varintLen(int64(i)))
		dst = append(dst, 0, 0) // attributes, timestamp delta
		dst = appendLen(dst, i)
		key, headers := m.Encoded()
		dst = appendBytes(append(dst, key...), m.Value())
		dst = append(appendLen(dst, m.HeaderCount()), headers...)
	}
	return dst
}
