package engine

import (
	"iter"
	"time"

	"github.com/binlogmq/binlogmq/engine/internal/govalue"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Change is one row change. The function that receives it may keep and modify it.
type Change struct {
	Destination string
	Schema      string // the database
	Table       string
	Op          event.Op // event.Insert, event.Update or event.Delete
	Before      Row      // nil for an insert
	After       Row      // nil for a delete

	Snapshot bool      // the insert stands for a row that already existed
	Time     time.Time // of the commit, or of the snapshot's read
	Position Position

	// Ordinal increases with each change of a destination. The AckUpTo method of a
	// subscription takes it.
	Ordinal int64
}

// Position locates a [Change] in the source's binlog. A change that is delivered again has the same
// GTID and Row, even after a failover. File and Offset are valid only on the server that was read.
//
// A snapshot row is not in the binlog. It has no GTID, and File and Offset say where it was
// inserted into the stream, so several snapshot rows can have the same position.
type Position struct {
	File   string
	Offset uint64 // where the transaction starts in File
	GTID   string // of the transaction; "" if it has none
	Row    int64  // the index of the change in its transaction, from 0
}

// Row holds the values of a row by column name. It lacks the columns that the source
// did not log, as with binlog_row_image=MINIMAL. The values have these types:
//
//	NULL                               nil
//	signed integers, BOOLEAN, YEAR     int64
//	unsigned integers, BIT             uint64
//	FLOAT, DOUBLE                      float32, float64
//	DECIMAL                            string, with all digits
//	DATE, DATETIME, TIMESTAMP          time.Time in UTC
//	text, ENUM, SET, TIME, UUID, INET  string
//	byte strings, geometry             []byte
//	JSON                               json.RawMessage; on MariaDB a string
//	VECTOR                             []float32
//
// The date 0000-00-00 is the zero time.Time. Any other date that does not exist, such
// as 2026-02-00, is a string.
//
// Numbers and short strings share blocks of 256 bytes, so one that you keep holds at most that much memory.
type Row map[string]any

// Scan copies the row into the struct that dst points to.
//
// An exported field takes the column that its `db` tag names, or else the one that has
// its name, ignoring case and underscores. The tag "-" skips a field. The fields of
// embedded structs count too. A field without a column stays unchanged.
//
// Values are converted as in package database/sql, and a field may be a
// [database/sql.Scanner] or an [encoding.TextUnmarshaler]. JSON can also be scanned into
// a struct, map or slice, and TIME into a time.Duration. NULL needs a Scanner or a
// field that can be nil. A value that does not fit its field is an error.
func (r Row) Scan(dst any) error { return govalue.Scan(r, dst) }

// Changes returns the row changes of events, such as those of a [server.Batch], in the form that
// [Engine.Consume] delivers. It skips events without rows, and leaves Destination empty.
//
// If a row cannot be decoded, the sequence ends with that error. The row fails again after a
// rollback, until you exclude its column or table from the destination.
func Changes(events ...*event.Event) iter.Seq2[Change, error] {
	return func(yield func(Change, error) bool) {
		var rows event.Scanner
		var values govalue.Converter
		for _, e := range events {
			if e.Kind != event.Rows {
				continue
			}
			shared := changeOf(e)
			for rows.Reset(e); rows.Next(); {
				change, err := shared.withRow(rows.Row(), &values)
				if err != nil {
					yield(Change{}, unreadable(e, err))
					return
				}
				if !yield(change, nil) {
					return
				}
			}
			if err := rows.Err(); err != nil {
				yield(Change{}, unreadable(e, err))
				return
			}
		}
	}
}

// changeOf returns what the changes of an event have in common.
func changeOf(e *event.Event) Change {
	c := Change{
		Schema: e.Table.Schema, Table: e.Table.Name, Op: e.Op,
		Snapshot: e.Snapshot() != nil, Time: time.UnixMicro(e.Txn.Time).UTC(),
		Position: Position{File: e.Txn.File, Offset: e.Txn.Start},
	}
	if !e.Txn.GTID.IsZero() {
		c.Position.GTID = e.Txn.GTID.String()
	}
	return c
}

func (c Change) withRow(r *event.Row, values *govalue.Converter) (_ Change, err error) {
	c.Position.Row = r.Index
	c.Ordinal = r.Ordinal
	if c.Before, err = values.Row(r.Before, nil); err == nil {
		c.After, err = values.Row(r.After, r.Before)
	}
	return c, err
}

func unreadable(e *event.Event, err error) error {
	return errcode.SinkEncodeFailed.Errorf("cannot decode a row of %s at %s:%d: %w", e.Table.FullName(), e.File, e.Start, err).
		WithFix("exclude the column or the table from the pipeline")
}
