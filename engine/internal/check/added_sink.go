package check

import (
	"context"
	"math"

	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// addedSink reports the columns that a new sink would publish although the other sinks hide them.
func (c *sinkCheck) addedSink(ctx context.Context) {
	err := c.CheckAddedSink(ctx, c.source, c.sink, func() (*state.Matched, error) { return c.LoadMatched(ctx) }, math.MaxInt)
	if errcode.Of(err) == errcode.SinkColumnUndecided {
		c.failed(err)
	} else if err != nil && ctx.Err() == nil { // the step reports that
		c.unchecked(SeverityWarning, "which columns the other sinks hide", err)
	}
}
