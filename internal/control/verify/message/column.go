package message

import (
	"bytes"
	"unicode/utf8"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/binlogmq/binlogmq/event"
)

// ColumnReader recovers the values of one column as the binlog has them.
type ColumnReader struct {
	imager  *Imager
	row     event.Event
	scanner event.Scanner
}

// NewColumnReader returns the reader of a column that messages have under the name field.
func NewColumnReader(format *Format, c event.Column, field string) (*ColumnReader, error) {
	t := &event.Table{Columns: []event.Column{c}}
	if err := t.Compile(); err != nil {
		return nil, err
	}
	imager, err := NewImager(format, t, []string{field})
	row := event.Event{Kind: event.Rows, Op: event.Insert, Rows: 1, Table: t, Images: event.Images{After: t.AllColumns()}, Txn: new(event.Txn)}
	return &ColumnReader{imager: imager, row: row}, err
}

// Find returns the column's field in a message, or nil.
func (r *ColumnReader) Find(key *Key, row []Field) *Field {
	if f := find(row, r.imager.names[0]); f != nil {
		return f
	}
	return find(key.Fields, r.imager.names[0])
}

// Raw converts a field that is not NULL to the form of [event.Value.Raw], if it has the whole value.
func (r *ColumnReader) Raw(f *Field) (raw string, ok bool) {
	value, err := r.imager.format.sourceValue(&r.row.Table.Columns[0], f)
	if err != nil || f.IsPlaceholder() || bytes.ContainsRune(f.Value, utf8.RuneError) {
		return "", false
	}
	if r.row.Raw, err = r.imager.reader.Append(r.row.Raw[:0], []mysql.FieldValue{value}); err != nil {
		return "", false
	}
	if r.scanner.Reset(&r.row); !r.scanner.Next() {
		return "", false
	}
	return string(r.scanner.Row().After[0].Raw()), true
}
