package codec

import (
	"fmt"

	"github.com/binlogmq/binlogmq/event"
)

// Codec encodes one message format. Its methods append to dst and return the
// extended slice, or nil and an error. They are safe for concurrent use and do
// not retain their arguments.
type Codec interface {
	// AppendKey appends the row's message key. key holds indexes into
	// r.Table.Columns and is empty for a table without a key. Values come from
	// r.After, or from r.Before for a delete.
	AppendKey(dst []byte, r *event.Row, key []int) ([]byte, error)

	// AppendRow appends the message value of the row change.
	AppendRow(dst []byte, r *event.Row) ([]byte, error)

	// AppendDDL appends the message value of a DDL event.
	AppendDDL(dst []byte, e *event.Event) ([]byte, error)

	// AppendStub is like AppendRow, but replaces values with their [Digest], largest
	// first, until the message fits in room bytes. The format's parsers still accept
	// the message. It never replaces the table's key or the columns
	// in key. It returns ErrNoStub if the message cannot fit.
	AppendStub(dst []byte, r *event.Row, key []int, room int) ([]byte, error)

	// AppendDDLStub appends the message value of a DDL event with the statement replaced by a comment
	// that holds its digest. It fails with ErrNoStub when that is longer than room bytes.
	AppendDDLStub(dst []byte, e *event.Event, room int) ([]byte, error)
}

// KeyLinker is a codec that links the delete and the insert of a key change.
// Each message has the other's key in a header.
type KeyLinker interface {
	Codec

	// KeyHeaders returns the header names for the new key on the delete and for the
	// old key on the insert.
	KeyHeaders() (onDelete, onInsert string)
}

// Truncater is a codec that can publish a TRUNCATE in the table's own topic.
type Truncater interface {
	Codec

	// Truncates reports whether the codec's options ask for such messages.
	Truncates() bool

	// AppendTruncate appends the message value for a TRUNCATE. The message has no
	// key.
	AppendTruncate(dst []byte, e *event.Event, schema, table string) []byte
}

// Definer is a codec whose DDL messages can include table definitions.
type Definer interface {
	Codec

	// AppendBareDDL appends a DDL message value without table definitions.
	AppendBareDDL(dst []byte, e *event.Event) []byte
}

// DDLKeyer is a codec whose DDL messages have a key.
type DDLKeyer interface {
	Codec

	// AppendDDLKey appends the message key of a DDL event.
	AppendDDLKey(dst []byte, e *event.Event) []byte
}

// JSONWriter is a codec that can spare sinks from validating its output.
type JSONWriter interface {
	Codec

	// WritesJSON reports whether AppendRow always writes valid JSON on one line.
	// That is UTF-8 too, unless an [event.JSONAsText] value is not.
	WritesJSON() bool
}

// CheckRow refuses a row with an unknown operation, or with an image that does not have one
// value for each of its table's columns. An insert needs no before image, and a delete no after image.
func CheckRow(format string, r *event.Row, columns int) error {
	if r.Op < event.Insert || r.Op > event.Delete {
		return fmt.Errorf("%s: table %s: unknown operation %d", format, r.Table.FullName(), r.Op)
	}
	noBefore := r.Op == event.Insert && len(r.Before) == 0
	noAfter := r.Op == event.Delete && len(r.After) == 0
	beforeFits := noBefore || len(r.Before) == columns
	afterFits := noAfter || len(r.After) == columns
	if beforeFits && afterFits {
		return nil
	}
	return fmt.Errorf("%s: table %s: row with %d and %d values, table with %d columns",
		format, r.Table.FullName(), len(r.Before), len(r.After), columns)
}

// RowError adds the format, table and binlog position to an encoding error.
func RowError(format string, r *event.Row, err error) error {
	return fmt.Errorf("%s: table %s: row change %d (%s) at %s:%d: %w",
		format, r.Table.FullName(), r.Ordinal, r.Op, r.Event.File, r.Event.Start, err)
}
