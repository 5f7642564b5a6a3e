package tablefilter

import (
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// A flag at the start of a pattern, after any !, says how it treats letter case.
// Without one, a protective pattern ignores case, so that a wrong capital cannot
// publish what it should hide. Exclusions are protective.
const (
	ignoreCase = "(?i)"
	exactCase  = "(?-i)"
)

// split divides a pattern into its leading space, ! and onlyFlag, its flag for letter case and its names.
func split(pattern string) (head, flag, names string) {
	names, excludes := strings.CutPrefix(strings.TrimLeft(pattern, " \t\r\n"), "!")
	if excludes {
		names = strings.TrimPrefix(names, onlyFlag)
	}
	head = pattern[:len(pattern)-len(names)]
	for _, flag := range []string{ignoreCase, exactCase} {
		if rest, ok := strings.CutPrefix(names, flag); ok {
			return head, flag, rest
		}
	}
	return head, "", names
}

// withFlag adds a flag to a pattern that has letters and no flag.
func withFlag(pattern, flag string) string {
	head, present, names := split(pattern)
	if present != "" || strings.ToLower(names) == strings.ToUpper(names) {
		return pattern
	}
	return head + flag + names
}

// IgnoreCase returns a pattern that ignores letter case, unless it has a flag.
func IgnoreCase(pattern string) string { return withFlag(pattern, ignoreCase) }

// WithoutFlag returns a pattern without its flag for letter case.
func WithoutFlag(pattern string) string {
	head, _, names := split(pattern)
	return head + names
}

// Pin returns a protective pattern with the meaning that it had before 0.3, when
// all patterns were case-sensitive.
func Pin(pattern string) string { return withFlag(pattern, exactCase) }

// Unpin is the inverse of [Pin].
func Unpin(pattern string) string {
	if bare := WithoutFlag(pattern); Pin(bare) == pattern {
		return bare
	}
	return pattern
}

// MapExclusions returns a copy of patterns with change applied to each exclusion.
func MapExclusions(patterns []string, change func(string) string) []string {
	patterns = slices.Clone(patterns)
	for i, p := range patterns {
		if strings.HasPrefix(strings.TrimSpace(p), "!") {
			patterns[i] = change(p)
		}
	}
	return patterns
}

// Identity returns the stored name of the tables that patterns select. It equals
// the list of an older version only if both select the same tables, so ordinals
// are never reused for other rows (I5).
func Identity(patterns []string) []string {
	return MapExclusions(patterns, func(p string) string { return Unpin(IgnoreCase(strings.Replace(p, "!"+onlyFlag, "!", 1))) })
}

// NewProtective compiles the table pattern of a rule that hides data.
func NewProtective(pattern string) (*Filter, error) {
	f, err := New([]string{pattern})
	if err == nil {
		f.rules[0].protect()
	}
	return f, err
}

// protect makes a rule without a flag ignore letter case.
func (r *rule) protect() { r.fold = r.flag != exactCase }

// CaseMiss returns the protective pattern that decides about a table only because
// it ignores letter case without a flag, or "".
func CaseMiss(f *Filter, name tablename.Name) string {
	take, by := f.decide(name.Schema, name.Table, (*rule).matches)
	asWritten, _ := f.decide(name.Schema, name.Table, func(r *rule, schema, table string) bool {
		return r.matches(schema, table) && (r.flag != "" || r.schema.match(schema) && r.table.match(table))
	})
	if take == asWritten {
		return ""
	}
	return f.text[by]
}

// Observe makes f report the tables that it is asked about, usually once each. It
// reports none for a source that ignores letter case. Call it before f is used.
func Observe(f *Filter, report func(schema, table string)) { f.observer = report }
