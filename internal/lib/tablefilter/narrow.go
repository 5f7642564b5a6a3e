package tablefilter

import (
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Narrow names the tables that a pattern has in common with all lists, without asking the source. For example,
// *.outbox and the list shop.* have shop.outbox in common. The result may cover too many tables, but never
// too few, however the source compares names. All patterns must be valid. The names are for display:
// they may have the wildcards * and ?, and nothing is escaped.
func Narrow(pattern string, lists ...[]string) (names []tablename.Name) {
	own, err := New([]string{pattern})
	if err != nil {
		return nil
	}
	ranges := own.Ranges()
	var filters []*Filter
	for _, patterns := range lists {
		if f, err := New(patterns); err == nil {
			filters = append(filters, f)
			ranges = common(ranges, f.Ranges())
		}
	}
	for _, r := range ranges {
		lowered := Range{schema: lower(r.schema), table: lower(r.table)}
		excludes := func(f *Filter) bool { return !f.MayTake(r) && !f.Folded().MayTake(lowered) }
		n := tablename.Name{Schema: display(r.schema), Table: display(r.table)}
		if !slices.ContainsFunc(filters, excludes) && !slices.Contains(names, n) {
			names = append(names, n)
		}
	}
	return names
}

// Common names the tables that all lists select. It errs in the same direction as [Narrow].
func Common(lists ...[]string) []tablename.Name { return Narrow(All, lists...) }

// HasWildcards reports whether a part of a name from [Narrow] may stand for several names.
func HasWildcards(part string) bool { return strings.ContainsAny(part, "*?") }

// MayEqual reports whether two such parts may stand for the same name, in any letter case.
func MayEqual(a, b string) bool {
	if !HasWildcards(a) && !HasWildcards(b) {
		return strings.EqualFold(a, b)
	}
	return meet(lower(displayed(a)), lower(displayed(b)))
}

// displayed reverses display.
func displayed(part string) []symbol {
	g := chars(part)
	for i := range g {
		switch g[i].char {
		case '*':
			g[i] = symbol{kind: many}
		case '?':
			g[i] = symbol{kind: one}
		}
	}
	return g
}

// common returns ranges that cover the tables that are in both lists.
func common(these, those []Range) (both []Range) {
	for _, a := range these {
		a.fold = true
		for _, b := range those {
			if a.Meets(b) {
				both = append(both, Range{schema: narrower(a.schema, b.schema), table: narrower(a.table, b.table)})
			}
		}
	}
	return both
}

// narrower returns b if it matches only a part of what a does, and otherwise a.
func narrower(a, b []symbol) []symbol {
	if covers(lower(a), lower(b)) && !covers(lower(b), lower(a)) {
		return b
	}
	return a
}

func display(g []symbol) string {
	var b strings.Builder
	for _, s := range g {
		switch s.kind {
		case many:
			b.WriteByte('*')
		case one:
			b.WriteByte('?')
		default:
			b.WriteRune(s.char)
		}
	}
	return b.String()
}
