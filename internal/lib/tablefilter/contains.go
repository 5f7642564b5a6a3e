package tablefilter

import "slices"

// Contains reports whether outer takes every table that inner takes, however the source compares
// names. It may answer false where that is so, never the other way round. Neither may be nil.
func Contains(outer, inner *Filter) bool {
	mayLose := func(r Range) bool {
		schema, _ := r.Names()
		system := IsSystem(schema)
		taken := outer.allowAll && !system
		for _, rule := range outer.rules {
			tables := rule.tables()
			if rule.exclude {
				tables.fold = true
				removes := r.Meets(tables) && inner.MayTake(tables)
				taken = taken && !removes
			} else if rule.explicit || !system {
				taken = taken || r.excludedBy(tables) // which means that the rule has all of r
			}
		}
		return !taken
	}
	return slices.Equal(outer.text, inner.text) || !slices.ContainsFunc(inner.Ranges(), mayLose)
}
