package event

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/bytetable"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/inttext"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
)

// Value types of MySQL's binary JSON. Source: MySQL, sql-common/json_binary.h.
const (
	jsonSmallObject = 0x00
	jsonLargeObject = 0x01
	jsonSmallArray  = 0x02
	jsonLargeArray  = 0x03
	jsonLiteral     = 0x04
	jsonInt16       = 0x05
	jsonUint16      = 0x06
	jsonInt32       = 0x07
	jsonUint32      = 0x08
	jsonInt64       = 0x09
	jsonUint64      = 0x0a
	jsonDouble      = 0x0b
	jsonString      = 0x0c
	jsonOpaque      = 0x0f
)

// jsonMinBytes has the fewest bytes that value may read of a type without another check.
var jsonMinBytes = [...]uint8{jsonLiteral: 1, jsonInt16: 2, jsonUint16: 2, jsonInt32: 4, jsonUint32: 4, jsonInt64: 8, jsonUint64: 8, jsonDouble: 8, jsonOpaque: 1}

// JSONAsText is the first byte of a JSON value that holds text instead of
// MySQL's binary format. Snapshots use it; servers never log it.
const JSONAsText = 0x7f

// jsonDepth is the server's limit on nesting, with some room.
const jsonDepth = 128

var (
	errJSON      = errors.New("malformed binary JSON")
	errJSONDepth = errors.New("binary JSON nested too deep")
)

// MySQL versions that changed the handling of JSON.
const (
	versionGeneratedJSON = 50722 // logs virtual JSON columns correctly
	versionJSONFraction  = 80004 // prints the double 1 as 1.0
)

// appendJSON appends a value of the column as the source server prints it.
func (c *Column) appendJSON(dst, doc []byte) ([]byte, error) {
	out, err := appendJSON(dst, doc, c.version < versionJSONFraction)
	if err != nil && c.version < versionGeneratedJSON {
		err = fmt.Errorf("%w: MySQL before 5.7.22 corrupts virtual JSON columns (MySQL bug 88791); upgrade, or drop the column", err)
	}
	return out, err
}

// appendJSON appends the text of a binary JSON document: members in stored
// order, with a space after ',' and ':'. An empty document, which INSERT IGNORE
// stores for NULL, becomes null. bareDoubles omits ".0" from whole doubles.
func appendJSON(dst, doc []byte, bareDoubles bool) ([]byte, error) {
	switch {
	case len(doc) == 0:
		return append(dst, "null"...), nil
	case doc[0] == JSONAsText && jsonwrite.Valid(doc[1:]):
		return appendOneLine(dst, doc[1:]), nil
	case doc[0] == JSONAsText:
		// MySQL 5.7 prints invalid JSON: it leaves the line breaks of base64
		// values and, in early releases, U+001F unescaped.
		text := bytes.ReplaceAll(doc[1:], []byte("\n"), []byte(`\n`))
		text = bytes.ReplaceAll(text, []byte("\x1f"), []byte(`\u001f`))
		if !jsonwrite.Valid(text) {
			return dst, errJSON
		}
		return appendOneLine(dst, text), nil
	}
	if n := len(doc) + len(doc)/4; len(doc) > 1<<20 && n > cap(dst)-len(dst) {
		dst = append(make([]byte, 0, len(dst)+n), dst...) // I9: allocate once; growing would create as much garbage again
	}
	w := jsonWriter{budget: len(doc), bareDoubles: bareDoubles}
	out, err := w.value(dst, doc[0], doc[1:], 0)
	if err != nil {
		return dst, err
	}
	return out, nil
}

// appendOneLine appends valid JSON without its line breaks, which can only be white space.
func appendOneLine(dst, text []byte) []byte {
	for line := range bytes.SplitSeq(text, []byte("\n")) {
		for part := range bytes.SplitSeq(line, []byte("\r")) {
			dst = append(dst, part...)
		}
	}
	return dst
}

// jsonWriter walks one document. Values follow offsets, so that the bytes which
// an update in place leaves unused do not matter. A regular document holds
// every value once; budget, its size, bounds the work on one that refers to the
// same bytes again and again.
type jsonWriter struct {
	budget      int
	bareDoubles bool
}

// spend takes n bytes of the document off the budget.
func (w *jsonWriter) spend(n int) bool {
	w.budget -= n
	return w.budget >= 0
}

