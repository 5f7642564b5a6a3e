// Package cores lets a lightly loaded process run on one core.
//
// A transaction passes through several goroutines. With more than one
// processor, Go wakes a second thread at each hand-off, which at a low, steady
// load costs CPU time and gains nothing.
//
// In the benchmark steady, one core saves 19% of binlogmq's CPU time.
package cores

import (
	"context"
	"os"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/alarm"
	"github.com/binlogmq/binlogmq/internal/lib/wake"
)

// available is what GOMAXPROCS was before Adapt lowered it; otherwise 0.
var available atomic.Int64

// Available returns how many cores the process uses under load.
func Available() int { return max(runtime.GOMAXPROCS(0), int(available.Load())) }

// InUse returns how many goroutines can run in parallel now.
func InUse() int { return runtime.GOMAXPROCS(0) }

const period = 100 * time.Millisecond

// Adapt sets GOMAXPROCS by the process's load until ctx ends. It does nothing if
// the environment sets GOMAXPROCS.
func Adapt(ctx context.Context) {
	used, ok := cpuTime()
	if !ok || os.Getenv("GOMAXPROCS") != "" {
		return
	}
	defer useAll()
	due := make(chan struct{}, 1)
	timer := alarm.New(func() { wake.Up(due) })
	defer timer.Stop()
	var g selector
	for at := time.Now(); ; {
		timer.Reset(period)
		select {
		case <-due:
		case <-ctx.Done():
			return
		}
		before, since := used, at
		used, _ = cpuTime()
		at = time.Now()
		switch was := g.single; {
		case g.observe(used-before, at.Sub(since)) == was:
		case g.single:
			available.Store(int64(InUse()))
			runtime.GOMAXPROCS(1)
		default:
			useAll()
		}
	}
}

// useAll also resumes the runtime's tracking of the cgroup's CPU limit.
func useAll() {
	runtime.SetDefaultGOMAXPROCS()
	available.Store(0)
}

// Shares of one core. The gap between them exceeds what a switch changes.
const (
	busyLoad  = 0.4
	quietLoad = 0.25
	quietFor  = time.Second
)

// selector decides between one core and all of them.
type selector struct {
	single bool
	quiet  time.Duration // how long the load has been low
}

// observe takes the CPU time used in an interval, and reports whether one core suffices.
func (g *selector) observe(used, interval time.Duration) bool {
	switch load := float64(used) / float64(interval); {
	case load > busyLoad:
		g.single, g.quiet = false, 0
	case load > quietLoad:
		g.quiet = 0
	default:
		g.quiet += interval
		g.single = g.single || g.quiet >= quietFor
	}
	return g.single
}
