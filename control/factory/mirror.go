package factory

import (
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Fills reports whether a sink publishes missing rows without a command.
func Fills(s *config.Sink) bool { return s.Mirror && s.AutoRepair != nil }

// FilledTables matches the tables whose existing rows the settings let a sink publish. Any skipped
// operation prevents the comparison that a fill needs, but not a snapshot.
func FilledTables(d *config.Destination, s *config.Sink, bySnapshot bool) func(tablename.Ref) bool {
	patterns := []string{"!*.*"}
	for _, f := range s.Filters {
		preventsComparison := !bySnapshot && len(f.Skip) > 0
		if preventsComparison || slices.Contains(f.Skip, "snapshot") {
			patterns = append(patterns, tablefilter.IgnoreCase(f.Table))
		}
	}
	wanted, skipped := MatchTables(d.Snapshot.Tables), MatchTables(patterns)
	return func(t tablename.Ref) bool { return wanted(t) && !skipped(t) }
}

// MirroredTables matches the tables that saved output settings published as a mirror. recipe may be nil.
func MirroredTables(recipe *bridge.Recipe, history *schema.History) func(tablename.Ref) bool {
	if recipe != nil {
		patterns := strings.Split(recipe.Filter, ",")
		if wasMirror := len(tablefilter.AsWritten(patterns)) < len(patterns); wasMirror {
			return SavedSelection(recipe, history).Publishes
		}
	}
	return func(tablename.Ref) bool { return false }
}
