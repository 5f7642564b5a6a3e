package message

import (
	"encoding/binary"
	"slices"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
)

// Imager rebuilds source rows from messages, so that a row that is gone can be
// deleted through the sink's usual shaping. The result is a best effort: callers
// must check that it encodes to the expected key.
type Imager struct {
	format *Format
	table  *event.Table
	key    []int
	names  []string
	reader *snapshot.Reader
}

// NewImager returns an Imager for a table. names has the message field of each
// column, or "" if message values do not reveal the column.
func NewImager(format *Format, t *event.Table, names []string) (*Imager, error) {
	// The reader needs only those declared types that share a binlog type.
	types := map[event.Class]string{event.ClassBinary: "binary", event.ClassUUID: "uuid", event.ClassINET4: "inet4", event.ClassINET6: "inet6"}
	var definition ddl.Table
	for i := range t.Columns {
		definition.Columns = append(definition.Columns, ddl.Column{Name: t.Columns[i].Name, DataType: types[t.Columns[i].Class]})
	}
	reader, err := snapshot.NewReader(t, &definition)
	return &Imager{format: format, table: t, key: t.WithUniqueKey().Key, names: names, reader: reader}, err
}

// Image returns a row image of at most limit bytes, or nil if the primary key
// cannot be recovered. Other unrecoverable columns are NULL or empty.
func (m *Imager) Image(key *Key, row []Field, limit int) []byte {
	// Leave out long values, and then all values, until the image is usable.
	for _, longest := range []int{limit, 256, 0} {
		values := make([]mysql.FieldValue, len(m.names))
		for i, name := range m.names {
			c, inKey := &m.table.Columns[i], slices.Contains(m.key, i)
			f := find(key.Fields, c.Name)
			if f == nil && name != "" {
				f = find(row, name)
			}
			err := ErrFormat
			if f != nil && !f.IsNull() && (inKey || len(f.Value) <= longest && !f.IsPlaceholder()) {
				values[i], err = m.format.sourceValue(c, f)
			}
			if err != nil && inKey {
				return nil
			} else if err != nil {
				values[i] = emptyValue(c)
			}
		}
		if image, err := m.reader.Append(nil, values); err == nil && len(image) <= limit {
			return image
		}
	}
	return nil
}

// emptyValue returns a value that every codec and schema accepts for the column.
func emptyValue(c *event.Column) mysql.FieldValue {
	if c.Nullable {
		return mysql.NewFieldValue(mysql.FieldValueTypeNull, 0, nil)
	}
	switch c.Class {
	case event.ClassInt, event.ClassUint, event.ClassYear, event.ClassEnum, event.ClassSet:
		return unsignedValue(0)
	case event.ClassFloat, event.ClassDouble:
		return mysql.NewFieldValue(mysql.FieldValueTypeFloat, 0, nil)
	case event.ClassBit:
		return bitValue(c, 0)
	case event.ClassTime:
		return textValue(withFraction(c, "00:00:00"))
	case event.ClassDatetime, event.ClassTimestamp:
		return textValue(withFraction(c, "1970-01-01 00:00:01"))
	case event.ClassGeometry: // SRID 0 and POINT(0 0)
		return textValue([]byte{4: 1, 5: 1, 24: 0})
	}
	return textValue([]byte(emptyTexts[c.Class]))
}

var emptyTexts = map[event.Class]string{
	event.ClassDecimal: "0", event.ClassDate: "1970-01-01", event.ClassJSON: "null",
	event.ClassUUID: "00000000-0000-0000-0000-000000000000", event.ClassINET4: "0.0.0.0", event.ClassINET6: "::",
}

func textValue(text []byte) mysql.FieldValue {
	return mysql.NewFieldValue(mysql.FieldValueTypeString, 0, text)
}

func unsignedValue(n uint64) mysql.FieldValue {
	return mysql.NewFieldValue(mysql.FieldValueTypeUnsigned, n, nil)
}

func bitValue(c *event.Column, n uint64) mysql.FieldValue {
	return textValue(binary.BigEndian.AppendUint64(nil, n)[8-(c.Meta+7)/8:])
}
