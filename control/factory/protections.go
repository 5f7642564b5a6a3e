package factory

import (
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// Protections returns the rules and exclusions of a sink, or for nil of the destination, that
// must match a table.
func Protections(cfg *config.Config, d *config.Destination, s *config.Sink) []*transform.Protection {
	r := transform.Rules{Columns: capturedColumns(d), Line: DestinationLines(cfg, d)}
	written := d.Tables
	takes := MatchTables(d.Tables)
	exclusions := transform.NewExclusions(d.Tables, nil)
	if s != nil {
		r = rules(d, s)
		r.Line = SinkLines(cfg, d, s)
		written = tablefilter.AsWritten(s.Tables)
		takes = MatchTables(d.Tables, PublishedTables(d, s))
		exclusions = transform.NewExclusions(d.Tables, s.Tables)
	}
	all, _ := transform.Protections(r, written, d.Tables, func(t *event.Table) bool { // an invalid rule has an error of its own
		return takes(t.Ref()) && exclusions.Hold(t) == nil
	})
	return all
}

// MayHoldBack reports whether a destination or one of its sinks has a rule that can hold back a table.
func MayHoldBack(d *config.Destination) bool { return HasRowRules(d) || HasColumnRules(d) }

// protectingRules returns the rules that can hold back a table.
func protectingRules(r transform.Rules) transform.Rules {
	return transform.Rules{Columns: r.Columns, Captured: r.Captured, Filters: r.Filters, ByName: r.ByName}
}

// ClientHolds returns a function that says why a table is held back from clients, or nil if none can be.
func ClientHolds(d *config.Destination) func(*event.Table) *transform.Hold {
	exclusions := transform.NewExclusions(d.Tables, nil)
	program, err := transform.Compile(transform.Rules{Captured: capturedColumns(d)})
	if err != nil || len(exclusions)+len(d.Columns) == 0 { // an invalid rule stops the destination
		return nil
	}
	return func(t *event.Table) *transform.Hold { return program.Hold(t, exclusions) }
}
