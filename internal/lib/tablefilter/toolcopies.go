package tablefilter

import (
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// copyExclusions match the working tables of pt-online-schema-change and gh-ost. They
// become part of a mirror's saved output settings, and decide what any other sink's replay
// leaves out. So a change here needs a new epoch for all sinks.
var copyExclusions = []string{
	"!(?-i)*._?*_new", "!(?-i)*._?*_old", "!(?-i)*._?*_gho", "!(?-i)*._?*_ghc", "!(?-i)*._?*_ghk", "!(?-i)*._?*_del",
}

// ExcludeCopies extends a sink's patterns so that they leave out the working tables of
// migration tools. A table stays if the sink or its destination names it without wildcards.
func ExcludeCopies(sink, destination []string) []string {
	written, err := New(sink)
	if err != nil {
		return sink // validation reports it
	}
	extended := slices.Concat(sink, copyExclusions)
	withoutCopies, _ := New(copyExclusions)
	for _, pattern := range slices.Concat(destination, sink) {
		r, err := parse(pattern, false)
		// A subscription's filter separates its patterns with commas.
		if err != nil || r.exclude || !r.explicit || strings.Contains(pattern, ",") {
			continue
		}
		schema, table := r.tables().Names()
		keep := table != "" && written.Match(schema, table) && !withoutCopies.Match(schema, table)
		if IsSystem(schema) {
			keep = len(sink) == 0 // such a sink gets all captured tables, but a list must name these
		}
		if keep {
			extended = append(extended, pattern)
		}
	}
	return extended
}

// AsWritten returns a sink's patterns without those that [ExcludeCopies] added.
func AsWritten(patterns []string) []string {
	if i := slices.Index(patterns, copyExclusions[0]); i >= 0 {
		return append([]string(nil), patterns[:i]...) // nil if there were none
	}
	return patterns
}

// Copies are the tables that a sink's patterns select, and that [ExcludeCopies] leaves out.
type Copies struct{ written, extended *Filter }

// NewCopies takes validated patterns. Those of the sink may already be extended.
func NewCopies(sink, destination []string) Copies {
	sink = AsWritten(sink)
	written, _ := New(sink)
	extended, _ := New(ExcludeCopies(sink, destination))
	return Copies{written, extended}
}

// Has reports whether a table is one of them.
func (c Copies) Has(name tablename.Ref) bool {
	return c.written.MatchRef(name) && !c.extended.MatchRef(name)
}

// CopyWarning describes a table that is left out as one of [Copies].
const CopyWarning = "sink leaves out a table that is named like a migration tool's copy"

// CopyFix goes with [CopyWarning].
func CopyFix(name tablename.Name) string {
	return fmt.Sprintf("if it is an ordinary table, add %q to the pipeline's tables, after the patterns for the others", Literal(name))
}
