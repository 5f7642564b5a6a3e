package cli

import (
	"context"
	"slices"
	"strconv"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
)

// chooseTimeZone returns the line for the sinks that need a time_zone, or "". If the source
// does not answer, the file has none, so that check and run ask for it.
func (o *initOptions) chooseTimeZone(ctx context.Context, d *config.Destination) (line string) {
	if o.noCheck || !slices.ContainsFunc(d.Sinks, func(s config.Sink) bool { return factory.ShiftsSilently(&s) }) {
		return ""
	}
	var zone connector.Zone
	err := askSource(ctx, *d, func(ctx context.Context, source *connector.Connector) (err error) {
		zone, err = source.Zone(ctx)
		return err
	})
	value := factory.ZoneValue(zone)
	switch {
	case err != nil || zone.IsUTC():
		return ""
	case o.target != "":
		return "time_zone: UTC  # of TIMESTAMP values, as the recipe needs; SELECT shows them in the server's zone"
	case value == "":
		return "time_zone: UTC  # of TIMESTAMP values; to publish what SELECT shows, name the server's zone, such as Europe/Berlin"
	}
	return "time_zone: " + strconv.Quote(value) + "  # the server's, so TIMESTAMP values are as SELECT shows them"
}
