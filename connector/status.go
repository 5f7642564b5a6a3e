package connector

import (
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
)

// counter counts bytes of one or more connections.
type counter struct{ n atomic.Int64 }

func (c *counter) add(n int) {
	if c != nil {
		c.n.Add(int64(n))
	}
}

// Status describes a Connector's connection and progress.
type Status struct {
	Connected   bool          // the primary reader is streaming
	Since       time.Time     // last change of Connected; zero before the first attempt
	Err         error         // cause of the disconnect or stop
	Address     string        // of the source that is read
	Version     string        // of that server
	ServerUUID  string        // of that server
	Bytes       int64         // read from dump connections
	Events      int64         // events delivered
	Rows        int64         // row changes delivered
	Skipped     int64         // transactions skipped by Options.Skips or SkipsAt; a reconnect can recount them
	Unread      int64         // row changes skipped by Options.PassTables; likewise
	PassedDML   int64         // statements skipped by Options.PassDML; likewise
	Reconnects  int64         // reconnection attempts
	File        string        // binlog file of the primary reader
	Offset      uint64        // offset in File
	SourceFile  string        // end of the source's binlog when last asked
	SourceAt    uint64        // offset in SourceFile
	Behind      bool          // there was more to read when last asked
	Lag         time.Duration // 0 unless Behind: age of the last transaction read
	LagBytes    uint64        // binlog between the two positions
	LastCommit  time.Time     // commit time of the last transaction read; zero before the first
	SourceAsked time.Time     // when the source was last asked for its position
	Snapshot    Snapshot      // progress of the active snapshot

	// LagKnown reports whether Behind, Lag and LagBytes are current. It is false
	// while the source is unreachable.
	LagKnown bool

	// Unlogged names a source setting that keeps changes of captured tables out
	// of the binlog. Reading continues, but the stream is incomplete.
	Unlogged error

	// Stalled says why changes of captured tables do not reach the server that is read.
	// Reading continues.
	Stalled error

	// ReplicaDelay is how far that server is behind its own source, if ReplicaDelayKnown.
	ReplicaDelay      time.Duration
	ReplicaDelayKnown bool
}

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
	SnapshotWaiting                      // waiting for acknowledgements, see SnapshotOptions.MaxPending
	SnapshotFailing                      // retrying after Snapshot.Err
)

// String returns the state in lower case: "none", "reading", "waiting" or "failing".
func (s SnapshotState) String() string {
	return [...]string{"none", "reading", "waiting", "failing"}[s]
}

// status is what the main reader and its poller write.
type status struct {
	bytes  counter
	events atomic.Int64
	rows   atomic.Int64

	doubted atomic.Bool // the poller has seen a sign of a restore or a reset

	mu          sync.Mutex
	s           Status
	behindSince time.Time
	files       []source.BinlogFile
	observed    observation // the latest of the poller

	// Of the primary reader's stream.
	sv          *source.Server
	stream      net.Conn
	byGTID      bool
	fingerprint event.Fingerprint
	endFile     string // with endOffset, its last transaction end
	endOffset   uint64
}

func (st *status) server() *source.Server {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.sv
}

// observation returns the latest one of the server that is streaming, if any.
func (st *status) observation() (observation, bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.observed, st.s.Connected && st.observed.server != nil && st.observed.server.Is(st.sv)
}

// readPosition returns the position of the primary reader. It is complete only if
// caughtUp, because the reader then has the server's GTIDs.
func (st *status) readPosition() (pos event.Position, caughtUp bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	pos = event.Position{File: st.endFile, Offset: st.endOffset, ServerUUID: st.s.ServerUUID, ByFile: !st.byGTID, Fingerprint: st.fingerprint}
	if st.byGTID {
		pos.GTIDs = st.observed.executed
	}
	_, behind := st.distance()
	return pos, !behind
}

func (st *status) closeStream() {
	st.mu.Lock()
	defer st.mu.Unlock()
	_ = st.stream.Close()
}

// Status returns the current status. Lag and position refer to the primary
// reader; Bytes, Events and Rows include all readers.
func (c *Connector) Status() Status {
	c.state.mu.Lock()
	defer c.state.mu.Unlock()
	s := c.state.s
	s.Snapshot = c.snapshotStatus()
	s.Bytes, s.Events, s.Rows = c.state.bytes.n.Load(), c.state.events.Load(), c.state.rows.Load()
	s.LagKnown = s.LagKnown && s.Connected && time.Since(s.SourceAsked) < c.opt.PollPeriod+c.opt.ReadTimeout
	s.ReplicaDelayKnown = s.ReplicaDelayKnown && s.LagKnown
	if d := c.selector.Divergence(); d != nil {
		s.Stalled = errors.Join(d.Err, s.Stalled)
	}
	s.LagBytes, s.Behind = c.state.distance()
	switch {
	case !s.Behind:
		c.state.behindSince = time.Time{}
	case !s.LastCommit.IsZero():
		s.Lag = max(0, time.Since(s.LastCommit))
	default:
		if c.state.behindSince.IsZero() {
			c.state.behindSince = time.Now()
		}
		s.Lag = time.Since(c.state.behindSince)
	}
	return s
}

// distance returns the bytes between the reader and the source's end.
func (st *status) distance() (uint64, bool) {
	s := &st.s
	if s.SourceFile == "" || s.File == "" {
		return 0, false
	}
	if s.File == s.SourceFile {
		if s.Offset >= s.SourceAt {
			return 0, false
		}
		return s.SourceAt - s.Offset, true
	}
	if event.FileNumber(s.File) > event.FileNumber(s.SourceFile) {
		return 0, false
	}
	var n uint64
	between := false
	for _, f := range st.files {
		switch {
		case f.Name == s.File:
			between = true
			n += f.Size - min(f.Size, s.Offset)
		case f.Name == s.SourceFile:
			return n + s.SourceAt, true
		case between:
			n += f.Size
		}
	}
	return n + s.SourceAt, true
}

func (st *status) update(f func(*Status)) {
	st.mu.Lock()
	defer st.mu.Unlock()
	was := st.s.Connected
	f(&st.s)
	if st.s.Connected != was || st.s.Since.IsZero() {
		st.s.Since, st.s.LagKnown = time.Now(), false
	}
}
