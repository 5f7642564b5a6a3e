package verify

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// Progress describes the current step.
type Progress struct {
	Step  string // such as "reading table shop.orders"
	Unit  string // what Done counts; empty while waiting
	Done  int64
	Total int64         // an estimate; 0 if unknown
	Left  time.Duration // of the step, at its rate so far; 0 if unknown
	Whole bool          // the step scans a table, or builds an index
	Index bool          // the latter

	Pass, Passes int // Passes is an estimate; above 1 if the temporary disk space is too small
}

// maxBatch is the most items between two progress reports or pauses.
const maxBatch = 5000

// meter reports the progress of a step and limits its rate.
type meter struct {
	Progress
	report  func(Progress)
	rate    int
	pending int
	began   time.Time
	last    time.Time

	estimate func(done int64) int64 // if set, it updates Total once the step is long
}

func (s *selection) startStep(p Progress, rate int) *meter {
	p.Pass, p.Passes = s.passes.count()
	s.env.opts.Progress(p)
	return &meter{Progress: p, report: s.env.opts.Progress, rate: rate, began: time.Now(), last: time.Now()}
}

// batch returns how many items to handle at a time, so that the load is even.
func (m *meter) batch() int {
	if m.rate == 0 {
		return maxBatch
	}
	return min(max(m.rate/10, 1), maxBatch)
}

// add counts n items, and pauses if they came too fast.
func (m *meter) add(ctx context.Context, n int) error {
	m.Done += int64(n)
	if m.pending += n; m.pending < m.batch() {
		return nil
	}
	if m.estimate != nil && m.Done >= maxBatch {
		m.Total = m.estimate(m.Done)
	}
	remaining := max(0, m.Total-m.Done)
	m.Left = time.Duration(float64(time.Since(m.began)) * float64(remaining) / float64(m.Done))
	m.report(m.Progress)
	err := context.Cause(ctx)
	if m.rate > 0 {
		err = retry.Sleep(ctx, time.Duration(m.pending)*time.Second/time.Duration(m.rate)-time.Since(m.last))
	}
	m.pending, m.last = 0, time.Now()
	return err
}
