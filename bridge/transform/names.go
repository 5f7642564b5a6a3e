package transform

import (
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
)

var wildcards = strings.NewReplacer(`\*`, ".*", `\?`, ".")

// columnPattern compiles a column name that may contain * and ?. As in SQL,
// letter case is ignored, with or without the flag that table patterns have.
func columnPattern(name string) (*regexp.Regexp, error) {
	return regexp.Compile("(?is)^" + wildcards.Replace(regexp.QuoteMeta(strings.TrimPrefix(name, "(?i)"))) + "$")
}

// FindColumn returns the index of a column, or -1. As in SQL, letter case is ignored.
func FindColumn(t *event.Table, name string) int {
	return slices.IndexFunc(t.Columns, func(c event.Column) bool { return strings.EqualFold(c.Name, name) })
}

// FollowColumn is like FindColumn. If t has no column of that name, it returns the only one that
// had the name earlier or gets it later.
//
// Use it only where a missing column stops the sink. A replay can know more renames than the
// first attempt did, and must still repeat its messages (I5).
func FollowColumn(t *event.Table, name string) int {
	found := FindColumn(t, name)
	if found >= 0 {
		return found
	}
	hasName := func(a event.Alias) bool { return !a.Added && strings.EqualFold(a.Column, name) }
	for i := range t.Columns {
		if !slices.ContainsFunc(t.Aliases(t.Columns[i].Name), hasName) {
			continue
		}
		if found >= 0 {
			return -1
		}
		found = i
	}
	return found
}

// MissingColumnError means that [FollowColumn] has found nothing for a rule. A rename that
// is not known yet may resolve it.
type MissingColumnError struct{ Err error }

// Error returns the rule's error.
func (e *MissingColumnError) Error() string { return e.Err.Error() }

// Unwrap returns the rule's error.
func (e *MissingColumnError) Unwrap() error { return e.Err }

// missingColumn is errorf for a column that t lacks.
func (e *entry) missingColumn(field, name string, t *event.Table, fix string) error {
	return &MissingColumnError{e.errorf(field, "unknown column %q (the table has %s)", name, listColumns(t)).WithFix(fix)}
}

// listColumns names a table's first columns for an error.
func listColumns(t *event.Table) string {
	const limit = 20
	var names []string
	for i := range min(len(t.Columns), limit) {
		if name := t.Columns[i].Name; name != "" {
			names = append(names, name)
		}
	}
	if len(t.Columns) > limit {
		names = append(names, "...")
	}
	return strings.Join(names, ", ")
}
