package transform

import (
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Exclusions and filters follow a table's rows into its copies, and through renames (I16). A copy is
// still captured and numbered by its own name, so that ordinals never depend on lineage. It is
// held back afterwards.

// Exclusions are those of a destination's tables and of a sink's, in that order.
type Exclusions []tableList

type tableList struct {
	owner           string
	excluded, named *tablefilter.Filter
}

// NewExclusions ignores the patterns that a mirror adds, because ordinary tables pass through
// the names of work tables. The result is empty if the user has written no exclusion.
func NewExclusions(destination, sink []string) Exclusions {
	sink = tablefilter.AsWritten(sink)
	x := Exclusions{
		{"pipeline", tablefilter.Exclusions(destination), tablefilter.Named(slices.Concat(destination, sink))},
		{"sink", tablefilter.Exclusions(sink), tablefilter.Named(sink)},
	}
	return slices.DeleteFunc(x, func(l tableList) bool { return len(l.excluded.Patterns()) == 0 })
}

// Hold says why a captured table is not published, and how to end that.
type Hold struct {
	Reason   string
	Fix      string
	Original string // schema.table
}

// Hold returns nil unless t is a copy of an excluded table.
func (x Exclusions) Hold(t *event.Table) *Hold {
	for _, list := range x {
		excluded, named := list.excluded.For(t.Caseless), list.named.For(t.Caseless)
		if named.MatchName(t.TableName()) {
			continue
		}
		if hold := list.holdSuspect(t); hold != nil {
			return hold
		}
		original, found := t.Origin(event.OriginSearch{
			Wanted: func(n tablename.Name) bool { return excluded.MatchName(n) },
			EndsAt: func(n tablename.Name) bool { return named.MatchName(n) },

			SkipsEmpty: true,
		})
		if found {
			pattern := tablefilter.Literal(t.TableName())
			written, only := tablefilter.Only(excluded, original)
			return &Hold{
				Original: original.String(),
				Reason:   fmt.Sprintf("it was copied or renamed from the excluded table %s, or created with its columns", original),
				Fix: fmt.Sprintf("add %q to the end of the %s's tables to exclude it too, or %q to publish it", "!"+pattern, list.owner, pattern) +
					fmt.Sprintf("; to publish all such tables, change %q to %q", written, only),
			}
		}
	}
	return nil
}

// Hold returns nil unless t is a copy of an excluded table, or lacks a column of an inherited filter.
// A table without columns lacks none.
func (p *Program) Hold(t *event.Table, x Exclusions) *Hold {
	if p.byName {
		return nil
	}
	if hold := p.holdSuspect(t); hold != nil {
		return hold
	}
	if hold := x.Hold(t); hold != nil || len(t.Columns) == 0 {
		return hold
	}
	for _, r := range p.inheritedFilters(t) {
		for _, condition := range []*filterRule{r.filterRule, r.skipWhere} {
			lacking := slices.IndexFunc(condition.columns, func(name string) bool { return FindColumn(t, name) < 0 })
			// With wildcards, if_exists says that the original may lack the column too.
			exempt := strings.ContainsAny(tablefilter.WithoutFlag(r.Table), "*?") && p.ignores(condition, t)
			if lacking < 0 || exempt {
				continue
			}
			pattern := tablefilter.Literal(t.TableName())
			return &Hold{
				Original: r.original.String(),
				Reason:   fmt.Sprintf("it lacks column %s of the filter that it inherits from %s", condition.columns[lacking], r.original),
				Fix:      fmt.Sprintf("add %q to the end of the sink's tables to exclude it, or %s to its filters to publish it", "!"+pattern, releaseLine(t)),
			}
		}
	}
	return nil
}

// releaseLine returns the entry that releases a table from filters, and the one for all of its kind if that differs.
func releaseLine(t *event.Table) string {
	const entry = "{table: %q, inherit: false}"
	pattern, family := tablefilter.Literal(t.TableName()), tablefilter.Family(t.TableName())
	if family == pattern {
		return fmt.Sprintf(entry, pattern)
	}
	return fmt.Sprintf(entry+" (for all such tables, "+entry+")", pattern, family)
}
