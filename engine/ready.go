package engine

import (
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// announceReady logs one line once the readiness probe passes and every destination runs on some node.
func (e *Engine) announceReady(dashboard string) {
	backoff := retry.Backoff{Min: 20 * time.Millisecond, Max: time.Second}
	for backoff.Wait(e.scope.soft) == nil {
		report := e.Status()
		if report.Ready() && !slices.ContainsFunc(report.Destinations, runsNowhere) {
			e.log.Info("binlogmq is ready", "dashboard", dashboard)
			return
		}
	}
}

// runsNowhere is also true before the lease of a destination with a fixed start is acquired, when the probe already passes.
func runsNowhere(d admin.Destination) bool {
	if d.Warning != "" {
		return false // this node must not run it
	}
	return d.Phase != string(running) && (d.Owner || d.OwnerNode == "")
}

// awaitsStart reports whether a change that is committed now could precede the destination's start position.
// Other clients than sinks and Consume calls fix theirs when they subscribe, for which the node must be ready.
func (s *supervisor) awaitsStart() bool {
	hasSubscriber := len(s.settings.Load().Sinks) > 0 || s.engine.consuming.Load() > 0
	return hasSubscriber && !s.startSaved.Load()
}

// watchStart returns once any node has saved a cursor of the destination, or the supervisor stops.
func (s *supervisor) watchStart() {
	fixed := func(c state.Cursor) bool { return c.HasPosition() || c.Err != nil }
	backoff := retry.Backoff{Min: 20 * time.Millisecond, Max: time.Second}
	for first := true; !s.startSaved.Load(); first = false {
		ownStart := s.observe().phase == starting // no other node can save one meanwhile
		if s.awaitsStart() && (first || !ownStart) {
			cursors, _ := state.ListCursors(s.scope.soft, s.engine.store, s.name) // the status shows a store that fails
			s.startSaved.Store(slices.ContainsFunc(cursors, fixed))
		}
		if backoff.Wait(s.scope.soft) != nil {
			return
		}
	}
}
