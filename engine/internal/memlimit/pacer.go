package memlimit

import (
	"os"
	"runtime"
	"runtime/debug"
)

// heapTarget is about twice the live heap of one busy pipeline with default settings.
const heapTarget = 44 << 20

// gcPercent returns how much the heap may grow before the next collection. Most
// of a pipeline's live heap is reused buffers, so Go's default of doubling it
// wastes memory when they are full and collects too often when they are not.
func gcPercent(live uint64) int {
	return min(max(int(100*heapTarget/max(live, 1<<20))-100, 50), 600)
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
	if !l.stopped {
		debug.SetGCPercent(gcPercent(liveHeap()))
		runtime.AddCleanup(new(*int), (*Limiter).pace, l) // garbage at the next collection
	}
}
