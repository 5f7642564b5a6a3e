package wire

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"google.golang.org/protobuf/encoding/protowire"
)

const (
	protocolVersion = 19 // the newest without cluster migration (ProtocolVersion)
	clientVersion   = "binlogmq-wire"

	// lengthDelimited is protowire.BytesType, for the tags that hot paths write as one byte.
	lengthDelimited = 2

	// maxFrame bounds a command from the broker. Producers receive only small
	// ones, the largest being error messages.
	maxFrame = 64 << 10

	// defaultMaxMessage applies if the broker announces no max_message_size.
	defaultMaxMessage = 5 << 20
)

// castagnoli is the polynomial of a frame's checksum.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var errMalformed = errors.New("malformed message")

// fields is a parsed protobuf message: varints and byte strings by field
// number. Of a repeated field the last one counts; other wire types and high
// numbers are skipped.
type fields struct {
	nums, strs uint32 // which are present, one bit a number
	num        [32]uint64
	str        [32][]byte // into the parsed buffer
}

func (f *fields) parse(b []byte) error {
	f.nums, f.strs = 0, 0
	for len(b) > 0 {
		num, typ, n := protowire.ConsumeTag(b)
		if n < 0 {
			return errMalformed
		}
		b = b[n:]
		switch {
		case num < 32 && typ == protowire.VarintType:
			f.nums |= 1 << num
			f.num[num], n = protowire.ConsumeVarint(b)
		case num < 32 && typ == protowire.BytesType:
			f.strs |= 1 << num
			f.str[num], n = protowire.ConsumeBytes(b)
		default:
			n = protowire.ConsumeFieldValue(num, typ, b)
		}
		if n < 0 {
			return errMalformed
		}
		b = b[n:]
	}
	return nil
}

// has reports whether a varint field is present.
func (f *fields) has(n protowire.Number) bool { return f.nums&(1<<n) != 0 }

// uint returns a varint field, 0 if absent.
func (f *fields) uint(n protowire.Number) uint64 { return uint64(f.int(n, 0)) }

// int returns a varint field as a signed number, or the default if it is
// absent.
func (f *fields) int(n protowire.Number, absent int64) int64 {
	if !f.has(n) {
		return absent
	}
	return int64(f.num[n])
}

// bytes returns a byte string, nil if absent.
func (f *fields) bytes(n protowire.Number) []byte {
	if f.strs&(1<<n) == 0 {
		return nil
	}
	return f.str[n]
}

// text copies a string for an error or an address; long ones are cut.
func (f *fields) text(n protowire.Number) string {
	b := f.bytes(n)
	return string(b[:min(len(b), 2000)])
}

// position interprets f as a MessageIdData. Absent parts are -1.
func (f *fields) position() Position {
	return Position{f.int(idLedgerID, -1), f.int(idEntryID, -1)}
}

// parseCommand splits a BaseCommand into its type and its body.
func parseCommand(b []byte) (typ int, body []byte, err error) {
	var at protowire.Number
	for len(b) > 0 {
		num, wt, n := protowire.ConsumeTag(b)
		if n < 0 {
			return 0, nil, errMalformed
		}
		b = b[n:]
		switch {
		case num == baseType && wt == protowire.VarintType:
			var v uint64
			if v, n = protowire.ConsumeVarint(b); v > 1<<16 {
				return 0, nil, errMalformed
			}
			typ = int(v)
		case wt == protowire.BytesType:
			at = num
			body, n = protowire.ConsumeBytes(b)
		default:
			n = protowire.ConsumeFieldValue(num, wt, b)
		}
		if n < 0 {
			return 0, nil, errMalformed
		}
		b = b[n:]
	}
	if typ == 0 {
		return 0, nil, errMalformed
	}
	if int(at) != typ {
		body = nil
	}
	return typ, body, nil
}

// readFrame returns the next command from br and how many bytes to discard
// once it has been dealt with. A timeout loses nothing: call again.
func readFrame(br *bufio.Reader) (cmd []byte, size int, err error) {
	h, err := br.Peek(4)
	if err != nil {
		return nil, 0, err
	}
	total := binary.BigEndian.Uint32(h)
	if total < 4 || total > maxFrame-4 {
		return nil, 0, fmt.Errorf("invalid frame size %d; check that this is Pulsar's binary port and that the TLS settings match", total)
	}
	b, err := br.Peek(4 + int(total))
	if err != nil {
		return nil, 0, err
	}
	n := binary.BigEndian.Uint32(b[4:])
	if n > total-4 {
		return nil, 0, fmt.Errorf("a command of %d bytes in a frame of %d", n, total)
	}
	return b[8 : 8+n], 4 + int(total), nil
}

func appendNum(b []byte, n protowire.Number, v uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, n, protowire.VarintType), v)
}

func appendBool(b []byte, n protowire.Number, v bool) []byte {
	return appendNum(b, n, protowire.EncodeBool(v))
}

func appendText(b []byte, n protowire.Number, v string) []byte {
	return protowire.AppendString(protowire.AppendTag(b, n, protowire.BytesType), v)
}

func appendData(b []byte, n protowire.Number, v []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(b, n, protowire.BytesType), v)
}

// appendCommand appends a frame that holds a command and nothing else.
func appendCommand(b []byte, typ int, body []byte) []byte {
	size := protowire.SizeTag(baseType) + protowire.SizeVarint(uint64(typ)) +
		protowire.SizeTag(protowire.Number(typ)) + protowire.SizeBytes(len(body))
	b = binary.BigEndian.AppendUint32(b, uint32(size+4))
	b = binary.BigEndian.AppendUint32(b, uint32(size))
	b = appendNum(b, baseType, uint64(typ))
	return appendData(b, protowire.Number(typ), body)
}
