package engine

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// lostStateTimeout limits how long an unreachable broker delays a first start.
// Each bridge repeats the check before it publishes.
const lostStateTimeout = 5 * time.Second

// findLostState fails if a sink of a destination without cursors has run before, or has the names of another pipeline.
// It also fails if the sink would publish its snapshot among another tool's messages.
func (p *pipeline) findLostState(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, lostStateTimeout)
	defer cancel()
	var checks errgroup.Group
	for _, r := range p.sinks() {
		checks.Go(func() error {
			err := r.publisher.Load().Bridge.CheckIdentity(limited, nil)
			if code := errcode.Of(err); code == errcode.SinkStateLost || code == errcode.SinkNameTaken {
				return err
			}
			if limited.Err() != nil || !p.settings.Load().StartsWithSnapshot(r.cfg) {
				return nil
			}
			stop, _ := r.findUsedTopic(ctx, lostStateTimeout) // refuseUsedTopics tries again, and warns
			return stop
		})
	}
	return factory.ExplainLostState(p.settings.Load().global, checks.Wait())
}
