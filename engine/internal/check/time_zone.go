package check

import (
	"context"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// timeZone reports a sink that has not chosen a zone, and would shift TIMESTAMP values without showing that.
// That stops only a new sink with such a column, so the others get a warning.
func (c *sinkCheck) timeZone(ctx context.Context, isNew bool) {
	if !factory.ShiftsSilently(c.sink) {
		return
	}
	zone, err := c.source.Zone(ctx)
	if err == nil && isNew {
		err = factory.RequireTimeZone(ctx, c.source, zone, c.Config, c.sink)
	}
	switch {
	case ctx.Err() != nil: // the step reports that
	case errcode.Of(err) == errcode.SinkTimeZoneRequired:
		c.failed(err)
	case err != nil:
		c.unchecked(SeverityWarning, "the source's time zone", err)
	case !zone.IsUTC():
		c.add(zoneFinding(zone, c.sink.Codec))
	}
}

func zoneFinding(zone connector.Zone, codec string) Finding {
	problem, fix := factory.ZoneAdvice(zone, codec)
	return Finding{Severity: SeverityWarning, Message: problem, Fix: fix}
}
