package message

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

// Imager rebuilds source rows from messages, so that a row that is gone can be
// deleted through the sink's usual shaping. The result is a best effort: callers
// must check that it encodes to the expected key.
type Imager struct {
	format *Format
	table  *event.Table
	key    []int
	names  []string

	keyNames []string // of each column, if it were in a message key
}

// NewImager returns an Imager for a table. names has the message field of each
// column, or "" if message values do not reveal the column. inKey returns a column's name in keys.
func NewImager(format *Format, t *event.Table, names []string, inKey func(column string) string) *Imager {
	m := &Imager{format: format, table: t, key: t.WithUniqueKey().Key, names: names}
	for i := range t.Columns {
		m.keyNames = append(m.keyNames, inKey(t.Columns[i].Name))
	}
	return m
}

// Image returns a row image of at most limit bytes, or nil if the primary key
// cannot be recovered. Other unrecoverable columns are NULL or empty.
func (m *Imager) Image(key *Key, row []Field, limit int) []byte {
	// Leave out long values, and then all values, until the image is usable.
	for _, longest := range []int{limit, 256, 0} {
		if image := m.build(key, row, longest); image != nil && len(image) <= limit {
			return image
		}
	}
	return nil
}

// KeyImage is like Image without the values outside the primary key.
func (m *Imager) KeyImage(key *Key, row []Field) []byte { return m.build(key, row, 0) }

// IsAmbiguous reports whether rows with different primary keys can have this message.
// A lookup of its image then does not show that the row is gone.
func (m *Imager) IsAmbiguous(key *Key, row []Field) bool {
	return slices.ContainsFunc(m.key, func(i int) bool {
		f := cmp.Or(find(key.Fields, m.keyNames[i]), find(key.Fields, m.names[i]), find(row, m.names[i]))
		return f != nil && m.format.mayBeSubstitute(&m.table.Columns[i], f)
	})
}

// build returns an image with the key and the values of at most longest bytes, or nil.
func (m *Imager) build(key *Key, row []Field, longest int) []byte {
	image := make([]byte, (len(m.names)+7)/8, 256+len(m.names)) // starts with the NULL bitmap
	next := 0                                                   // fields are usually in the order of the columns
	for i, name := range m.names {
		c, inKey := &m.table.Columns[i], slices.Contains(m.key, i)
		f := find(key.Fields, m.keyNames[i])
		if at := indexFrom(row, name, next); at >= 0 {
			f = cmp.Or(f, &row[at])
			next = at + 1
		}
		extended, err := image, ErrFormat
		if f != nil && !f.IsNull() && (inKey || len(f.Value) <= longest && !f.IsPlaceholder()) {
			extended, err = m.format.appendValue(image, c, f)
		}
		switch {
		case err == nil:
			image = extended
		case inKey, err == errUnfit:
			return nil
		case c.Nullable:
			image[i/8] |= 1 << (i % 8)
		default:
			if image, err = appendEmpty(image, c); err != nil {
				return nil
			}
		}
	}
	return image
}

// indexFrom is like find, but begins its search at start. An empty name matches nothing.
func indexFrom(fields []Field, name string, start int) int {
	for n := 0; name != "" && n < len(fields); n++ {
		if i := (start + n) % len(fields); bytes.EqualFold(fields[i].Name, []byte(name)) {
			return i
		}
	}
	return -1
}

// appendEmpty appends a value that every codec and schema accepts for the column.
func appendEmpty(dst []byte, c *event.Column) ([]byte, error) {
	switch c.Class {
	case event.ClassInt, event.ClassUint, event.ClassYear, event.ClassEnum, event.ClassSet:
		dst, fits := sqlvalue.AppendInteger(dst, c, 0, false)
		return dst, fitError(fits)
	case event.ClassGeometry: // SRID 0 and POINT(0 0)
		return appendText(dst, c, []byte{4: 1, 5: 1, 24: 0})
	}
	return appendText(dst, c, []byte(emptyTexts[c.Class]))
}

var emptyTexts = map[event.Class]string{
	event.ClassFloat: "0", event.ClassDouble: "0", event.ClassDecimal: "0", event.ClassBit: "0", event.ClassJSON: "null",
	event.ClassDate: "1970-01-01", event.ClassTime: "00:00:00",
	event.ClassDatetime: "1970-01-01 00:00:01", event.ClassTimestamp: "1970-01-01 00:00:01",
	event.ClassUUID: "00000000-0000-0000-0000-000000000000", event.ClassINET4: "0.0.0.0", event.ClassINET6: "::",
}
