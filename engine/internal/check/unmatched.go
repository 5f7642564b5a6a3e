package check

import (
	"context"
	"errors"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/engine/internal/unmatched"
)

// unmatchedRules reports the rule or the exclusions that would stop a sink, or for nil the destination.
func (c *destinationCheck) unmatchedRules(ctx context.Context, s *config.Sink) {
	protections := factory.Protections(c.cfg, c.Config, s)
	if len(protections) == 0 {
		return
	}
	matched, err := c.LoadMatched(ctx)
	if err == nil {
		err = unmatched.New(protections, matched, c.source, nil).Check(ctx)
	}
	if stop, ok := errors.AsType[*unmatched.Stop](err); ok {
		c.failed(stop)
		c.failedAll(stop.OfExclusions()) // this drops a repetition of the stop
	} else if err != nil {
		c.unchecked(SeverityWarning, "whether new rules match a table", err)
	}
}