// value appends the value of type typ that starts at the front of b.
func (w *jsonWriter) value(dst []byte, typ byte, b []byte, depth int) ([]byte, error) {
	le := binary.LittleEndian
	if int(typ) >= len(jsonMinBytes) || len(b) < int(jsonMinBytes[typ]) {
		return nil, errJSON
	}
	switch typ {
	case jsonSmallObject, jsonLargeObject, jsonSmallArray, jsonLargeArray:
		if depth >= jsonDepth {
			return nil, errJSONDepth
		}
		return w.container(dst, typ, b, depth)
	case jsonLiteral:
		switch b[0] { // constants are appended without a call
		case 0:
			return append(dst, "null"...), nil
		case 1:
			return append(dst, "true"...), nil
		case 2:
			return append(dst, "false"...), nil
		}
	case jsonInt16:
		return inttext.AppendInt(dst, int64(int16(le.Uint16(b)))), nil
	case jsonUint16:
		return inttext.AppendUint(dst, uint64(le.Uint16(b))), nil
	case jsonInt32:
		return inttext.AppendInt(dst, int64(int32(le.Uint32(b)))), nil
	case jsonUint32:
		return inttext.AppendUint(dst, uint64(le.Uint32(b))), nil
	case jsonInt64:
		return inttext.AppendInt(dst, int64(le.Uint64(b))), nil
	case jsonUint64:
		return inttext.AppendUint(dst, le.Uint64(b)), nil
	case jsonDouble:
		return w.double(dst, math.Float64frombits(le.Uint64(b)))
	case jsonString:
		s, err := jsonBytes(b)
		if err != nil || !w.spend(len(s)) {
			return nil, errJSON
		}
		if out, ok := jsonwrite.AppendPlain(dst, s); ok {
			return out, nil
		}
		return appendEscapedJSON(dst, s), nil
	case jsonOpaque:
		return w.opaque(dst, b)
	}
	return nil, errJSON
}

// container appends an object or array.
func (w *jsonWriter) container(dst []byte, typ byte, b []byte, depth int) ([]byte, error) {
	var c jsonContainer
	if err := c.open(typ, b); err != nil {
		return nil, err
	}
	if !w.spend(c.n * c.entry()) {
		return nil, errJSON
	}
	opening, closing := byte('['), byte(']')
	if c.object {
		opening, closing = '{', '}'
	}
	dst = append(dst, opening)
	for i := range c.n {
		if i > 0 {
			dst = append(dst, ',', ' ')
		}
		if c.object {
			key, err := c.key(i)
			if err != nil || !w.spend(len(key)) {
				return nil, errJSON
			}
			out, ok := jsonwrite.AppendPlain(dst, key)
			if !ok {
				out = appendEscapedJSON(dst, key)
			}
			dst = append(out, ':', ' ')
		}
		typ, b, err := c.value(i)
		if err != nil {
			return nil, err
		}
		if dst, err = w.value(dst, typ, b, depth+1); err != nil {
			return nil, err
		}
	}
	return append(dst, closing), nil
}

// jsonContainer is a view on an object or array: number of elements, size in
// bytes, key entries (offset, length), value entries (type, value or offset),
// keys, values. Offsets count from its start and have two bytes, four when large.
type jsonContainer struct {
	b             []byte
	n             int
	size          int // bytes of an offset
	object, large bool
}

// open points c at the container at the front of b, and checks that its entries
// are there.
func (c *jsonContainer) open(typ byte, b []byte) error {
	c.size, c.object, c.large = 2, typ < jsonSmallArray, typ&1 != 0
	if c.large {
		c.size = 4
	}
	if len(b) < 2*c.size {
		return errJSON
	}
	c.n = jsonOffset(b, c.large)
	bytes := jsonOffset(b[c.size:], c.large)
	if bytes > len(b) || int64(c.n)*int64(c.entry()) > int64(bytes-2*c.size) {
		return errJSON
	}
	c.b = b[:bytes]
	return nil
}

// entry returns the bytes that one element takes in the entries.
func (c *jsonContainer) entry() int {
	if c.object {
		return 2*c.size + 3
	}
	return c.size + 1
}

// key returns the name of member i of an object.
func (c *jsonContainer) key(i int) ([]byte, error) {
	entry := c.b[2*c.size+i*(c.size+2):]
	at, length := jsonOffset(entry, c.large), int(binary.LittleEndian.Uint16(entry[c.size:]))
	if at > len(c.b) || length > len(c.b)-at {
		return nil, errJSON
	}
	return c.b[at : at+length], nil
}

