package engine

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// ruleDigest is connector.Env.RuleDigest.
func (p *pipeline) ruleDigest() string { return factory.RuleDigest(p.currentConfig()) }

// awaitLaterNames holds a sink back until its rules cover the renames in the reader's backlog
// (I16: no protected value is published under another name). A reader does that itself when it
// connects, so this scans only after a reload. Without the source, the rows in the ring must wait.
func (p *pipeline) awaitLaterNames(ctx context.Context) error {
	hasRows := func(int) bool { return p.source.Status().Connected || p.ring().RingEvents > 0 }
	return p.searchBinlog(ctx, hasRows, func() error { return p.source.TraceLineage(ctx, p.ring().Position) })
}

// renameSearches is how often findRenames tries a source that the reader can read.
const renameSearches = 3

// findRenames is bridge.Options.FindRenames. It waits for an unreachable source, because the sink
// would otherwise stop for good. If the search itself keeps failing, the rule's error is more useful.
func (p *pipeline) findRenames(ctx context.Context, from event.Position) error {
	mayTry := func(failures int) bool { return failures < renameSearches }
	return p.searchBinlog(ctx, mayTry, func() error { return p.source.FindRenames(ctx, from) })
}

// searchBinlog repeats a search until it succeeds, or mayTry refuses. It counts only the failures
// at which the reader was connected.
func (p *pipeline) searchBinlog(ctx context.Context, mayTry func(failures int) bool, search func() error) error {
	backoff := retry.Backoff{Min: time.Second, Max: 15 * time.Second}
	var tries outage.Retry
	for failures := 0; mayTry(failures); {
		err := search()
		if ctx.Err() != nil {
			break
		}
		tries.Report(p.Log.With("destination", p.Config.Name), "cannot search the unread binlog for renames; retrying", err)
		if err == nil {
			break
		}
		if p.source.Status().Connected {
			failures++
		}
		_ = backoff.Wait(ctx) // the next attempt notices the end of ctx
	}
	return ctx.Err()
}
