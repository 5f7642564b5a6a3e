package check

import (
	"context"
	"math"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// addedSink reports the columns that a new sink would publish although the other sinks hide them.
func (c *checker) addedSink(ctx context.Context, d *state.Destination, s *config.Sink, source *connector.Connector) {
	err := d.CheckAddedSink(ctx, source, s, func() (*state.Matched, error) { return d.LoadMatched(ctx) }, math.MaxInt)
	if errcode.Of(err) == errcode.SinkColumnUndecided {
		c.failed(err)
	} else if err != nil && ctx.Err() == nil { // the step reports that
		c.unchecked(SeverityWarning, "which columns the other sinks hide", err)
	}
}
