package snapshotter

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

const (
	saveInterval = time.Second // for progress without rows
	logInterval  = 10 * time.Second
)

// job runs one request. Its methods need Runner.mu unless they wait for the source
// or the stream, in which case they take it themselves.
type job struct {
	*Runner
	request snapshot.Request
	log     *slog.Logger
	stop    context.CancelFunc
	reading chan struct{} // has an element for each use of the Reader
	large   chan struct{} // held by the one chunk that may contain a large row
	changed *sync.Cond

	progress     snapshot.Progress // without Active
	unsavedSince time.Time         // zero if all progress is saved
	caseless     bool

	listed     bool
	listedAt   int64 // progress.Noted when the tables were listed
	pending    []tablename.Name
	active     []*table
	finished   map[tablename.Name]bool
	vanished   map[tablename.Name]int // how often a listed table was not found
	estimates  map[tablename.Name]int64
	grants     []string     // missing privileges
	recipients RecipientsOf // nil if all recipients get all tables

	planning   failure // of listing and finishing
	connecting failure
	throttle   throttle
	speed      speed
	lastDone   []snapshot.TableReport
	ended      bool // finished or paused

	advanced     bool // a chunk was committed
	keylessScans int  // in progress
}

// logStep logs routine progress. Cascades can cause small repairs without end.
func (j *job) logStep(message string, args ...any) {
	if r := j.request.Repair; r != nil && r.Reason == string(event.DriftCascade) {
		j.log.Debug(message, args...)
		return
	}
	j.log.Info(message, args...)
}

func newJob(r *Runner, request snapshot.Request, saved snapshot.Progress, stop context.CancelFunc) *job {
	j := &job{
		Runner: r, request: request, log: r.Logger.With("snapshot", request.ID), stop: stop,
		reading: make(chan struct{}, r.Limits.Workers), large: make(chan struct{}, 1), changed: sync.NewCond(&r.mu),
		finished: map[tablename.Name]bool{}, vanished: map[tablename.Name]int{}, speed: newSpeed(saved.Rows),
	}
	message := "snapshot started"
	if saved.Begun() {
		message = "snapshot resumed"
	}
	j.logStep(message, "reason", request.Reason, "tables", request.Tables, "where", request.Where, "clients", request.Clients, "workers", r.Limits.Workers)
	j.restore(saved)
	j.inheritFailures()
	return j
}

// slots is the number of chunks in progress. It exceeds the number of readers, so
// that they stay busy while chunks are saved. One reader keeps strict key order.
func (j *job) slots() int { return j.Limits.Workers + j.Limits.Workers/2 }

// run returns once the job has stopped and its goroutines have ended.
func (j *job) run(ctx context.Context) {
	j.mu.Lock()
	j.yield(ctx)
	j.mu.Unlock()
	var running sync.WaitGroup
	running.Go(func() { j.plan(ctx) })
	for range j.slots() {
		running.Go(func() { j.work(ctx) })
	}
	j.monitor(ctx)
	running.Wait()
	j.calls.post(context.Background(), func(s *Stream) error {
		s.reset()
		return nil
	})
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.ended && !j.requested() {
		j.log.Info("snapshot canceled")
	}
	j.job = nil
	j.publishStatus()
}

func (j *job) requested() bool {
	queue := j.Store.Status().Queue
	return len(queue) > 0 && queue[0].ID == j.request.ID
}

// monitor does the periodic work, and wakes goroutines that wait for a time.
func (j *job) monitor(ctx context.Context) {
	logged := time.Now()
	for retry.Sleep(ctx, tick) == nil {
		if !j.requested() {
			j.stop()
			return
		}
		j.mu.Lock()
		if !j.unsavedSince.IsZero() && time.Since(j.unsavedSince) > saveInterval {
			j.unsavedSince = time.Now()
			_ = j.saveProgress(ctx) // only saves work after a crash; chunks and finish report errors
		}
		j.checkStall()
		j.yield(ctx)
		if time.Since(logged) > logInterval {
			logged = time.Now()
			j.logProgress()
		}
		j.changed.Broadcast()
		j.mu.Unlock()
	}
}

// waitUntil blocks until ready, which runs with the lock held, returns true.
func (j *job) waitUntil(ctx context.Context, ready func() bool) error {
	defer context.AfterFunc(ctx, func() {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.changed.Broadcast()
	})()
	j.mu.Lock()
	defer j.mu.Unlock()
	for ctx.Err() == nil && !ready() {
		j.changed.Wait()
	}
	return context.Cause(ctx)
}

// withReader calls f once fewer than Workers calls are in progress.
func (j *job) withReader(ctx context.Context, f func(Reader) error) error {
	select {
	case j.reading <- struct{}{}:
		defer func() { <-j.reading }()
		return f(j.Reader)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// plan lists tables at the start, after a rescan and at the end, when new tables
// may have appeared. It finishes the request once nothing is left.
func (j *job) plan(ctx context.Context) {
	due := func() bool {
		return j.planning.due() && (!j.listed || len(j.pending) == 0 && (len(j.active) == 0 || j.listedAt != j.progress.Noted))
	}
	for j.waitUntil(ctx, due) == nil {
		err := j.planOnce(ctx)
		j.mu.Lock()
		if err == nil {
			j.planning = failure{}
		} else if ctx.Err() == nil {
			j.recordFailure(&j.planning, err, j.request.ID, j.log)
		}
		j.mu.Unlock()
	}
}

func (j *job) planOnce(ctx context.Context) error {
	var stream *Stream
	if err := j.calls.do(ctx, func(s *Stream) error { stream = s; return nil }); err != nil {
		return err
	}
	var end event.Position
	complete := false
	err := j.withReader(ctx, func(reader Reader) (err error) {
		if complete, err = j.listTables(ctx, reader, &stream.Source); complete {
			end, err = reader.BinlogEnd(ctx, stream.End.ServerUUID)
		}
		return err
	})
	if err != nil || !complete {
		return err
	}
	// Unread DDL may have moved rows into finished tables.
	if err := j.calls.do(ctx, func(s *Stream) error { return s.await(&keyWatch{stream: stream}, end) }); err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.listedAt != j.progress.Noted {
		return nil
	}
	return j.finish(ctx)
}

func (j *job) finish(ctx context.Context) error {
	j.progress.Captured = j.Captured.Patterns()
	if len(j.progress.Captured) == 0 {
		j.progress.Captured = []string{"*.*"}
	}
	if err := j.saveProgress(ctx); err != nil {
		return err
	}
	if err := j.Store.Finish(ctx, j.request.ID); err != nil {
		return err
	}
	if len(j.grants) > 0 {
		j.log.Warn("snapshot omitted tables without SELECT privilege", "tables", j.progress.Done, "hint", strings.Join(j.grants, "; "))
	}
	j.logStep("snapshot finished", "tables", j.progress.Done, "rows", j.progress.Rows, "took", j.speed.elapsed())
	j.ended = true
	j.publishStatus()
	j.stop()
	return nil
}
