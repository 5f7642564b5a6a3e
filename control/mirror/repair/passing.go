package repair

import (
	"context"
	"maps"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/verify"
)

const (
	// passAfter is how long a scan runs before small ones pass it.
	passAfter = 10 * time.Second

	// maxPassing is the most rows and messages of a scan that passes. It bounds the memory that this adds (I9).
	maxPassing = 50_000
)

// passingSlot runs small scans, one at a time, alongside a long one. Each side then gets half of the
// load, so neither starves the other.
type passingSlot struct {
	pacer   *Pacer
	leading atomic.Pointer[leadingScan] // nil between scans
	paidAt  atomic.Int64                // when pauses will have made up for the scan slot's work, in Unix nanoseconds
}

// leadingScan is the scan that has the process's turn.
type leadingScan struct {
	began  time.Time
	topics map[string]bool // "" may stand for any
}

func (l *leadingScan) canBePassed() bool {
	return l != nil && !l.topics[""] && time.Since(l.began) >= passAfter
}

// scanSlot is a schedule's right to run scans: in the process's turn, or while it passes a long scan.
type scanSlot struct {
	pacer   *Pacer
	passing *passingSlot
	passes  bool
	large   map[string]bool // the topics that were too large to pass
}

func newScanSlot(process *Pacer, passes bool) scanSlot {
	l := scanSlot{pacer: process, passing: &process.passing, passes: passes, large: map[string]bool{}}
	if passes {
		l.pacer = process.passing.pacer
	}
	return l
}

func (l *scanSlot) isOpen() bool { return !l.passes || l.passing.leading.Load().canBePassed() }

// admits keeps two scans from working on one topic. Its answer lasts once the scan slot is acquired.
func (l *scanSlot) admits(topic string) bool {
	if !l.passes {
		return true
	}
	leading := l.passing.leading.Load()
	return leading.canBePassed() && topic != "" && !leading.topics[topic] && !l.large[topic]
}

// acquire waits for the scan slot. A leading scan also waits for the one that has passed its predecessor.
func (l *scanSlot) acquire(ctx context.Context) (release func(), err error) {
	release, err = l.pacer.acquire(ctx)
	if err != nil || l.passes {
		return release, err
	}
	if err := l.passing.pacer.turn.LockUnless(ctx); err != nil {
		release()
		return nil, err
	}
	l.passing.pacer.turn.Unlock()
	return release, nil
}

// enter returns the progress callback of a scan. That cancels one which is too large to pass.
func (l *scanSlot) enter(ctx context.Context, s *scan, cancel func()) (pace func(verify.Progress), leave func()) {
	topics := map[string]bool{}
	for table := range s.tables {
		topics[s.schedule.topicOf(s.Drifts.Of(table, ""))] = true
	}
	share := func() float64 {
		if l.passes || time.Now().UnixNano() < l.passing.paidAt.Load() {
			return s.currentLoad() / 2
		}
		return s.currentLoad()
	}
	pause := l.pacer.pace(ctx, s.interval(), share, s.schedule.show)
	if !l.passes {
		l.passing.leading.Store(&leadingScan{time.Now(), topics})
		return pause, func() { l.passing.leading.Store(nil) }
	}
	return func(at verify.Progress) {
		if max(at.Done, at.Total) > maxPassing && !s.batch { // a batch has its own bounds
			maps.Copy(l.large, topics)
			cancel()
		}
		pause(at)
		owed := time.Duration(float64(l.pacer.spent) / share())
		l.passing.paidAt.Store(time.Now().Add(owed).UnixNano())
	}, func() {}
}
