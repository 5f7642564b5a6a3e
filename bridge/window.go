package bridge

import (
	"context"
	"time"
)

// held returns how many batches are open and the bytes of their events.
func (s *session) held() (batches int, bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.tracker.pending(), s.tracker.bytes
}

// awaitAcknowledged waits until no batch is outstanding.
func (s *session) awaitAcknowledged(ctx context.Context) bool {
	for {
		if batches, _ := s.held(); batches == 0 {
			return true
		}
		select {
		case <-s.room:
		case <-ctx.Done():
			return false
		}
	}
}

// windowFull reports whether the window has reached one of its limits. Caller holds mu.
func (s *session) windowFull() bool {
	return s.tracker.pending() >= s.b.o.WindowBatches || s.tracker.bytes+s.encoded.Load() >= s.b.o.WindowBytes
}

// awaitRoom waits until the window has room for one batch more (I9).
func (s *session) awaitRoom(ctx context.Context) bool {
	for {
		s.mu.Lock()
		fits := !s.windowFull()
		s.mu.Unlock()
		if fits && s.withinBudget() {
			return ctx.Err() == nil
		}
		var later <-chan time.Time
		if s.b.transactional != nil && !fits {
			s.yieldIf(s.windowFull) // or the sink would wait for the rest of a transaction that cannot fit
			later = time.After(yieldPeriod)
		}
		select {
		case <-s.room:
		case <-later:
		case <-ctx.Done():
			return false
		}
	}
}

// expansion estimates how much memory an event and its messages take, per byte
// of the event. The budget must count messages before they are encoded.
const expansion = 4

// charge reports the window's size to the budget and returns it. Caller holds mu.
func (s *session) charge() int64 {
	raw := s.tracker.bytes
	size := min(max(raw+s.encoded.Load(), expansion*raw), s.b.o.WindowBytes)
	s.account.Set(size)
	return size
}

func (s *session) closeAccount() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.account.Close()
	s.account = nil
}

// withinBudget reports whether the shared budget allows one more batch.
func (s *session) withinBudget() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	size, limit := s.charge(), s.account.Limit(s.b.o.WindowBytes)
	if s.b.transactional != nil && s.tracker.pending() <= s.unfinished {
		return true // nothing is committed before the rest of the transaction arrives
	}
	return size < limit || limit == s.b.o.WindowBytes || s.tracker.pending() == 0
}

// batchBytes returns the size of the next batch. Even a window that the budget
// has shrunk holds two, so that sending and encoding overlap.
func (s *session) batchBytes() int64 {
	if limit := s.account.Limit(s.b.o.WindowBytes); limit < s.b.o.WindowBytes {
		return min(s.b.o.BatchBytes, limit/(2*expansion))
	}
	return s.b.o.BatchBytes
}

// yieldPeriod is the interval between checks for a full window or ring while
// the sink waits for a transaction to end.
const yieldPeriod = 5 * time.Millisecond

// yieldIf makes the sink yield if only the sink can make room: full holds, everything is
// published, and no batch is about to be acknowledged. It calls full with mu held.
func (s *session) yieldIf(full func() bool) {
	s.b.transactional.YieldIf(func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		_, _, ready := s.tracker.ready()
		return s.unpublished.Load() == 0 && !ready && full()
	})
}

// yieldToRing makes the sink yield once it has received everything in the ring.
// The rest of a transaction larger than the ring arrives only after a commit.
func (s *session) yieldToRing(ctx context.Context) {
	t := time.NewTicker(yieldPeriod)
	defer t.Stop()
	for {
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
		if s.outstanding.Load() == 0 || s.unpublished.Load() != 0 {
			continue
		}
		s.mu.Lock()
		oldest := s.tracker.base
		s.mu.Unlock()
		if handed, stalled := s.b.o.Client.Stalled(); stalled {
			// An acknowledgement since then has made room in the ring.
			s.yieldIf(func() bool { return s.tracker.base == oldest && s.tracker.sealed() == handed })
		}
	}
}
