package tablefilter

import (
	"cmp"
	"slices"
)

// The last pattern that matches a table wins. So the list [!shop.cards, shop.*] publishes
// shop.cards, although its author meant to exclude it. This file finds such exclusions, so that
// the configuration can refuse the list or warn, and suggests an order in which they apply.
//
// It guarantees that a reported exclusion is really undone: a later inclusion has all its tables
// (or, for InSomeDatabase, all that are in the inclusion's databases), and no exclusion after that
// one has them all again. It may miss an exclusion, but it never refuses a list without that proof.
//
//	List                             Result
//	!a.x  a.*                        undone; the suggested order is a.* !a.x
//	a.*  !a.x  *.*  !a.x             not undone: the exclusion is repeated
//	a.*  !a.tmp_*  a.tmp_keep        not undone: the last pattern is a deliberate exception
//	a.*  !*.tmp_*  b.*               undone only InSomeDatabase, namely in b
//
// The proof rests on Range.Within, which never claims that one pattern has all tables of another
// unless it does, apart from the letter case that one of them ignores. A very long list can use up
// maxComparisons. Every search then ends without a proof, so nothing more is reported.

// maxComparisons bounds the pairs of patterns that Undone looks at.
const maxComparisons = 1 << 20

// Extent says where an exclusion must be undone to be reported.
type Extent int

// The extents.
const (
	Everywhere     Extent = iota // the exclusion has no effect at all
	InSomeDatabase               // it may still apply in other databases
)

// UndoneExclusion is an exclusion and the last pattern that selects its tables again, as indexes in their list.
type UndoneExclusion struct{ Exclusion, By int }

// Undone returns the exclusions that a later pattern undoes, and the list in an order in
// which they apply. Both are nil if there are none.
func Undone(patterns []string, extent Extent) (undone []UndoneExclusion, corrected []string) {
	f, err := New(patterns)
	if err != nil {
		return nil, nil // validation reports it
	}
	c := &orderCheck{extent: extent}
	for i, r := range f.rules {
		c.list = append(c.list, listEntry{r, patterns[i], r.tables()})
	}
	for i, entry := range c.list {
		for by := len(c.list) - 1; entry.exclude && by > i && c.mayCompare(); by-- {
			if c.undoes(by, i) {
				undone = append(undone, UndoneExclusion{i, by})
				break
			}
		}
	}
	if len(undone) == 0 {
		return nil, nil
	}
	return undone, c.reorder(undone)
}

// listEntry is one pattern of a list.
type listEntry struct {
	rule
	written string
	matched Range
}

// orderCheck is one call of Undone. Only comparisons changes.
type orderCheck struct {
	list        []listEntry
	extent      Extent
	comparisons int
}

// mayCompare counts a comparison, and reports whether it is within the limit.
func (c *orderCheck) mayCompare() bool {
	c.comparisons++
	return c.comparisons < maxComparisons
}

// undoes reports whether the pattern at the index by undoes an earlier exclusion.
func (c *orderCheck) undoes(by, exclusion int) bool {
	later := c.list[by]
	excluded, included := c.list[exclusion].matched, later.matched
	schema, _ := excluded.Names()
	missesSystemSchema := IsSystem(schema) && !later.explicit // a wildcard does not select those
	if later.exclude || missesSystemSchema {
		return false
	}
	if included.Within(excluded) {
		// That is a deliberate exception, unless both patterns are the same, also in their letter case.
		included.fold = false
		excluded.fold = false
	} else if c.extent == InSomeDatabase && !excluded.Within(included) {
		// If the pattern adds tables to the list, as shop.* does after !*.tmp, only its databases count.
		addsTables := c.provesNoneHas(included, c.list[:exclusion], false)
		inItsDatabases := Range{schema: included.schema, table: excluded.table, fold: excluded.fold}
		if addsTables && inItsDatabases.Within(excluded) {
			excluded = inItsDatabases
		}
	}
	return excluded.Within(included) && c.provesNoneHas(excluded, c.list[by:], true)
}

// provesNoneHas reports whether none of the exclusions among some entries has all tables of r. If
// exclude is false, it looks at the inclusions instead. A search that reaches the limit proves nothing.
func (c *orderCheck) provesNoneHas(r Range, entries []listEntry, exclude bool) bool {
	for _, e := range entries {
		has := e.exclude == exclude && r.Within(e.matched)
		if has || !c.mayCompare() {
			return false
		}
	}
	return true
}

// reorder returns the patterns, with each undone exclusion directly after the pattern that undoes it.
// Patterns only move toward the end, and those that move to one place keep their order.
func (c *orderCheck) reorder(undone []UndoneExclusion) (patterns []string) {
	moveAfter := make([]int, len(c.list)) // the index that each pattern must follow; 0 if it stays
	for _, u := range undone {
		moveAfter[u.Exclusion] = u.By
	}
	// A list that begins with an exclusion selects all other tables, so no exclusion may stay in front.
	last := slices.Max(moveAfter)
	for i := 0; c.list[i].exclude; i++ {
		moveAfter[i] = cmp.Or(moveAfter[i], last)
	}
	moved := map[int][]string{} // by the index that they follow
	for i, entry := range c.list {
		target := moveAfter[i]
		if target == 0 {
			patterns = append(patterns, entry.written)
		} else {
			moved[target] = append(moved[target], entry.written)
		}
		patterns = append(patterns, moved[i]...)

		// The exceptions that a pattern jumps over move with it, or it would undo them.
		for j := i + 1; j < target && c.mayCompare(); j++ {
			other := c.list[j].matched
			if other.Within(entry.matched) && !entry.matched.Within(other) {
				moveAfter[j] = max(moveAfter[j], target)
			}
		}
	}
	return patterns
}
