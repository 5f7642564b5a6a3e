// Package avro has the parts of Avro that codecs and tools share: the binary
// encoding, Confluent's wire format, schemas derived from Kafka Connect's, and
// a decoder for display.
package avro

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

// The branches of the union ["null", T].
const (
	Null    = 0
	Present = 2
)

// AppendLong appends an int or a long.
func AppendLong(dst []byte, n int64) []byte {
	u := uint64(n<<1 ^ n>>63)
	if u < 0x80 {
		return append(dst, byte(u))
	}
	// Spread the low 56 bits over eight bytes at once, because timestamps are that long.
	const more = 0x8080808080808080
	word := u&0x0fffffff | u&0x00fffffff0000000<<4
	word = word&0x00003fff00003fff | word&0x0fffc0000fffc000<<2
	word = word&0x007f007f007f007f | word&0x3f803f803f803f80<<1
	if u >= 1<<56 {
		return binary.AppendUvarint(binary.LittleEndian.AppendUint64(dst, word|more), u>>56)
	}
	size := (bits.Len64(word) + 7) >> 3
	return binary.LittleEndian.AppendUint64(dst, word|uint64(more)>>((72-8*size)&63))[:len(dst)+size]
}

// AppendBytes appends bytes or a string.
func AppendBytes[T string | []byte](dst []byte, content T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(content))<<1), content...)
}

// Open starts bytes or a string of unknown length. Append the content, then call Close.
func Open(dst []byte) []byte { return append(dst, 0) }

// Close writes the length of the value that Open started at index at.
func Close(dst []byte, at int) []byte {
	n := len(dst) - at - 1
	if n < 1<<6 {
		dst[at] = byte(n << 1)
		return dst
	}
	var length [binary.MaxVarintLen64]byte
	return slices.Replace(dst, at, at+1, binary.AppendVarint(length[:0], int64(n))...)
}

// PrefixLen is the length of the prefix in Confluent's wire format.
const PrefixLen = 5

// Prefix returns the bytes that precede data of the schema with a registry ID.
func Prefix(id int32) []byte {
	return slices.Clip(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)))
}

// CutPrefix splits a message in Confluent's wire format.
func CutPrefix(message []byte) (id int32, data []byte, ok bool) {
	if len(message) < PrefixLen || message[0] != 0 {
		return 0, nil, false
	}
	return int32(binary.BigEndian.Uint32(message[1:])), message[PrefixLen:], true
}
