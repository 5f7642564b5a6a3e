package factory

import (
	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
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
	all, _ := transform.Protections(r, written, func(t *event.Table) bool { // an invalid rule has an error of its own
		return takes(connector.TableName{Schema: t.Schema, Table: t.Name, Caseless: t.Caseless}) && exclusions.Hold(t) == nil
	})
	return all
}