// value returns the type and bytes of element i. The bytes extend to the end of
// the container.
func (c *jsonContainer) value(i int) (byte, []byte, error) {
	at := 2*c.size + i*(c.size+1)
	if c.object {
		at += c.n * (c.size + 2)
	}
	entry := c.b[at : at+1+c.size]
	if jsonInlined(entry[0], c.large) {
		return entry[0], entry[1:], nil
	}
	if at = jsonOffset(entry[1:], c.large); at > len(c.b) {
		return 0, nil, errJSON
	}
	return entry[0], c.b[at:], nil
}

// jsonInlined reports whether values of the type are stored in the offset
// field.
func jsonInlined(typ byte, large bool) bool {
	return typ == jsonLiteral || typ == jsonInt16 || typ == jsonUint16 || large && (typ == jsonInt32 || typ == jsonUint32)
}

func jsonOffset(b []byte, large bool) int {
	if large {
		return int(min(binary.LittleEndian.Uint32(b), math.MaxInt32))
	}
	return int(binary.LittleEndian.Uint16(b))
}

// jsonBytes reads a length of one to five bytes, seven bits each, least
// significant first, and the bytes that follow it.
func jsonBytes(b []byte) ([]byte, error) {
	n, size := binary.Uvarint(b)
	if size <= 0 || size > binary.MaxVarintLen32 || n > uint64(len(b)-size) {
		return nil, errJSON
	}
	return b[size:][:n], nil
}

// double appends a floating-point number.
func (w *jsonWriter) double(dst []byte, f float64) ([]byte, error) {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return nil, errJSON
	}
	start := len(dst)
	dst = appendFloat(dst, f, 64)
	if w.bareDoubles {
		return dst, nil
	}
	for _, x := range dst[start:] {
		if x == '.' || x == 'e' {
			return dst, nil
		}
	}
	return append(dst, ".0"...), nil
}

// opaque appends a value of a type that JSON does not have: the type code, a
// length and the bytes.
func (w *jsonWriter) opaque(dst, b []byte) ([]byte, error) {
	typ := b[0]
	b, err := jsonBytes(b[1:])
	if err != nil {
		return nil, err
	}
	if !w.spend(len(b)) {
		return nil, errJSON
	}
	switch typ {
	case TypeNewDecimal:
		if len(b) < 2 {
			return nil, errJSON
		}
		p, s := int(b[0]), int(b[1])
		if p < 1 || p > 81 || s > p {
			return nil, errJSON
		}
		return appendDecimal(dst, b[2:], p, s)
	case TypeDate, TypeTime, TypeDatetime, TypeTimestamp:
		if len(b) != 8 {
			return nil, errJSON
		}
		return appendJSONTemporal(dst, typ, int64(binary.LittleEndian.Uint64(b)))
	}
	dst = append(dst, `"base64:type`...)
	dst = inttext.AppendUint(dst, uint64(typ))
	dst = append(dst, ':')
	// The server's base64 breaks lines after 76 characters, here escaped.
	for len(b) > 57 {
		dst = base64.StdEncoding.AppendEncode(dst, b[:57])
		dst = append(dst, `\n`...)
		b = b[57:]
	}
	dst = base64.StdEncoding.AppendEncode(dst, b)
	return append(dst, '"'), nil
}

// appendJSONTemporal appends a date or time in the server's 64-bit packed form: sign,
// packed date and time, 24 bits of microseconds.
func appendJSONTemporal(dst []byte, typ byte, v int64) ([]byte, error) {
	dst = append(dst, '"')
	if v < 0 {
		if v == math.MinInt64 {
			return nil, errJSON
		}
		v = -v
		dst = append(dst, '-')
	}
	micros, u := uint64(v&0xffffff), uint64(v>>24)
	if micros > 999999 {
		return nil, errJSON
	}
	switch typ {
	case TypeTime:
		dst = appendClock(dst, uint(u>>12)&0x3ff, uint(u>>6)&63, uint(u)&63)
	case TypeDate:
		ym := uint(u >> 22)
		if ym/13 > 9999 {
			return nil, errJSON
		}
		return append(appendDay(dst, ym/13, ym%13, uint(u>>17)&31), '"'), nil
	default:
		var err error
		if dst, err = appendPackedDatetime(dst, u); err != nil {
			return nil, errJSON
		}
	}
	dst = inttext.AppendFixed(append(dst, '.'), micros, 6)
	return append(dst, '"'), nil
}

// appendEscapedJSON appends a string of a document with the server's escapes. Bytes that
// are not UTF-8 become U+FFFD.
func appendEscapedJSON(dst, s []byte) []byte {
	if !bytetable.ValidUTF8(s) {
		s = appendValid(nil, s)
	}
	return append(jsonwrite.EscapeASCII(append(dst, '"'), s), '"')
}
