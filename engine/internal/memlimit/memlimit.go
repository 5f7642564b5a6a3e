// Package memlimit keeps the process within its configured memory bound by
// adjusting the limit of the garbage collector.
package memlimit

import (
	"math"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/config"
)

// Limiter sets the limit to what the rings, the windows and the largest recent
// rows need. Without it the heap doubles between collections, which wastes a
// gigabyte on a 100 MB row. It is safe for concurrent use. A nil Limiter does
// nothing.
type Limiter struct {
	fixed int64 // the limit while there are no large rows
	bound int64 // the highest limit

	pacing        bool // the limiter also sets GOGC
	formerPercent int  // the value to restore

	mu        sync.Mutex
	largest   []int64 // memory needed for the largest recent row of each reader
	forget    *time.Timer
	smallHeap bool // as of the last collection
	stopped   bool
}

const (
	// outsideHeap covers code and thread stacks.
	outsideHeap = 32 << 20
	// forgetAfter is how long a large row keeps the limit raised.
	forgetAfter = 30 * time.Second
)

// rowLimit returns the collector's limit for large rows that may take n bytes. The limit is soft: the
// allocation that crosses it succeeds before anything is freed, and can be twice as large as a row.
func rowLimit(n int64) int64 { return n - n/4 }

// Start sets the initial limit. It returns nil if GOMEMLIMIT is set.
func Start(cfg *config.Config) *Limiter {
	releaseExecutable()
	if os.Getenv("GOMEMLIMIT") != "" {
		return nil
	}
	l := new(Limiter)
	l.forget = time.AfterFunc(math.MaxInt64, l.shrink)
	l.Resize(cfg)
	l.startPacing()
	return l
}

// Resize adapts the limit to a new configuration.
func (l *Limiter) Resize(cfg *config.Config) {
	if l == nil {
		return
	}
	m := cfg.MemoryBound()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fixed = m.Total() - m.Rows - outsideHeap
	l.bound = l.fixed + rowLimit(m.Rows)
	l.set()
}

func (l *Limiter) set() {
	limit := l.pacedLimit()
	for _, n := range l.largest {
		limit += rowLimit(n)
	}
	debug.SetMemoryLimit(min(limit, l.bound))
}

// Track returns the callback through which one reader announces large events.
// Each needs factor times its size.
func (l *Limiter) Track(factor int64) func(size int) {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	i := len(l.largest)
	l.largest = append(l.largest, 0)
	l.mu.Unlock()
	return func(size int) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.stopped {
			return
		}
		if n := factor * int64(size); n > l.largest[i] {
			l.largest[i] = n
			l.set()
		}
		l.forget.Reset(forgetAfter)
	}
}

// shrink returns the memory of large rows to the operating system.
func (l *Limiter) shrink() {
	debug.FreeOSMemory()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stopped {
		return
	}
	// Rows waiting for a broker are still live. A lower limit would only keep the
	// collector busy.
	if live := liveHeap(); live > uint64(l.fixed/2) {
		l.forget.Reset(forgetAfter)
		return
	}
	clear(l.largest)
	l.set()
}

// Stop removes the limit.
func (l *Limiter) Stop() {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopped = true
	l.forget.Stop()
	if l.pacing {
		debug.SetGCPercent(l.formerPercent)
	}
	debug.SetMemoryLimit(math.MaxInt64)
}

// liveHeap returns the bytes in use after the last collection.
func liveHeap() uint64 {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	if s[0].Value.Kind() != metrics.KindUint64 {
		return 0
	}
	return s[0].Value.Uint64()
}
