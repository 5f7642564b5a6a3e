package pulsar

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// SetCheckpoint implements sink.Broker. Without it, the saved state does
// not record idle partitions.
func (s *Sink) SetCheckpoint(save func(context.Context) error, drained bool) {
	s.save, s.drained = save, drained
	s.tracker.mu.Lock()
	defer s.tracker.mu.Unlock()
	s.tracker.savePhases = save != nil
	for _, p := range s.tracker.partitions {
		s.tracker.touchLocked(p)
	}
}

// idleDelay returns how long a lane must be unused before it is marked idle.
// Its next message then waits for a save, so the delay grows with the number of
// lanes to bound the rate of saves.
func idleDelay(lanes int) time.Duration {
	return min(max(time.Duration(lanes)*50*time.Millisecond, time.Second), time.Minute)
}

func (s *Sink) needsCheckpoint(version int64) bool {
	return s.restored.Load() && s.save != nil && s.savedVersion.Load() < version
}

// checkpoint returns when the given tracker version is saved. Concurrent
// callers share one save.
func (s *Sink) checkpoint(ctx context.Context, version int64) error {
	if !s.needsCheckpoint(version) {
		return nil
	}
	select {
	case s.saving <- struct{}{}:
		defer func() { <-s.saving }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if !s.needsCheckpoint(version) {
		return nil
	}
	version = s.tracker.currentVersion()
	if err := s.save(ctx); err != nil {
		return errcode.PulsarCheckpointFailed.Errorf("cannot save the sink state: %w", err)
	}
	s.savedVersion.Store(version)
	return nil
}

// saveIdleMarks saves phase changes in the background. After a failure the
// partitions merely look active, and the watchdog's next call retries.
func (n *session) saveIdleMarks() {
	version := n.sink.tracker.currentVersion()
	if !n.sink.needsCheckpoint(version) || n.saving.Swap(true) {
		return
	}
	n.wg.Go(func() {
		defer n.saving.Store(false)
		if err := n.sink.checkpoint(n.ctx, version); err != nil {
			n.sink.opt.Logger.Debug("pulsar: failed to save idle partitions", "error", err)
		}
	})
}

// markIdle marks the partition of a lane with nothing in flight. l.mu is held.
func (l *lane) markIdle() {
	if l.noEvidence == nil && l.s.sink.tracker.markIdle(l.state) {
		l.active = false
	}
}

// activate prepares the lane for its first unconfirmed message. It durably
// withdraws the idle mark, which a restart would otherwise trust.
func (l *lane) activate(id int64, committed time.Time) error {
	s := l.s.sink
	if l.noEvidence != nil {
		if refilled := l.emptied && s.opt.Mirror; !refilled && s.tracker.mayBeStored(l.state, id, committed) {
			return l.noEvidence
		}
		s.opt.Logger.Info("pulsar: broker state expired; nothing was in flight", "topic", l.where, "next_sequence", id>>subIndexBits)
	}
	if err := s.checkpoint(l.s.ctx, s.tracker.markActive(l.state, l.noEvidence != nil)); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.active, l.noEvidence = true, nil
	return nil
}
