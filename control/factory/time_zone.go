package factory

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/units"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// On a server at +08:00, a TIMESTAMP and a DATETIME that SELECT shows as 08:00 arrive as 00:00 and
// 08:00. Unless the format shows a zone, no consumer can see that, so the file must choose one.

// ShiftsSilently reports whether a sink publishes TIMESTAMP values in UTC although
// neither its file nor its messages say so.
func ShiftsSilently(s *config.Sink) bool {
	forPostgres := s.Codec == "flat" && s.Flat.Postgres
	showsZone := s.FollowsDebezium() || forPostgres
	return s.OmitsTimeZone() && !showsZone && !s.Imitates()
}

// ZoneValue returns the time_zone that gives what SELECT shows. It returns "" if the
// server changes its clocks, and does not name its zone.
func ZoneValue(zone connector.Zone) string {
	if _, err := units.ParseZone(zone.Name); err == nil {
		return zone.Name
	}
	if zone.ChangesClocks {
		return ""
	}
	return offsetOf(zone)
}

func offsetOf(zone connector.Zone) string {
	return time.Unix(0, 0).In(time.FixedZone("", int(zone.Offset.Seconds()))).Format("-07:00")
}

// ZoneAdvice describes a sink that [ShiftsSilently] on a server outside UTC.
func ZoneAdvice(zone connector.Zone, codec string) (problem, fix string) {
	problem = "TIMESTAMP values are published in UTC without a zone, but the source shows them at " + offsetOf(zone)
	if zone.ChangesClocks {
		problem += " for part of the year"
	}
	line := "`time_zone` with the name of the server's zone, such as Europe/Berlin"
	if value := ZoneValue(zone); value != "" {
		line = fmt.Sprintf("`time_zone: %q`", value)
	}
	fix = "to publish what SELECT shows, add to the sink: " + line + "; to keep UTC, add `time_zone: UTC`"
	if codec == "flat" {
		fix += ", which the recipes for consumers need"
	}
	return problem, fix
}

// RequireTimeZone returns the stop of a new sink that [ShiftsSilently], if it has a TIMESTAMP column
// and the zone is not UTC. Another error means that the source did not answer.
func RequireTimeZone(ctx context.Context, source Source, zone connector.Zone, d *config.Destination, s *config.Sink) error {
	program, err := transform.Compile(rules(d, s))
	if err != nil || zone.IsUTC() { // building the sink reports an invalid rule
		return nil
	}
	tables, err := source.Tables(ctx, math.MaxInt32)
	if err != nil {
		return err
	}
	published := MatchTables(PublishedTables(d, s))
	tables = slices.DeleteFunc(tables, func(t tablename.Ref) bool { return !published(t) })
	var example string
	err = source.Describe(ctx, tables, func(t connector.Description) {
		isShifted := func(c event.Column) bool {
			return c.Class == event.ClassTimestamp && !program.Protects(t.Definition, c.Name)
		}
		// A table whose columns are unknown may have one.
		if t.Err != nil || slices.ContainsFunc(t.Definition.Columns, isShifted) {
			example = cmp.Or(example, t.String())
		}
	})
	if err != nil || example == "" {
		return err
	}
	problem, fix := ZoneAdvice(zone, s.Codec)
	return errcode.SinkTimeZoneRequired.Errorf("sink %s needs time_zone for %s: %s", s.Name, example, problem).WithFix(fix)
}
