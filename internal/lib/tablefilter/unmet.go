package tablefilter

import (
	"iter"
	"strings"
)

// Unmet returns the patterns, including exclusions, that match none of the
// given (schema, table) pairs. It omits exclusions of system schemas, whose
// tables most accounts cannot list, and of Maxwell's own database, which migrate
// writes whether it exists or not.
func (f *Filter) Unmet(tables iter.Seq2[string, string]) (patterns []string) {
	if f == nil {
		return nil
	}
	met := make([]bool, len(f.rules))
	for schema, table := range tables {
		if f.observer != nil {
			f.observer(schema, table)
		}
		system := IsSystem(schema)
		if f.fold {
			schema, table = strings.ToLower(schema), strings.ToLower(table)
		}
		for i := range f.rules {
			if r := &f.rules[i]; !met[i] && (!system || r.exclude || r.explicit) {
				met[i] = r.matches(schema, table)
			}
		}
	}
	for i, p := range f.text {
		schema, _ := f.rules[i].tables().Names()
		excludesSystem := f.rules[i].exclude && IsSystem(schema)
		if !met[i] && !excludesSystem && p != "!maxwell.*" {
			patterns = append(patterns, p)
		}
	}
	return patterns
}
