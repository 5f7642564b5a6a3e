package check

import (
	"context"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// load reports what a destination will ask of its source.
func (c *destinationCheck) load(ctx context.Context) {
	var read []tablename.Ref
	selected := c.firstSnapshot()
	for _, t := range c.tables {
		if selected(t.Ref) {
			read = append(read, t.Ref)
		}
	}
	load := c.source.EstimateLoad(ctx, read)
	snapshot := fmt.Sprintf("the first snapshot reads about %d rows and %.1f MiB", load.Rows, float64(load.Bytes)/(1<<20))
	switch {
	case len(read) == 0:
		snapshot = "no first snapshot"
	case load.Unknown > 0:
		snapshot += fmt.Sprintf(", without the tables that have no estimate (%d of %d)", load.Unknown, len(read))
	}
	c.infof("expected load: up to %d connections; %s", load.Connections, snapshot)
}

// firstSnapshot matches the captured tables whose existing rows a first start reads.
func (c *destinationCheck) firstSnapshot() func(tablename.Ref) bool {
	d := c.Config
	if servesClients := c.cfg.Canal != nil || len(d.Sinks) == 0; servesClients && d.Start == config.StartSnapshot {
		return factory.MatchTables(d.Snapshot.Tables)
	}
	var sinks []func(tablename.Ref) bool
	for i := range d.Sinks {
		if s := &d.Sinks[i]; d.StartsWithSnapshot(s) || factory.Fills(s) {
			sinks = append(sinks, factory.MatchTables(d.Snapshot.Tables, factory.PublishedTables(d, s)))
		}
	}
	return func(t tablename.Ref) bool {
		return slices.ContainsFunc(sinks, func(match func(tablename.Ref) bool) bool { return match(t) })
	}
}
