package transform

import (
	"slices"

	"github.com/binlogmq/binlogmq/event"
)

// Unnamed returns the columns of t that each of the other programs hides in some way, and
// that p publishes although none of its rules names them. Without others, there are none.
func (p *Program) Unnamed(t *event.Table, others []*Program) (columns []string) {
	uncovered := func(other *Program) bool { return !other.covers(t) }
	if len(others) == 0 || slices.ContainsFunc(others, uncovered) {
		return nil
	}
	for i := range t.Columns {
		name := t.Columns[i].Name
		publishes := func(other *Program) bool { return !other.Protects(t, name) }
		if !slices.ContainsFunc(others, publishes) && publishes(p) && !p.keeps(t, name) {
			columns = append(columns, name)
		}
	}
	return columns
}
