package engine

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// ruleDigest is connector.Options.RuleDigest.
func (p *pipeline) ruleDigest() string { return factory.RuleDigest(p.settings.Load().Destination) }

// awaitLaterNames holds a sink back until its rules cover the renames in the reader's backlog
// (I16: no protected value is published under another name). A reader does that itself when it
// connects, so this scans only after a reload. Without the source, the rows in the ring must wait.
func (p *pipeline) awaitLaterNames(ctx context.Context) error {
	source, ok := p.source.(*connector.Connector)
	backoff := retry.Backoff{Min: time.Second, Max: 15 * time.Second}
	var tries outage.Retry
	for ok && (source.Status().Connected || p.ring().RingEvents > 0) {
		err := source.TraceLineage(ctx, p.ring().Position)
		if ctx.Err() != nil {
			break
		}
		tries.Report(p.Log.With("destination", p.Config.Name), "cannot search the unread binlog for renames; retrying", err)
		if err == nil {
			break
		}
		_ = backoff.Wait(ctx) // the next attempt notices the end of ctx
	}
	return ctx.Err()
}
