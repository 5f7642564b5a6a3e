package memlimit

import (
	"runtime"
	"runtime/metrics"
	"testing"
	"time"
)

func currentPercent() uint64 {
	s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(s)
	return s[0].Value.Uint64()
}

func TestPacingFollowsTheLiveHeap(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "")
	t.Setenv("GOGC", "")
	await := func(want uint64) {
		t.Helper()
		for start := time.Now(); currentPercent() != want; runtime.GC() {
			if time.Since(start) > time.Minute {
				t.Fatalf("GOGC is %d, want %d", currentPercent(), want)
			}
		}
	}
	before := currentPercent()
	l := Start(boundedConfig(t))
	buffers := make([]byte, heapTarget)
	await(50)
	runtime.KeepAlive(buffers)
	await(600)
	l.Stop()
	await(before)

	t.Setenv("GOGC", "77")
	defer Start(boundedConfig(t)).Stop()
	if currentPercent() != before {
		t.Error("the limiter overrides GOGC")
	}
}

// On one busy core, the percentage of the idle heap is still in effect after the buffers have filled.
func TestLatePacingLeavesRoomI9(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "")
	t.Setenv("GOGC", "")
	runtime.GC()
	l := Start(boundedConfig(t))
	defer l.Stop()
	l.mu.Lock() // pace waits
	defer l.mu.Unlock()
	buffers := make([]byte, heapTarget/2)
	runtime.GC()
	goal := []metrics.Sample{{Name: "/gc/heap/goal:bytes"}}
	metrics.Read(goal)
	if got := goal[0].Value.Uint64(); got > 2*heapTarget {
		t.Errorf("the heap may grow to %d MiB", got>>20)
	}
	runtime.KeepAlive(buffers)
}
