package engine

import (
	"time"

	"github.com/binlogmq/binlogmq/engine/internal/govalue"
	"github.com/binlogmq/binlogmq/event"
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

func newChange(destination string, r *event.Row) (c Change, err error) {
	c = Change{
		Destination: destination, Schema: r.Table.Schema, Table: r.Table.Name, Op: r.Op,
		Snapshot: r.Event.Snapshot() != nil, Time: time.UnixMicro(r.Event.Txn.Time).UTC(),
	}
	if c.Before, err = govalue.Row(r.Before, nil); err == nil {
		c.After, err = govalue.Row(r.After, r.Before)
	}
	return c, err
}
