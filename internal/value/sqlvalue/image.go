package sqlvalue

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"net/netip"

	"github.com/binlogmq/binlogmq/event"
)

// AppendToImage appends a value as a row image stores it. content has the format of
// event.Value.Raw, except that JSON is text and nothing is compressed. ok is false
// if it is too long.
func AppendToImage(dst []byte, c *event.Column, content []byte) (_ []byte, ok bool) {
	prefix := LengthPrefix(c)
	if prefix == 0 {
		return append(dst, content...), true
	}
	var head []byte // nil, or one byte
	switch {
	case c.Type == event.TypeJSON:
		head = []byte{event.JSONAsText}
	case c.Type == event.TypeString && c.Class != event.ClassChar:
		content = bytes.TrimRight(content, "\x00")
	case (c.Type == event.TypeVarcharCompressed || c.Type == event.TypeBlobCompressed) && len(content) > 0:
		head = []byte{0} // stored without compression
	}
	n := uint64(len(head) + len(content))
	dst = appendLittleEndian(dst, n, prefix)
	if head != nil {
		dst = append(dst, head[0])
	}
	return append(dst, content...), n>>(8*prefix) == 0
}

// LengthPrefix returns the size of the length that precedes a value, or 0.
func LengthPrefix(c *event.Column) int {
	switch c.Type {
	case event.TypeString, event.TypeVarchar, event.TypeVarcharCompressed:
		if c.Meta > 255 {
			return 2
		}
		return 1
	case event.TypeBlob, event.TypeBlobCompressed, event.TypeGeometry, event.TypeJSON, event.TypeVector:
		return int(c.Meta)
	}
	return 0
}

var integerBytes = [256]uint8{event.TypeTiny: 1, event.TypeShort: 2, event.TypeInt24: 3, event.TypeLong: 4, event.TypeLongLong: 8}

// AppendInteger appends an integer, a YEAR, the index of an ENUM or the mask of a
// SET. A negative n is in two's complement. ok is false if it is out of range.
func AppendInteger(dst []byte, c *event.Column, n uint64, negative bool) (_ []byte, ok bool) {
	size := int(integerBytes[c.Type])
	switch c.Class {
	case event.ClassYear:
		return append(dst, byte(max(n, 1900)-1900)), n == 0 || n >= 1900 && n <= 2155
	case event.ClassInt:
		magnitude := n
		if negative {
			magnitude = ^n
		}
		return appendLittleEndian(dst, n, size), magnitude>>(8*size-1) == 0
	case event.ClassEnum, event.ClassSet:
		size = int(c.Meta)
	}
	return appendLittleEndian(dst, n, size), !negative && n>>(8*size) == 0
}

func appendLittleEndian(dst []byte, n uint64, size int) []byte {
	return binary.LittleEndian.AppendUint64(dst, n)[:len(dst)+size]
}

// AppendBit appends a BIT value.
func AppendBit(dst []byte, c *event.Column, n uint64) []byte {
	size := int(c.Meta+7) / 8
	return binary.BigEndian.AppendUint64(dst, n<<(64-8*size))[:len(dst)+size]
}

// AppendUUID appends the bytes of a UUID.
func AppendUUID(dst, text []byte) (_ []byte, ok bool) {
	out, err := hex.AppendDecode(dst, bytes.ReplaceAll(text, []byte("-"), nil))
	return out, err == nil && len(out)-len(dst) == 16
}

// AppendINET appends the bytes of an INET4 or INET6 address.
func AppendINET(dst []byte, c *event.Column, text []byte) (_ []byte, ok bool) {
	address, err := netip.ParseAddr(string(text))
	return append(dst, address.AsSlice()...), err == nil && address.BitLen() == 8*int(c.Meta) && address.Zone() == ""
}
