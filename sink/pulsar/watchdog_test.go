package pulsar

import (
	"testing"
	"time"
)

type quietBackend struct{ backend }

func (quietBackend) lastError() error { return nil }

func TestLaneBehindABacklogIsNotStalled(t *testing.T) {
	busy, waiting := &lane{sent: 1, lastID: 100}, &lane{sent: 1, lastID: 50}
	n := &session{backend: quietBackend{}, lanes: map[laneKey]*lane{{topic: "busy"}: busy, {topic: "waiting"}: waiting}}
	now := time.Now()
	n.inspectLanes(now)
	for i, tick := range []struct {
		receipt int64 // of the busy lane; 0 for none
		waited  time.Duration
	}{
		{10, 0},
		{0, time.Second},
		{100, 0},
		{101, time.Second}, // later messages do not excuse the wait
		{102, 2 * time.Second},
	} {
		if tick.receipt > 0 {
			busy.receipts++
			busy.lastReceipt = tick.receipt
		}
		busy.lastID += 10
		now = now.Add(time.Second)
		if n.inspectLanes(now); now.Sub(waiting.waitingSince) != tick.waited {
			t.Errorf("tick %d: waited %v, want %v", i, now.Sub(waiting.waitingSince), tick.waited)
		}
	}
}
