package factory

import (
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/schema"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// Fills reports whether a sink publishes missing rows without a command.
func Fills(s *config.Sink) bool { return s.Mirror && s.AutoRepair != nil }

// FilledTables matches the tables whose existing rows the settings let a sink publish. Any skipped
// operation prevents the comparison that a fill needs, but not a snapshot.
func FilledTables(d *config.Destination, s *config.Sink, bySnapshot bool) func(connector.TableName) bool {
	patterns := []string{"!*.*"}
	for _, f := range s.Filters {
		preventsComparison := !bySnapshot && len(f.Skip) > 0
		if preventsComparison || slices.Contains(f.Skip, "snapshot") {
			patterns = append(patterns, tablefilter.IgnoreCase(f.Table))
		}
	}
	wanted, skipped := MatchTables(d.Snapshot.Tables), MatchTables(patterns)
	return func(t connector.TableName) bool { return wanted(t) && !skipped(t) }
}

// MirroredTables matches the tables that saved output settings published as a mirror. recipe may be nil.
func MirroredTables(recipe *bridge.Recipe, history *schema.History) func(connector.TableName) bool {
	if recipe != nil {
		patterns := strings.Split(recipe.Filter, ",")
		if wasMirror := len(tablefilter.AsWritten(patterns)) < len(patterns); wasMirror {
			return SavedSelection(recipe, history).Publishes
		}
	}
	return func(connector.TableName) bool { return false }
}

// OmittedCopies matches the tables that a sink leaves out only because it is a mirror.
func OmittedCopies(s *config.Sink) func(connector.TableName) bool {
	written, effective := MatchTables(tablefilter.AsWritten(s.Tables)), MatchTables(s.Tables)
	return func(t connector.TableName) bool { return s.Mirror && !effective(t) && written(t) }
}

// OmittedCopyWarning describes a table that [OmittedCopies] matches.
const OmittedCopyWarning = "mirror leaves out a table that is named like a migration tool's copy"

// OmittedCopyFix goes with [OmittedCopyWarning].
func OmittedCopyFix(t connector.TableName) string {
	return fmt.Sprintf("if it is an ordinary table, add %q to the destination's tables, after the patterns for the others", tablefilter.Literal(t.Schema, t.Table))
}
