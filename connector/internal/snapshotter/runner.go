package snapshotter

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/internal/value/removal"
)

const (
	// tick is the interval at which cursors and delays are checked.
	tick = 200 * time.Millisecond

	// keepConnection is how long the connection of a repair waits for the next one.
	keepConnection = 10 * time.Second
)

// Reader is the part of a *tableread.Reader that snapshots use. It is safe for
// concurrent use.
type Reader interface {
	List(ctx context.Context, uuid string, wanted *tablefilter.Filter) (names []tablename.Name, grants []string, err error)
	Denied(ctx context.Context, uuid string, names []tablename.Name) (grants map[tablename.Name]string, err error)
	Empty(ctx context.Context, uuid string, wanted *tablefilter.Filter) (bool, error)
	Estimate(ctx context.Context, uuid string, names []tablename.Name) map[tablename.Name]int64
	BinlogEnd(ctx context.Context, uuid string) (event.Position, error)
	Read(ctx context.Context, q tableread.Query) (*tableread.Chunk, error)
	Split(ctx context.Context, q tableread.Query) ([]string, error)
	Lookup(ctx context.Context, q tableread.Query, layout string, images [][]byte, absent bool) (*tableread.Chunk, error)
	WithScan(ctx context.Context, uuid string, f func(*tableread.Scan) error) error
	Close()
}

// Options configures a Runner.
type Options struct {
	Limits      config.Snapshot // the tables and conditions come with each request instead
	ChunkRows   int             // 0 means tableread.DefaultChunkRows
	Destination string
	User        string
	Captured    *tablefilter.Filter
	Numbering   string // the capture settings that ordinals depend on
	Store       *snapshot.Log
	Logger      *slog.Logger

	Reader   Reader
	Classify func(error) error // turns permanent source errors into a *binlog.StopError
	OnLarge  func(size int)    // announces a large row

	SkipsUpdates func(clients []string) bool                                                         // see connector.Options; may be nil
	NewGuard     removal.NewGuard                                                                    // likewise
	HeldBack     func(clients []string, caseless bool) func(tablename.Name) bool                     // likewise
	Recipients   func(ctx context.Context, r *snapshot.Request, caseless bool) (RecipientsOf, error) // likewise
	Drift        event.DriftRecorder                                                                 // likewise
}

// RecipientsOf returns the clients that get a table of a request, or none for all. ok is false if nobody does.
type RecipientsOf func(tablename.Name) (clients []string, ok bool)

// Runner runs the snapshots of one destination.
type Runner struct {
	Options
	tries        outage.Retry
	blockedDelay time.Duration // between attempts that need an operator
	stallTimeout time.Duration // how long subscriptions may stall before that is an error

	calls  callQueue
	status atomic.Pointer[Status]

	// streamed has the keyless tables of which the stream has published rows, with the counts that
	// tracked the first of them, or nil. It outlives a Stream, and only the current one uses it.
	streamed map[tablename.Name]*rowCounts

	// mu guards job, everything mutable in it, and the fields after it. It is held
	// while progress is saved, but never while the source is read or events are emitted.
	mu          sync.Mutex
	job         *job
	storeErr    error
	setbacks    map[string]*setback // by request ID
	interrupted map[string]bool     // the requests that an earlier Runner began, or that started over
}

// New returns a Runner.
func New(opt Options) *Runner {
	opt.ChunkRows = cmp.Or(opt.ChunkRows, tableread.DefaultChunkRows)
	if limit := opt.Limits.RowsPerSecond; limit > 0 {
		opt.ChunkRows = int(min(int64(opt.ChunkRows), limit))
	}
	r := &Runner{Options: opt, blockedDelay: time.Minute, stallTimeout: time.Minute, setbacks: map[string]*setback{}, interrupted: map[string]bool{}}
	r.status.Store(&Status{})
	return r
}

// Run starts jobs and deletes acknowledged chunks until ctx ends. Only one Run
// may be active at a time.
func (r *Runner) Run(ctx context.Context) {
	var jobs sync.WaitGroup
	defer jobs.Wait()
	var store failure
	for first := true; ; first = false {
		err := r.Store.Release(ctx)
		if ctx.Err() != nil {
			return
		}
		if first { // the log is loaded now
			jobs.Go(func() { r.runJobs(ctx) })
		}
		changed := r.Store.Changed()
		idle := err == nil && r.Store.Idle()
		r.mu.Lock()
		if err == nil {
			store = failure{}
		} else {
			r.recordFailure(&store, err, "", r.Logger)
		}
		r.storeErr = store.err
		r.publishStatus()
		r.mu.Unlock()
		if retry.Sleep(ctx, max(tick, time.Until(store.retryAt))) != nil {
			return
		}
		if idle {
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
	}
}

// runJobs runs one job after another, each as soon as it is requested.
func (r *Runner) runJobs(ctx context.Context) {
	defer r.Reader.Close()
	var idle <-chan time.Time
	for ctx.Err() == nil {
		changed := r.Store.Changed()
		if r.runJob(ctx) {
			idle = time.After(keepConnection)
		}
		var again <-chan time.Time
		if !r.Store.Idle() { // a job can stop, and a held log can become ready, without a change
			again = time.After(tick)
		}
		select {
		case <-changed:
		case <-again:
		case <-idle:
			r.Reader.Close()
		case <-ctx.Done():
		}
	}
}

// runJob reports whether there was a request to run.
func (r *Runner) runJob(ctx context.Context) bool {
	r.mu.Lock()
	request, progress, ok := r.Store.Current()
	if !ok {
		r.mu.Unlock()
		return false
	}
	if request.Repair != nil && request.Repair.Len() == 0 { // see snapshot.MaxRepairBytes
		r.mu.Unlock()
		r.Logger.Debug("interrupted repair is left to the next comparison", "snapshot", request.ID)
		_ = r.Store.Cancel(ctx, request.ID) // the next call retries, and Run reports a store that fails
		return false
	}
	ctx, stop := context.WithCancel(ctx)
	j := newJob(r, request, progress, stop)
	r.job = j
	r.publishStatus()
	r.mu.Unlock()
	if request.Repair == nil {
		r.Reader.Close() // only a new session lists the tables of a new global grant
		defer r.Reader.Close()
	}
	j.run(ctx)
	return true
}
