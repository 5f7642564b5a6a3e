package repair

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/internal/lib/cancelable"
	"github.com/binlogmq/binlogmq/internal/lib/latency"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// burst is how long comparisons may work without a pause after a quiet period. It lets
// a table of moderate size finish at once.
const burst = 5 * time.Second

// Pacer lets a process run one comparison at a time, for a share of the time. Small ones can pass a long one.
type Pacer struct {
	passing  passingSlot
	steps    atomic.Int64
	running  atomic.Pointer[running]
	indexing sync.Map         // from indexProgress to admin.Comparison
	network  latency.Meter    // of the comparison; that time is no load on the source
	turn     cancelable.Mutex // held during a comparison; it guards the next fields

	spent   time.Duration // work that pauses have not made up for
	last    time.Time     // when spent was updated
	working bool          // since then
}

// running is the comparison that has the turn.
type running struct {
	destination, sink string
	admin.Comparison
}

// NewPacer returns the Pacer of a process.
func NewPacer() *Pacer {
	p := newSlotPacer()
	p.passing.pacer = newSlotPacer()
	return p
}

// newSlotPacer returns a Pacer that nothing passes.
func newSlotPacer() *Pacer { return &Pacer{turn: cancelable.NewMutex(), last: time.Now()} }

// Steps returns a number that grows while any comparison or repair makes progress.
func (p *Pacer) Steps() int64 { return p.steps.Load() }

// Running returns a sink's current comparison, or nil.
func (p *Pacer) Running(destination, sink string) *admin.Comparison {
	for _, r := range []*running{p.running.Load(), p.passing.pacer.running.Load()} {
		if r != nil && r.destination == destination && r.sink == sink {
			return &r.Comparison
		}
	}
	return nil
}

func (p *Pacer) acquire(ctx context.Context) (release func(), err error) {
	if err := p.turn.LockUnless(ctx); err != nil {
		return nil, err
	}
	return func() { p.idle(); p.running.Store(nil); p.turn.Unlock() }, nil
}

// idle says that the time since the last progress report was spent waiting.
func (p *Pacer) idle() { p.working = false }

// pace returns a progress callback that pauses the comparison. It reads the share at each tick,
// so that a new one also ends a long pause. It passes the start and the end of a pause to show.
func (p *Pacer) pace(ctx context.Context, tick time.Duration, share func() float64, show func(verify.Progress)) func(verify.Progress) {
	return func(at verify.Progress) {
		pause := p.account(time.Now(), share())
		p.working = false
		if pause >= time.Millisecond {
			show(whilePaused(at))
			defer show(at)
		}
		for pause >= time.Millisecond && retry.Sleep(ctx, min(pause, tick)) == nil { // the comparison reports the end of ctx
			pause = p.account(time.Now(), share())
		}
		p.working = at.Unit != ""
	}
}

// account books the time up to now, and returns the pause that is owed.
func (p *Pacer) account(now time.Time, share float64) time.Duration {
	elapsed := now.Sub(p.last)
	p.last = now
	waited := p.network.Take()
	if p.working {
		p.spent += max(0, elapsed-waited)
	}
	p.spent = max(0, p.spent-time.Duration(float64(elapsed)*share))
	return max(0, time.Duration(float64(p.spent-burst)/share))
}
