package connector

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/dump"
	"github.com/binlogmq/binlogmq/connector/snapshot"
)

// Status describes a Connector's connection and progress.
type Status struct {
	Connected   bool      // the primary reader is streaming
	Since       time.Time // last change of Connected; zero before the first attempt
	Err         error     // cause of the disconnect or stop
	Address     string    // of the source that is read
	Version     string    // of that server
	ServerUUID  string    // of that server
	Bytes       int64     // read from dump connections
	Events      int64     // events delivered
	Rows        int64     // row changes delivered
	Skipped     int64     // transactions skipped by Options.Skips or SkipsAt; a reconnect can recount them
	Unread      int64     // row changes skipped by on_table_error: skip; likewise
	PassedDML   int64     // statements skipped by statement_format: skip; likewise
	Reconnects  int64     // reconnection attempts
	File        string    // binlog file of the primary reader
	Offset      uint64    // offset in File
	SourceFile  string    // end of the source's binlog when last asked
	SourceAt    uint64    // offset in SourceFile
	Behind      bool      // there was more to read when last asked
	LagBytes    uint64    // binlog between the two positions
	LastCommit  time.Time // commit time of the last transaction read; zero before the first
	SourceAsked time.Time // when the source was last asked for its position
	Snapshot    Snapshot  // progress of the active snapshot

	// ReadUpTo is a local time. The primary reader has delivered all that was committed before
	// it, allowing for ReplicaDelay. It is zero until the source has been asked for its position.
	ReadUpTo time.Time

	// OldestUnread is the commit time of the transaction in which the primary reader has stopped. For
	// a reader that is Behind, it is the earliest time that the next one can have. Otherwise it is zero.
	OldestUnread time.Time

	// LagKnown reports whether Behind and LagBytes are current. It is false
	// while the source is unreachable.
	LagKnown bool

	// Unlogged names a source setting that keeps changes of captured tables out
	// of the binlog. Reading continues, but the stream is incomplete.
	Unlogged error

	// Stalled says why changes of captured tables do not reach the server that is read.
	// Reading continues.
	Stalled error
	// StallLasts means that only an operator can end that stall.
	StallLasts bool
	// StallUnknown means that the server has not been examined yet, or that its replication stopped
	// a moment ago and may be restarting.
	StallUnknown bool

	// CommitWait says why the source may not have committed the next transaction, once the primary
	// reader has waited ten seconds for that; see source.wait_for_commit. It is no error.
	CommitWait string

	// ReplicaDelay is how far that server is behind its own source, if ReplicaDelayKnown.
	ReplicaDelay      time.Duration
	ReplicaDelayKnown bool

	// Scan is the longest running scan of the Connectors that share a Selector, or nil.
	Scan *Scan
}

// Scan describes a read of the binlog that delivers no events.
type Scan = dump.Progress

// Snapshot describes the progress of the active snapshot.
type Snapshot struct {
	State         SnapshotState
	Since         time.Time // last change of State
	Request       string    // ID of the active request, if any
	Reason        string    // why it was requested
	Table         string    // the first table that is being read, as schema.table; "" between tables
	Tables        int       // total tables; can grow during the snapshot
	Done          int       // finished tables
	Rows          int64     // rows delivered
	PendingChunks int       // chunks that some cursor has not passed
	PendingBytes  int64     // their stored size
	Warning       string    // tables that the latest snapshot omits for lack of privileges, with the fix
	Err           error     // cause of the last failure; nil after progress

	// Report has the estimates and the progress per table; nil without a request.
	Report *snapshot.Report
}

// SnapshotState is the state of the active snapshot.
type SnapshotState uint8

// The states of a snapshot.
const (
	SnapshotNone    SnapshotState = iota // no snapshot is requested
	SnapshotReading                      // tables are read
	SnapshotWaiting                      // waiting for acknowledgements, see snapshot.max_pending
	SnapshotFailing                      // retrying after Snapshot.Err
)

// String returns the state in lower case: "none", "reading", "waiting" or "failing".
func (s SnapshotState) String() string {
	return [...]string{"none", "reading", "waiting", "failing"}[s]
}

// status is the part of Status that readers write. The watcher has the rest.
type status struct {
	bytes  atomic.Int64
	events atomic.Int64
	rows   atomic.Int64

	mu      sync.Mutex
	s       Status
	readErr error // that the primary reader is retrying; a request that succeeds meanwhile must not hide it
}

// Status returns the current status. Lag and position refer to the primary
// reader; Bytes, Events and Rows include all readers.
func (c *Connector) Status() Status {
	c.state.mu.Lock()
	defer c.state.mu.Unlock()
	s := c.state.s
	s.Snapshot = c.snapshotStatus()
	s.Scan = c.dumps.Tasks.Longest()
	s.Bytes, s.Events, s.Rows = c.state.bytes.Load(), c.state.events.Load(), c.state.rows.Load()
	w := c.watcher.Report()
	s.File, s.Offset = w.File, w.Offset
	s.SourceFile, s.SourceAt, s.SourceAsked = w.SourceFile, w.SourceAt, w.SourceAsked
	s.ReadUpTo = w.ReadUpTo
	s.LagBytes, s.Behind = w.LagBytes, w.Behind
	s.LagKnown = w.LagKnown && s.Connected && time.Since(w.SourceAsked) < c.opt.PollPeriod+c.opt.ReadTimeout
	s.ReplicaDelay, s.ReplicaDelayKnown = w.ReplicaDelay, w.ReplicaDelayKnown && s.LagKnown
	s.Unlogged, s.Stalled = w.Unlogged, w.Stalled
	s.StallLasts, s.StallUnknown = w.StallLasts, w.StallUnknown
	mayBeBehind := s.Behind || s.File == "" // a backlog can delay the reader's first position
	if s.LagKnown && mayBeBehind {
		s.OldestUnread = s.LastCommit
		if s.ReadUpTo.After(s.LastCommit) { // the source was idle in between
			s.OldestUnread = s.ReadUpTo
		}
	}
	return s
}

// noteUnread records the transaction in which the primary reader's stream has ended, if any.
func (st *status) noteUnread(m *binlog.Machine) {
	if txn := m.Txn(); txn != nil {
		st.update(func(s *Status) { s.OldestUnread = time.UnixMicro(txn.Time) })
	}
}

func (st *status) update(f func(*Status)) {
	st.mu.Lock()
	defer st.mu.Unlock()
	was := st.s.Connected
	f(&st.s)
	if st.s.Connected != was || st.s.Since.IsZero() {
		st.s.Since = time.Now()
	}
}
