package transform

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/listing"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/toolcopy"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// An inherited rule changes what consumers get, although the file does not name the table. So it is shown
// until the table has that rule of its own, or is released. A released table is then loaded again.

// inheritedRules returns the entries that change a table only because of another table's name.
func (p *Program) inheritedRules(t *event.Table) (all []*entry) {
	if toolcopy.Originals(t.Name) != nil { // it ends with its migration
		return nil
	}
	if _, inherited := p.rulesOf(t); len(inherited) > 0 {
		for s := range p.inheritedSelectors(t) {
			if slices.Contains(inherited, s.rule) {
				all = lists.AppendNew(all, &s.rule.entry)
			}
		}
	}
	for _, r := range p.inheritedFilters(t) {
		all = append(all, &r.entry)
	}
	return all
}

// Inheritances calls report for each rule that published tables inherit.
func (x *Exposures) Inheritances(report func(finding, fix string)) {
	heirs := map[*entry][]tablename.Name{}
	for table, summary := range x.tables {
		for _, e := range summary.inherited {
			heirs[e] = append(heirs[e], table)
		}
	}
	for _, e := range slices.SortedFunc(maps.Keys(heirs), func(a, b *entry) int { return strings.Compare(a.key, b.key) }) {
		var names []string
		for _, n := range heirs[e] {
			names = append(names, n.String())
		}
		first := heirs[e][slices.Index(names, slices.Min(names))]
		list, _, _ := strings.Cut(e.key, "[")
		report(fmt.Sprintf("%s is for %s, and is inherited by %s", e.locateKey(e.key), strings.Join(e.tables.Patterns(), ""), ListTables(names)),
			fmt.Sprintf("to confirm that, repeat the rule for %q; to end it, add {table: %[1]q, inherit: false} to %s", tablefilter.Family(first), list))
	}
}

// ListTables names the first few of some tables, and counts the others. It sorts names.
func ListTables(names []string) string {
	slices.Sort(names)
	return listing.Tables(names, maxExposedTables)
}

// Releases finds the tables that an edit releases from inherited column rules or filters.
type Releases struct{ before, after []*Program }

// NewReleases returns nil if the edit adds no entry with inherit: false, or a rule is invalid.
func NewReleases(before, after Rules) *Releases {
	known := releasePatterns(before)
	if lists.ContainsAll(known, releasePatterns(after)) {
		return nil
	}
	r := &Releases{before: outlines(before), after: outlines(after)}
	if slices.Contains(r.before, nil) || slices.Contains(r.after, nil) {
		return nil
	}
	return r
}

func releasePatterns(r Rules) (patterns []string) {
	for list, rules := range [][]ColumnRule{r.Columns, r.Captured} {
		for _, rule := range rules {
			if rule.NoInherit {
				patterns = append(patterns, fmt.Sprint(list, " ", rule.Table))
			}
		}
	}
	for _, rule := range r.Filters {
		if rule.NoInherit {
			patterns = append(patterns, rule.Table)
		}
	}
	return patterns
}

// outlines compiles the sink's rules and the destination's, because a release applies to its own list. It
// keeps only which columns they name, since saved rules lack their secrets. An invalid one gives nil.
func outlines(r Rules) (programs []*Program) {
	for _, list := range []Rules{{Columns: r.Columns, Filters: r.Filters, ByName: r.ByName}, {Columns: r.Captured}} {
		list.Columns = slices.Clone(list.Columns)
		for i, rule := range list.Columns {
			list.Columns[i] = ColumnRule{Table: rule.Table, Exclude: rule.columnNames(), NoInherit: rule.NoInherit}
		}
		p, _ := Compile(list)
		programs = append(programs, p)
	}
	return programs
}

// Has reports whether the edit releases a table, which needs no columns. r may be nil.
func (r *Releases) Has(t *event.Table) bool {
	if r == nil {
		return false
	}
	for i, before := range r.before {
		_, inherited := before.rulesOf(t)
		hadColumnRule := slices.ContainsFunc(inherited, func(rule *columnRule) bool { return len(rule.selectors) > 0 })
		endsColumnRule := hadColumnRule && r.after[i].inheritsNothing(t)
		endsFilter := before.InheritsFilter(t) && r.after[i].releasedFromFilters(t)
		if endsColumnRule || endsFilter {
			return true
		}
	}
	return false
}
