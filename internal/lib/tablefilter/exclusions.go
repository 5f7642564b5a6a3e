package tablefilter

import (
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// onlyFlag follows the ! of an exclusion whose tables are no secret, so that those made from them are published.
const onlyFlag = "(?only)"

// Exclusions returns a filter of the tables that an exclusion hides, as opposed to those that no pattern
// selects. Its patterns are the exclusions without their "!". It skips invalid ones, and those with (?only).
func Exclusions(patterns []string) *Filter {
	f := new(Filter)
	for _, p := range patterns {
		r, err := parse(p, false)
		if err != nil || r.only {
			continue
		}
		if r.exclude {
			f.text = append(f.text, strings.TrimPrefix(strings.TrimSpace(p), "!"))
		}
		r.exclude = !r.exclude
		f.rules = append(f.rules, r)
	}
	return f
}

// Only returns the first pattern of the result of [Exclusions] that matches a table, as it
// was written and with (?only).
func Only(exclusions *Filter, name tablename.Name) (written, only string) {
	for _, pattern := range exclusions.text {
		if f, err := NewProtective(pattern); err == nil && f.For(exclusions.fold).MatchName(name) {
			return "!" + pattern, "!" + onlyFlag + pattern
		}
	}
	return "", ""
}

var numberInName = regexp.MustCompile(`(_\d+)+(_|\b)`) // whole words, unlike the 2 of _2fa

// Family returns a pattern for a table and for those that differ in the numbers after
// an underscore, such as each month's or each tenant's.
func Family(name tablename.Name) string {
	return numberInName.ReplaceAllString(Literal(name), "_*$2")
}

// Named returns a filter of the tables that the patterns select without wildcards.
func Named(patterns []string) *Filter {
	f := new(Filter)
	for _, p := range patterns {
		r, err := parse(p, false)
		if err == nil && !r.exclude && r.explicit && !r.table.wild() {
			f.rules = append(f.rules, r)
		}
	}
	return f
}

// IsName reports whether a pattern selects a table without wildcards.
func IsName(pattern string) bool { return len(Named([]string{pattern}).rules) > 0 }

// Unlisted returns the tables that lists of patterns name without wildcards, and that a listing
// lacks in any letter case. A source lists neither missing tables nor those without a grant.
// The caller must still check that the lists select them.
func Unlisted(listed []tablename.Name, lists ...[]string) (unlisted []tablename.Name) {
	seen := map[string]bool{}
	for _, n := range listed {
		seen[strings.ToLower(n.String())] = true
	}
	for _, r := range Named(slices.Concat(lists...)).rules {
		schema, table := r.tables().Names()
		name := tablename.Name{Schema: schema, Table: table}
		key := strings.ToLower(name.String())
		if !seen[key] && !IsSystem(schema) {
			unlisted = append(unlisted, name)
		}
		seen[key] = true
	}
	return unlisted
}
