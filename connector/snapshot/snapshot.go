package snapshot

import (
	"maps"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Request describes a requested snapshot.
type Request struct {
	ID      string            `json:"id"`                // names it in messages and in the log; unique in its destination
	Clients []string          `json:"clients,omitempty"` // client ids of the subscriptions that get it; none: all
	Tables  []string          `json:"tables,omitempty"`  // patterns as of a destination's tables, within those; none: all that are captured
	Where   map[string]string `json:"where,omitempty"`   // conditions in the source's SQL, by "schema.table"
	Reason  string            `json:"reason,omitempty"`  // one of the constants below
	At      time.Time         `json:"at"`                // time of the request
	Repair  *Repair           `json:"repair,omitempty"`  // replaces Tables and Where

	// Published has the table patterns of the recipients, by client ID; see
	// [Request.Scope]. A recipient without patterns takes all tables. A request for
	// all clients must list every one that may subscribe, or [AnyClient].
	Published map[string][]string `json:"published,omitempty"`

	// Remaining is set by the Log when a cursor move queues an ended request again.
	// It lists the recipients that still lack rows, unless all do.
	Remaining []string `json:"remaining,omitempty"`
}

// SameRows reports whether both requests select their rows in the same way.
func (r *Request) SameRows(o *Request) bool {
	return r.Repair == nil && o.Repair == nil && slices.Equal(r.Tables, o.Tables) && maps.Equal(r.Where, o.Where) &&
		maps.EqualFunc(r.Published, o.Published, slices.Equal)
}

// Reasons for a request. The values are stored.
const (
	ReasonStart   = "start"            // start: snapshot
	ReasonLost    = "on_lost_position" // on_lost_position: snapshot
	ReasonAdded   = "added_tables"     // snapshot.added_tables, or a released table
	ReasonFill    = "fill"             // a mirror's tables without a key, whose topics are empty
	ReasonOrdered = "ordered"          // requested by an operator
	ReasonRepair  = "repair"           // likewise, with Request.Repair
)

// SavedName is the stored form of a table's name. It converts to and from [tablename.Name].
type SavedName struct {
	Schema string `json:"schema"`
	Table  string `json:"name"`
}

// Progress is the resume point of a request.
type Progress struct {
	Step    int64       `json:"step"`              // increases with each save; the highest wins
	Request string      `json:"request,omitempty"` // ID of the active request, if any
	Of      string      `json:"of,omitempty"`      // hash of the capture settings; a change restarts the snapshot
	Done    int64       `json:"done,omitempty"`    // tables that were read to their end
	Upto    *SavedName  `json:"upto,omitempty"`    // tables up to this name are finished, unless in Active or Again
	Again   []SavedName `json:"again,omitempty"`   // tables to rescan, see [Log.Again]
	Noted   int64       `json:"noted,omitempty"`   // how often Again was added to; set by the Log
	Rows    int64       `json:"rows,omitempty"`    // rows delivered so far

	// Superseded is the ordinal up to which updates in the stream may stand in for rows
	// of the snapshot. A recipient that skips such an update lacks the row.
	Superseded int64 `json:"superseded,omitempty"`

	Active   []TableProgress `json:"active,omitempty"`   // tables that are being read
	Captured []string        `json:"captured,omitempty"` // set on completion; see Ended

	// Format 1 has these fields in place of Active. They are still resumed.
	Table *SavedName `json:"table,omitempty"`
	Key   []string   `json:"key,omitempty"`
	Last  []string   `json:"last,omitempty"`
	Most  []string   `json:"most,omitempty"`
}

// TableProgress is the resume point of one table.
type TableProgress struct {
	Table  SavedName `json:"table"`
	Key    []string  `json:"key,omitempty"`    // describes the key columns and their order
	Ranges []Range   `json:"ranges"`           // the keys that remain to be read
	Rows   int64     `json:"rows,omitempty"`   // rows delivered
	Offset int       `json:"offset,omitempty"` // images of a Repair that are done, Deletes first
}

// Range is the keys above Last, up to and including Most. Both are SQL literals,
// and nil means no bound.
type Range struct {
	Last []string `json:"last,omitempty"`
	Most []string `json:"most,omitempty"`
}

// Before reports whether t is read before o.
func (t SavedName) Before(o SavedName) bool {
	return tablename.Compare(tablename.Name(t), tablename.Name(o)) < 0
}

// Begun reports whether the request has made any progress.
func (p *Progress) Begun() bool { return p.Table != nil || p.Upto != nil || p.Rows > 0 }

// Chunk is a part of a snapshot with its position in the stream. It is immutable.
type Chunk struct {
	Ordinal  int64           `json:"ordinal"`  // ordinal of the preceding transaction end
	End      int64           `json:"end"`      // ordinal of the chunk's transaction end: Ordinal + rows + 1
	Counts   string          `json:"counts"`   // capture settings under which Ordinal is valid
	Snapshot *event.Snapshot `json:"snapshot"` // as its Txn has it
	ServerID uint32          `json:"server_id"`
	Time     int64           `json:"time"` // when it was read, by the source's clock: microseconds since 1970 UTC
	Before   Progress        `json:"before"`
	After    Progress        `json:"after"`
	Delete   bool            `json:"delete,omitempty"` // the rows are a repair's deletes

	Table *event.Table `json:"-"` // compiled
	Parts []Part       `json:"-"`
}

// Part is a run of rows that becomes one event.
type Part = binlog.InsertionPart

// Rows returns the number of rows.
func (c *Chunk) Rows() int64 {
	n := int64(0)
	for i := range c.Parts {
		n += int64(c.Parts[i].Rows)
	}
	return n
}
