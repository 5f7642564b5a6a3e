package verify

import (
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

func TestSizeOfAKafkaTopic(t *testing.T) {
	for name, c := range map[string]struct {
		offset int64 // of the first partition, after 100 messages
		bounds ownership.TopicState
		want   int64
	}{
		"whole":     {100, ownership.TopicState{Ends: []int64{400, 600}}, 1000},
		"compacted": {1000, ownership.TopicState{Ends: []int64{4000, 6000}}, 1000},
		"trimmed":   {5100, ownership.TopicState{Start: 10_000, Ends: []int64{5400, 5600}}, 1000},
		"unknown":   {100, ownership.TopicState{}, 0},
	} {
		partitions := []*partition{{Offset: c.offset}, {}}
		if got := extrapolate(100, partitions, c.bounds); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestTimeLeftOfAStep(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var shown Progress
		m := &meter{began: time.Now(), report: func(p Progress) { shown = p }, estimate: func(int64) int64 { return 3 * maxBatch }}
		for _, want := range []time.Duration{2 * time.Minute, time.Minute, 0, 0} {
			time.Sleep(time.Minute)
			if err := m.add(t.Context(), maxBatch); err != nil || shown.Left != want {
				t.Errorf("%+v, %v; want %v left", shown, err, want)
			}
		}
	})
}
