package binlog

import (
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"sync/atomic"
)

// Tables builds tables from TABLE_MAP events. A [Machine] calls it from
// [Machine.Feed], once per definition.
//
// An implementation can also provide
//
//	Transactional(schema, table string) (bool, error)
//
// to report that a table is known to use a transactional engine at the current
// position. Without that method, rolled-back rows stop the stream. With
//
//	Outdated() (bool, error)
//
// it can report, before each TABLE_MAP, that its earlier tables no longer apply.
type Tables interface {
	// Table returns the compiled table for t. It returns nil, nil if the rows
	// are not captured although the name matches, as for MariaDB sequences.
	// A *[StopError] gets the position added; other errors are returned as is.
	Table(t *TableMap) (*event.Table, error)

	// Changed receives a DDL statement before it is emitted. Its errors are
	// handled like those of Table.
	Changed(*Statement) error
}

// Statement is a DDL statement and its position. Its slices share the event's memory.
type Statement struct {
	Text       []byte // UTF-8
	Schema     []byte // the session's default database
	SQLMode    uint64 // the session's sql_mode
	Collation  uint16 // ID of collation_server; 0 if not logged
	Connection uint16 // ID of collation_connection; 0 if not logged
	Version    int    // version of the server that wrote the event
	Time       uint32 // when it began, in Unix seconds; replicas log the same value
	GTID       event.GTID
	ServerUUID string
	File       string
	Start      uint64 // offset of the event
	Next       uint64 // offset after the event
	Temporary  bool   // some of the tables that it names may be temporary
	Error      uint16 // MySQL error number if it failed after partial execution
	Selected   bool   // it is the CREATE TABLE that the server logs with the rows of CREATE TABLE ... SELECT

	// UsedTemporary is set if the statement may have used a temporary table that
	// its text does not name. It is not set inside a transaction.
	UsedTemporary bool

	// Defined is set by Tables.Changed to the known table definitions before
	// and after the statement. It must be the same in every replay.
	Defined []event.Defined

	// NoEffect is set by Tables.Changed; see event.Statement.
	NoEffect bool
}

// Options configures a [Machine]. Match and Emit are required, and so is Tables
// if any table matches. The other callbacks may be nil.
type Options struct {
	Destination string
	ServerUUID  string                          // the source's UUID; on MariaDB, its server ID as text
	Server      ddl.Server                      // SQL dialect until the binlog states a version; version 0 means the newest
	Match       func(schema, table string) bool // reports whether a table is captured
	MatchSchema func(schema string) bool        // reports whether a database may have captured tables; nil means all do
	Spared      func(verb, schema string)       // called for skipped statement-format DML that writes no captured table
	Passed      func(*Passed)                   // if set, other statement-format DML is reported here and skipped
	Unread      *UnreadOptions                  // if set, rows that cannot be decoded may be skipped
	Charsets    map[uint32]string               // character sets by collation ID; nil covers the default collations
	Tables      Tables
	Emit        func(*event.Event) error // receives the events in order; its error is returned as is
	Ended       func() error             // called after each transaction; it may call [Machine.Insert]
	Skip        func(event.GTID) int64   // returns the ordinal count of a transaction to skip, or 0 to read it
	SkipAt      func(event.TxnID) int64  // like Skip, by ServerUUID, File and Start; the other fields are zero
	Skipped     func(event.GTID, int64)  // called for each skipped transaction
	Scan        bool                     // track positions and DDL only, and ignore events that would stop the stream
	HideGTIDs   bool                     // leave Txn.GTID zero, because the destination uses file positions
	MaxEvent    int                      // size limit of a decompressed event in bytes; 0 means none
	OnLarge     func(size int)           // like [Stream.OnLarge], for decompressed events
	HeldXA      int                      // bytes buffered for uncommitted XA transactions; 0 means 32 MiB
	Reread      Reread                   // reads transactions that are not buffered; if nil, needing one stops the stream
	Position    event.Position           // the transaction end at which the stream starts
	Behind      bool                     // skip events up to the file and offset of Position
	Ordinal     int64                    // ordinal of the transaction end at Position

	// Wrote is called for each rows event, also of tables that are not captured. WroteSQL is
	// called for statement-format DML, and only that one also in a Skim. Both may be nil.
	Wrote    func(schema, table string)
	WroteSQL func(statement []byte)

	// Skim makes a Scan cheaper. It ignores rows and records no stamps. An event and
	// its Txn are valid only until the next transaction begins.
	Skim bool

	// RowQueryLength is how many characters of the SQL behind rows to keep for sinks, up
	// to 1<<30. 0 keeps none. It affects neither ordinals nor positions.
	RowQueryLength int

	// Lookback feeds the recent events that precede until, starting at the
	// beginning of a file, until feed returns true. It feeds nothing if that
	// would add no events before seen, where this Machine started. The Machine
	// calls it at most once, to find temporary tables and triggers.
	Lookback func(seen, until event.Position, feed func(*Raw) (done bool, err error)) error

	// Admit is called before each transaction that has a GTID event, and may block. g is zero for
	// an anonymous one. Position returns its start, and Insert may be called.
	Admit func(g event.GTID) error

	// Reorders reports whether the source may log the transactions of a server in
	// another order than that server did.
	Reorders func(serverID uint32) bool

	// Harmless is called for each transaction with a GTID that changes no captured row or definition.
	// statement says whether it has any. The result becomes its Evidence.Harmless. A Scan does not
	// judge rows.
	Harmless func(t *event.Txn, statement bool) (bool, error)

	// Reopened is called before the rows of a captured table that is new to the Machine
	// or has a new table ID. The source assigns one whenever it opens a definition.
	Reopened func() error

	// Cascades returns what foreign keys do when the rows of a table change, or nil.
	// The answer is used until the next DDL statement, or until CascadesVersion, which may
	// be nil, changes. Drift receives what applies.
	Cascades        func(schema, table string) (*Cascades, error)
	CascadesVersion *atomic.Int64
	Drift           func(event.Drift)

	// WantsParents reports whether to set [event.Drift.Parents].
	WantsParents func() bool

	// WritesIndirectly reports whether a write to a table can change other
	// tables, because it is a view, has triggers or is a foreign key's parent.
	WritesIndirectly func(schema, table string) (bool, error)

	// Reach says whether such a write can change a captured table. The answer is used
	// until the next DDL statement. If Reach is nil, every such write can.
	Reach func(Write) (Reach, error)
}

// Passed describes skipped statement-format DML. The binlog does not contain
// the rows that it changed.
type Passed struct {
	Verb   string
	Schema string // the session's default database
	File   string
	Start  uint64 // offset of the event
	GTID   event.GTID
}

// limit returns the size limit for decompressing an event.
func (o *Options) limit(t EventType) sizeLimit { return sizeLimit{o.MaxEvent, o.OnLarge, t} }

func (o *Options) matchSchema(schema string) bool {
	return o.MatchSchema == nil || o.MatchSchema(schema)
}

// transactional reports whether a table is known to use a transactional engine.
func (o *Options) transactional(schema, table string) (bool, error) {
	engines, ok := o.Tables.(interface {
		Transactional(schema, table string) (bool, error)
	})
	if !ok {
		return false, nil
	}
	return engines.Transactional(schema, table)
}
