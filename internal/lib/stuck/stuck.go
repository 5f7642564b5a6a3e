// Package stuck reports readers and sinks that make no progress and wait for nothing
// that they can name. It only reports: it stops and skips nothing.
//
// A task calls [Watch], which samples it until it ends. Code that may rightly block for long,
// such as a query or a read of the binlog, brackets that with [Wait]. Both find what they need in the
// context, and do nothing without it. A task is stuck after a minute's worth of equal samples outside
// any wait. Samples are counted, not timed, so a frozen process or a clock step adds at most one.
//
// Each watched task has one goroutine that samples it.
package stuck

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const (
	defaultInterval = 5 * time.Second
	samples         = 12

	fix = "report the stacks that were logged with `pipeline is stuck` as a bug, and restart binlogmq"
)

// Monitor holds the incidents of one destination. It is safe for concurrent use.
type Monitor struct {
	Log      *slog.Logger
	Interval time.Duration // between samples; tests shorten it

	lookups Waits // see Shared

	mu        sync.Mutex
	incidents []*Incident
}

// Incident is a task that is stuck now.
type Incident struct {
	Client string // as in Scope
	Err    error
}

// Incidents returns the current incidents, oldest first. The caller must not modify them.
func (m *Monitor) Incidents() []*Incident {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.incidents)
}

// report shows an incident until end is called.
func (m *Monitor) report(incident *Incident) (end func()) {
	log := m.Log
	if incident.Client != "" {
		log = log.With("client", incident.Client)
	}
	// Unlike runtime.Stack, this format has no arguments, which may be row data or secrets.
	var stacks strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1) // a Builder cannot fail
	m.mu.Lock()
	m.incidents = append(m.incidents, incident)
	m.mu.Unlock()
	log.Error("pipeline is stuck", "error", incident.Err, "stacks", stacks.String())
	return func() {
		m.mu.Lock()
		m.incidents = lists.Delete(m.incidents, incident)
		m.mu.Unlock()
		log.Info("pipeline is no longer stuck")
	}
}

// Scope says where the tasks of a context are reported.
type Scope struct {
	Monitor *Monitor
	Client  string // the subscription that they serve; "" for the whole destination
}

type scopeKey struct{}

// ScopeOf returns the scope of a context, which may be empty.
func ScopeOf(ctx context.Context) Scope {
	s, _ := ctx.Value(scopeKey{}).(Scope)
	return s
}

// Attach returns a context with this scope. Empty fields keep the value that ctx has.
func (s Scope) Attach(ctx context.Context) context.Context {
	outer := ScopeOf(ctx)
	return context.WithValue(ctx, scopeKey{}, Scope{cmp.Or(s.Monitor, outer.Monitor), cmp.Or(s.Client, outer.Client)})
}

// Task describes a reader or a sink. Its functions run on another goroutine.
type Task struct {
	Code errcode.Code
	// Probe returns comparable counters that change with progress, and whether the task
	// is waiting for something that it does not bracket with Wait.
	Probe func() (progress any, waiting bool)
	// Problem says what is stuck, and at which position.
	Problem func() string
}

// Position names a binlog position for a Problem. After a failover, only its GTIDs are known.
func Position(file string, offset uint64, gtids string) string {
	if file == "" {
		return gtids
	}
	return fmt.Sprintf("%s:%d", file, offset)
}

// Watch samples a task until stop is called. The task must use the returned context for its waits.
func Watch(ctx context.Context, task Task) (_ context.Context, stop func()) {
	scope := ScopeOf(ctx)
	if scope.Monitor == nil {
		return ctx, func() {}
	}
	// A task that ignores its cancellation is stuck too.
	watching, cancel := context.WithCancel(context.Background())
	waits := new(Waits)
	var sampler sync.WaitGroup
	sampler.Go(func() { scope.sample(watching, task, waits) })
	return context.WithValue(ctx, waitsKey{}, waits), func() {
		cancel()
		sampler.Wait()
	}
}

func (s Scope) sample(ctx context.Context, task Task, waits *Waits) {
	type observation struct {
		progress any
		waits    int64
	}
	var last observation
	unchanged, endIncident := 0, func() {}
	defer func() { endIncident() }()
	for retry.Sleep(ctx, cmp.Or(s.Monitor.Interval, defaultInterval)) == nil {
		progress, waiting := task.Probe()
		ended, open := waits.read()
		if now := (observation{progress, ended}); waiting || open || now != last {
			endIncident()
			last, unchanged, endIncident = now, 0, func() {}
			continue
		}
		if unchanged++; unchanged == samples {
			endIncident = s.Monitor.report(&Incident{s.Client, task.Code.New(task.Problem()).WithFix(fix)})
		}
	}
}
