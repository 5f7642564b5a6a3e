package debezium

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/avro"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/bytetable"
)

// appendAvroValue appends a non-NULL value. For an optional field, dst ends with
// the union's branch, which an invalid date changes to null.
func (c *Codec) appendAvroValue(dst []byte, v *event.Value, col *column) (_ []byte, err error) {
	raw, at := v.Raw(), len(dst)
	switch col.encoding {
	case utf8:
		if bytetable.ValidUTF8(raw) {
			return avro.AppendBytes(dst, raw), nil
		}
	case number, wrapped, integer:
		switch v.Column().Class {
		case event.ClassInt:
			n, err := v.Int64()
			return avro.AppendLong(dst, n), err
		case event.ClassVector:
			return appendAvroVector(dst, v)
		}
		n, err := c.signed(v, col)
		return avro.AppendLong(dst, n), err
	case flag:
		if col.loss.Boolean(v) {
			return append(dst, 1), nil
		}
		return append(dst, 0), nil
	case bits8:
		dst = avro.AppendBytes(dst, raw)
		slices.Reverse(dst[at+1:])
		return dst, nil
	case float:
		return appendAvroFloat(dst, v)
	case widened:
		// ALTER TABLE converts a FLOAT in the same way, so its value stays the same.
		f := math.Float32frombits(binary.LittleEndian.Uint32(raw))
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(float64(f))), nil
	case unscaled:
		var buf [32]byte
		dst, n, err := unscaledBytes(dst, v, &buf)
		return avro.AppendBytes(dst, n), err
	case date, moment, momentMillis, clock, clockMillis:
		dst, n, valid, err := temporal(dst, v, col)
		if err == nil && !valid {
			return c.avroInvalid(dst, v, col)
		}
		return avro.AppendLong(dst, n), err
	case zoned, isoDate, isoTime, isoDatetime:
		dst, valid, err := appendISO(avro.Open(dst), v, col)
		if err == nil && !valid {
			return c.avroInvalid(dst[:at], v, col)
		}
		return avro.Close(dst, at), err
	case geometry, point:
		return appendAvroGeometry(dst, v, col)
	}
	if col.encoding == blob && !c.binaryText {
		dst, err = v.AppendText(avro.Open(dst))
	} else {
		dst, err = c.appendText(avro.Open(dst), v, col)
	}
	if err != nil {
		return nil, err
	}
	return avro.Close(dst, at), nil
}

// isASCII is faster than a UTF-8 check, because it reads the last bytes as one word too.
func isASCII(text []byte) bool {
	var seen uint64
	if len(text) < 8 {
		for _, b := range text {
			seen |= uint64(b)
		}
	} else {
		for seen = binary.LittleEndian.Uint64(text[len(text)-8:]); len(text) > 8; text = text[8:] {
			seen |= binary.LittleEndian.Uint64(text)
		}
	}
	return seen&bytetable.HighBits == 0
}

// avroInvalid is the counterpart of invalid.
func (c *Codec) avroInvalid(dst []byte, v *event.Value, col *column) ([]byte, error) {
	if err := c.reportInvalid(v, col); err != nil {
		return nil, err
	}
	if col.nullable || c.nullsInvalid(col) { // every field of a value is optional
		return append(dst[:len(dst)-1], avro.Null), nil
	}
	if col.pattern != nil {
		return avro.AppendBytes(dst, col.pattern.Append(nil, time.Unix(0, 0))), nil
	}
	if epoch := col.encoding.epoch(); epoch != "0" {
		return avro.AppendBytes(dst, strings.Trim(epoch, `"`)), nil
	}
	return avro.AppendLong(dst, 0), nil
}

// appendAvroBinary appends a placeholder or a digest like a value of a binary column.
func (c *Codec) appendAvroBinary(dst, content []byte) []byte {
	if c.binaryText {
		text := c.appendBinary(nil, content)
		content = text[1 : len(text)-1]
	}
	return avro.AppendBytes(dst, content)
}

func appendAvroFloat(dst []byte, v *event.Value) ([]byte, error) {
	if v.Column().Class != event.ClassDecimal {
		return append(dst, v.Raw()...), nil // both are little-endian IEEE 754
	}
	at := len(dst)
	dst, err := v.AppendText(dst)
	if err != nil {
		return nil, err
	}
	f, err := strconv.ParseFloat(string(dst[at:]), 64)
	return binary.LittleEndian.AppendUint64(dst[:at], math.Float64bits(f)), err
}

func appendAvroVector(dst []byte, v *event.Value) ([]byte, error) {
	raw := v.Raw()
	if len(raw)%4 != 0 {
		return nil, fmt.Errorf("column %q: invalid vector length of %d bytes", v.Column().Name, len(raw))
	}
	if len(raw) > 0 {
		dst = append(avro.AppendLong(dst, int64(len(raw)/4)), raw...)
	}
	return append(dst, 0), nil // an empty block ends the array
}

func appendAvroGeometry(dst []byte, v *event.Value, col *column) ([]byte, error) {
	srid, wkb, err := splitGeometry(v, col)
	if err != nil {
		return nil, err
	}
	if col.encoding == point {
		dst = append(append(dst, coordinates(wkb)...), avro.Present) // x and y; a point's wkb is optional
	}
	if dst = avro.AppendBytes(dst, wkb); srid == 0 {
		return append(dst, avro.Null), nil
	}
	return avro.AppendLong(append(dst, avro.Present), int64(int32(srid))), nil
}

// avroStub returns the value that replaces a large one.
func (c *Codec) avroStub(encoding encoding, digest []byte) []byte {
	switch encoding {
	case blob:
		return c.appendAvroBinary(nil, digest)
	case geometry:
		return append(avro.AppendBytes(nil, digest), avro.Null)
	}
	return avro.AppendBytes(nil, digest)
}
