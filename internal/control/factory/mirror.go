package factory

import (
	"fmt"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// Fills reports whether a sink publishes missing rows without a command.
func Fills(s *config.Sink) bool { return s.Mirror && s.AutoRepair != nil }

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
