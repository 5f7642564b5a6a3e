package servers

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
)

// Watcher watches the listed servers on behalf of the primary reader, which reports its
// progress here. It is safe for concurrent use.
type Watcher struct {
	list   *List
	period time.Duration
	rows   func() int64 // delivered so far, for the log

	doubted  atomic.Bool
	awaiting atomic.Pointer[source.Server] // see Awaiting
	stall    outage.Retry

	mu       sync.Mutex
	report   Report
	files    []source.BinlogFile
	observed Observation // the latest of the poller

	// Of the primary reader's stream.
	connected     bool
	spare         spare
	streamAddress string
	sv            *source.Server
	stream        net.Conn
	delivered     event.Position // its last transaction end, without GTIDs
	wait          *CommitWait    // nil unless it has waited long
}

// Report is what a Watcher knows about the stream and its server.
type Report struct {
	File        string // with Offset, where the reader is
	Offset      uint64
	SourceFile  string // with SourceAt, the end of the binlog at SourceAsked
	SourceAt    uint64
	SourceAsked time.Time
	ReadUpTo    time.Time // the reader has delivered all that was committed before then

	LagKnown bool
	Behind   bool
	LagBytes uint64

	ReplicaDelay      time.Duration // of the server behind its own source
	ReplicaDelayKnown bool

	Unlogged error // a setting that keeps captured changes out of the binlog
	Stalled  error // why captured changes do not reach the server

	StallLasts   bool // only an operator can end Stalled
	StallUnknown bool // Stalled is not yet known for this connection
}

// NewWatcher returns a Watcher that asks the servers once per period.
func NewWatcher(list *List, period time.Duration, rows func() int64) *Watcher {
	return &Watcher{list: list, period: period, rows: rows}
}

// Run watches until ctx ends. Its goroutines end before it returns.
func (w *Watcher) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { w.poll(ctx) })
	wg.Go(func() { w.savePrimary(ctx) })
	w.compareServers(ctx)
	wg.Wait()
}

// Connected records that the reader streams from s. The Watcher may close its socket.
func (w *Watcher) Connected(s *source.SQLSession, sv *source.Server) {
	w.list.Selector.reading(s.Address, sv.UUID)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.streamAddress, w.sv, w.stream = s.Address, sv, s.NetConn()
	w.connected, w.report.LagKnown = true, false
	w.report.StallUnknown = true
	w.noteSettings(sv)
}

// Disconnected records that the stream has ended.
func (w *Watcher) Disconnected() {
	w.list.Selector.endStream()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.connected, w.report.LagKnown = false, false
	w.spare.s.Close()
	w.spare = spare{}
}

// Delivered records the reader's last transaction end.
func (w *Watcher) Delivered(pos *event.Position, byFile bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.delivered = event.Position{File: pos.File, Offset: pos.Offset, ByFile: byFile, Fingerprint: pos.Fingerprint}
}

// Reached records how far the reader has read, between two transactions.
func (w *Watcher) Reached(file string, offset uint64) {
	w.update(func(r *Report) { r.File, r.Offset = file, offset })
}

// TakeDoubt reports whether there has been a sign of a restore or a reset since the last call.
func (w *Watcher) TakeDoubt() bool { return w.doubted.Load() && w.doubted.Swap(false) }

// Report returns the current findings.
func (w *Watcher) Report() Report {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.report
	r.LagBytes, r.Behind = w.distance()
	w.wait.correct(&r)
	if d := w.list.Selector.Divergence(); d != nil {
		r.Stalled = errors.Join(d.Err, r.Stalled)
		r.StallLasts = true
	}
	return r
}

func (w *Watcher) update(f func(*Report)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(&w.report)
}

// streamServer returns the server of the latest stream, which is nil before the first.
func (w *Watcher) streamServer() (address string, sv *source.Server) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.streamAddress, w.sv
}

// lastObservation returns the latest one of the server that is streaming, if any.
func (w *Watcher) lastObservation() (Observation, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.wait.committed(w.observed), w.connected && w.observed.Server != nil && w.observed.Server.Is(w.sv)
}

// readPosition returns the position of the primary reader. It is complete only if
// caughtUp, because the reader then has the server's GTIDs. A reader that waits for a commit
// has caught up, because it can get no further on this server.
func (w *Watcher) readPosition() (pos event.Position, caughtUp bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	pos = w.delivered
	pos.ServerUUID = w.sv.UUID
	if !pos.ByFile {
		pos.GTIDs = w.observed.Executed
	}
	if w.wait != nil {
		pos.GTIDs = w.wait.GTIDs
		return pos, true
	}
	_, behind := w.distance()
	return pos, !behind
}

func (w *Watcher) closeStream() {
	w.mu.Lock()
	defer w.mu.Unlock()
	_ = w.stream.Close()
}

// distance returns the bytes between the reader and the source's end.
func (w *Watcher) distance() (uint64, bool) {
	s := &w.report
	if s.SourceFile == "" || s.File == "" {
		return 0, false
	}
	if s.File == s.SourceFile {
		return s.SourceAt - min(s.SourceAt, s.Offset), s.Offset < s.SourceAt
	}
	if event.FileNumber(s.File) > event.FileNumber(s.SourceFile) {
		return 0, false
	}
	var n uint64
	between := false
	for _, f := range w.files {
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
