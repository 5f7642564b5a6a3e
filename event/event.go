package event

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Kind is the type of an [Event].
type Kind uint8

// Event kinds, in the order in which they occur in a transaction.
const (
	Begin Kind = iota + 1 // a transaction begins; takes no ordinal
	Rows                  // row changes of one table; one ordinal per row change
	DDL                   // a Query event that is not transaction control; one ordinal
	End                   // a transaction ends; one ordinal
)

var kindNames = map[Kind]string{Begin: "begin", Rows: "rows", DDL: "ddl", End: "end"}

// String returns the kind's name in lower case.
func (k Kind) String() string { return cmp.Or(kindNames[k], "unknown") }

// Op is what a row change does.
type Op uint8

// The operations on a row.
const (
	Insert Op = iota + 1
	Update
	Delete
)

var opNames = [...]string{Insert: "insert", Update: "update", Delete: "delete"}

// String returns "insert", "update" or "delete".
func (o Op) String() string {
	if o < Insert || o > Delete {
		return "unknown"
	}
	return opNames[o]
}

// Txn holds the data that all events of a transaction share. It is immutable
// once the Begin event is emitted.
type Txn struct {
	GTID       GTID   // zero when the server runs without GTIDs
	File       string // binlog file in which the transaction starts
	Start      uint64 // offset of its first event (GTID event or BEGIN) in File
	ServerUUID string // server that the stream is read from; on MariaDB its server id as text
	ServerID   uint32 // server that wrote the transaction first
	ThreadID   uint32 // session that wrote it; 0 if not logged
	Time       int64  // commit time in Unix microseconds; some servers log whole seconds
	ByFile     bool   // this stream is counted by file and offset, see Position.ByFile

	SuspendsGTIDs bool // it has no GTID, although the stream uses them; see Position.Suspended

	Evidence Evidence // zero for snapshots

	// Snapshot is set if the rows come from a snapshot. They are then inserts that
	// show the rows as of the end of the previous transaction. GTID is zero, and
	// File and Start point to that end.
	Snapshot *Snapshot
}

// Event is one element of a destination's change stream. A Rows event without a
// Table stands for skipped or rolled-back rows: it takes ordinals but is not
// published.
//
// An emitted Event and everything it points to are immutable and safe for
// concurrent reads. Raw stays valid while the Event is referenced.
type Event struct {
	Kind     Kind
	Op       Op     // Rows
	Last     bool   // Rows: only the End, or rolled-back rows, follow in the transaction
	Partial  bool   // Rows: update images with partial JSON (MySQL event type 39)
	ServerID uint32 // server that wrote the event first
	Rows     uint32 // Rows: number of row changes in Raw
	Skip     uint32 // Rows: leading row changes that the subscriber has already acknowledged
	Ordinal  int64  // ordinal of the first row change in Raw, the DDL or the End; 0 for Begin
	Index    int64  // Rows: index in the transaction (from 0) of the first row change in Raw; End: number of row changes in the transaction
	Time     int64  // event time in microseconds since 1970 UTC, of second resolution in most logs
	File     string // binlog file that holds the event
	Start    uint64 // offset of the event in File (of the enclosing payload event when compressed)
	Next     uint64 // offset after the event; for an End, where reading resumes
	Txn      *Txn
	Table    *Table     // Rows
	Images   Images     // Rows: column bitmaps of Raw
	Raw      []byte     // Rows: row images; DDL: statement text with secrets redacted, or nil if withheld
	Schema   string     // DDL: default schema
	Stmt     *Statement // DDL: the changed objects, or nil if withheld; Rows without Table: the skipped table, if known; other Rows: nil, or see Statement.Query
	XID      uint64     // End: engine transaction number; 0 if not logged
	Size     int        // bytes that the event occupies in memory, for the ring's bound
}

// Images says which columns the row images contain. Each bitmap has one bit per
// column, least significant bit first. It is nil if the operation has no such
// image.
type Images struct {
	Before []byte // update and delete
	After  []byte // insert and update
}

// Position is the end of a transaction, where reading can resume.
type Position struct {
	File       string  // binlog file
	Offset     uint64  // offset after the transaction's last event
	GTIDs      GTIDSet // all transactions up to here; empty without GTIDs
	ServerUUID string  // the server to which File and Offset refer
	ByFile     bool    // reading began without GTIDs, and keeps using file positions if they are enabled later

	// Suspended is set from a transaction without a GTID until the next one with a GTID. A set
	// cannot name such a position, so it counts as ByFile, and its set waits here. It is immutable.
	Suspended *GTIDSet

	Fingerprint Fingerprint
}

// Cursor records a subscription's acknowledged progress. It is saved
// atomically.
type Cursor struct {
	Position Position // a transaction end
	Ordinal  int64    // ordinal of that transaction end
	Progress int64    // ordinals of the following transaction that are acknowledged as well
	Open     GTID     // that transaction, if Progress is above 0 and it has a GTID
	Done     *Done    // later transactions that are already acknowledged, or nil; immutable
	Omit     []TxnID  // later transactions that this subscription alone skips; immutable
	State    []byte   // opaque to everyone but the subscriber
}

// Done lists acknowledged transactions that come after a cursor's position.
// They arise in a failover: all cursors restart from one position, and the new
// server may order later transactions differently.
type Done struct {
	GTIDs GTIDSet `json:"gtids"`           // whole transactions
	Parts []Part  `json:"parts,omitempty"` // transactions of which only the beginning is acknowledged
}

// Passed reports whether transaction g completes d, given the set of
// transactions that the cursor has finished.
func (d *Done) Passed(g GTID, done GTIDSet) bool {
	listed := d.GTIDs.Contains(g) || slices.ContainsFunc(d.Parts, func(p Part) bool { return p.GTID == g })
	unfinished := func(p Part) bool { return !done.Contains(p.GTID) }
	return listed && done.ContainsSet(d.GTIDs) && !slices.ContainsFunc(d.Parts, unfinished)
}

// Part is the acknowledged prefix of a transaction.
type Part struct {
	GTID     GTID  `json:"gtid"`
	Ordinals int64 `json:"ordinals"` // as Cursor.Progress counts them
}

// Errors that a reader cannot resolve by reconnecting. Test for them with
// errors.Is.
var (
	// ErrAnotherServer means that the source server changed, and its binlog may
	// continue differently.
	ErrAnotherServer = errors.New("the source server changed")
	// ErrPurged means that the source purged the next events to read.
	ErrPurged = errors.New("the source has purged the binlog position")
	// ErrUnlogged means that the source has transactions that it never logged, as after
	// a restore. It also matches ErrPurged.
	ErrUnlogged = fmt.Errorf("%w: it was never logged", ErrPurged)
	// ErrNoPosition means that the source never had the position, or lost it.
	ErrNoPosition = errors.New("the position is not in the source's binlog")
)

// Last returns the highest ordinal that the cursor has acknowledged.
func (c *Cursor) Last() int64 { return c.Ordinal + c.Progress }
