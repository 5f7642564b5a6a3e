package engine

import (
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// announceReady logs one line once the readiness probe passes and no destination is still starting.
func (e *Engine) announceReady(dashboard string) {
	backoff := retry.Backoff{Min: 20 * time.Millisecond, Max: time.Second}
	for backoff.Wait(e.scope.soft) == nil {
		report := e.Status()
		if report.Ready() && !slices.ContainsFunc(report.Destinations, func(d admin.Destination) bool { return d.Phase == string(starting) }) {
			e.log.Info("binlogmq is ready", "dashboard", dashboard)
			return
		}
	}
}
