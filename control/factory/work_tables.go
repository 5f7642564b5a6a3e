package factory

import (
	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Migration tools copy a whole table into a work table, such as _orders_new. No sink publishes
// those rows, unless it imitates another tool or the file names the table.
//
// A mirror has patterns for that in its tables. Other sinks do not, because their patterns are
// saved and compared: an upgrade would start an epoch, and set the nodes of a cluster apart. Their
// encoder leaves the rows out instead, under the safeguard codec.NoWorkTables.

// PublishedTables returns the patterns for those of a destination's tables whose rows a sink publishes.
func PublishedTables(d *config.Destination, s *config.Sink) []string {
	if s.Mirror || s.Imitates() {
		return s.Tables
	}
	return tablefilter.ExcludeCopies(s.Tables, d.Tables)
}

// OmittedCopies matches the tables that a sink leaves out only because they are named like work tables.
func OmittedCopies(d *config.Destination, s *config.Sink) func(tablename.Ref) bool {
	omits := s.Mirror || !s.Imitates()
	copies := tablefilter.NewCopies(s.Tables, d.Tables)
	return func(t tablename.Ref) bool {
		return omits && copies.Has(t)
	}
}

// SavedCopies is like [OmittedCopies] for a sink's last run, which had the output settings r.
func SavedCopies(saved *bridge.State, r *bridge.Recipe) func(tablename.Ref) bool {
	omitted := saved != nil && saved.Safeguards.All.Has(codec.NoWorkTables)
	copies := tablefilter.NewCopies(tablefilter.SplitFilter(r.Filter), r.Tables)
	return func(t tablename.Ref) bool {
		return omitted && copies.Has(t)
	}
}
