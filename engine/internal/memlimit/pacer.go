package memlimit

import (
	"os"
	"runtime"
	"runtime/debug"
)

// heapTarget is about twice the live heap of one busy pipeline with default settings.
const heapTarget = 44 << 20

const minPercent = 50

// gcPercent returns how much the heap may grow before the next collection. Most
// of a pipeline's live heap is reused buffers, so Go's default of doubling it
// wastes memory when they are full and collects too often when they are not.
func gcPercent(live uint64) int {
	return min(max(int(100*heapTarget/max(live, 1<<20))-100, minPercent), 600)
}

// startPacing applies gcPercent after each collection, unless GOGC is set.
func (l *Limiter) startPacing() {
	if l.pacing = os.Getenv("GOGC") == ""; l.pacing {
		l.formerPercent = debug.SetGCPercent(100)
		l.pace()
	}
}

func (l *Limiter) pace() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stopped {
		return
	}
	percent := gcPercent(liveHeap())
	debug.SetGCPercent(percent)
	if small := percent > minPercent; small != l.smallHeap {
		l.smallHeap = small
		l.set() // stops the world
	}
	runtime.AddCleanup(new(*int), (*Limiter).pace, l) // garbage at the next collection
}

// pacedLimit returns the limit without large rows. pace runs after a sweep, which lasts until the
// next collection if no core is idle. Until then a small heap's percentage applies to one that
// may have grown, so only a lower limit keeps it from filling the whole bound.
func (l *Limiter) pacedLimit() int64 {
	if !l.smallHeap {
		return l.fixed
	}
	return min(l.fixed, max(l.fixed/2, 2*heapTarget))
}
