package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

// Field is a value of a result row. The zero value is NULL.
type Field struct {
	Type mysql.FieldValueType
	Bits uint64 // of an int64, a uint64 or a float64
	Text []byte
}

// Append appends a full insert row image from the fields that the server
// returned for [Reader.Select]. The result matches the binlog image of an
// INSERT, except for the encoding of COMPRESSED columns and MySQL JSON. On
// failure it returns dst unchanged and an error that names the column.
func (r *Reader) Append(dst []byte, fields []Field) ([]byte, error) {
	if len(fields) != len(r.columns) {
		return dst, fmt.Errorf("table %s: %d values for %d columns", r.table.FullName(), len(fields), len(r.columns))
	}
	out := append(dst, make([]byte, r.nulls)...)
	for i := range r.columns {
		if fields[i].Type == mysql.FieldValueTypeNull {
			out[len(dst)+i>>3] |= 1 << (i & 7)
			continue
		}
		var err error
		if out, err = r.columns[i].append(out, &fields[i]); err != nil {
			return dst, fmt.Errorf("table %s: column %q (%s): %w", r.table.FullName(), r.columns[i].Name, r.columns[i].SQLType, err)
		}
	}
	return out, nil
}

var errValue = errors.New("the server returned a value that is invalid for the column type")

// ErrTruncated means that the server withheld a value, because it exceeds max_allowed_packet.
var ErrTruncated = errors.New("the server truncated a value")

// append appends a value.
func (c *column) append(dst []byte, f *Field) ([]byte, error) {
	if c.selectsUnixTime() {
		f = new(c.inUTC(f))
	}
	b, ok := f.Text, true
	switch c.form {
	case formInteger:
		signed := f.Type == mysql.FieldValueTypeSigned
		dst, ok = sqlvalue.AppendInteger(dst, c.Column, f.Bits, signed && int64(f.Bits) < 0)
		if !ok || !signed && f.Type != mysql.FieldValueTypeUnsigned {
			return dst, errValue
		}
		return dst, nil
	case formFloat:
		if f.Type != mysql.FieldValueTypeFloat {
			return dst, errValue
		}
		if c.Type == event.TypeFloat {
			return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(math.Float64frombits(f.Bits)))), nil
		}
		return binary.LittleEndian.AppendUint64(dst, f.Bits), nil
	}
	if f.Type != mysql.FieldValueTypeString {
		return dst, errValue
	}
	if c.form == formJSON && len(b) == 0 { // no JSON value has an empty text
		return dst, ErrTruncated
	}
	switch c.form {
	case formDecimal:
		return event.PackDecimal(dst, b, int(c.Meta>>8), int(c.Meta&0xff))
	case formTemporal:
		return event.PackTemporal(dst, c.Column, b)
	case formUUID:
		b, ok = sqlvalue.AppendUUID(nil, b)
	case formINET:
		b, ok = sqlvalue.AppendINET(nil, c.Column, b)
	default:
		ok = sqlvalue.LengthPrefix(c.Column) > 0 || c.Type == event.TypeBit && len(b) == int(c.Meta+7)/8
	}
	if !ok {
		return dst, errValue
	}
	if dst, ok = sqlvalue.AppendToImage(dst, c.Column, b); !ok {
		return dst, fmt.Errorf("%w: %d bytes", errValue, len(b))
	}
	return dst, nil
}
