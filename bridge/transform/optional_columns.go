package transform

import (
	"slices"

	"github.com/binlogmq/binlogmq/event"
)

// ignores reports whether if_exists exempts t from a condition. A table with only some of
// its columns is not exempt, because the condition may hide rows by those. Nor is one
// whose column the destination may have removed.
func (p *Program) ignores(r *filterRule, t *event.Table) bool {
	return r.IfExists && len(r.columns) > 0 && !slices.ContainsFunc(r.columns, func(name string) bool {
		removed := treatmentOf(name, p.capture.applied.selectors(t)).action >= omitted && !p.acceptsLoss(t)
		return FindColumn(t, name) >= 0 || removed
	})
}

// acceptsLoss reports whether the user has declared that t may lack columns that it once had.
func (p *Program) acceptsLoss(t *event.Table) bool {
	return slices.ContainsFunc(p.filters, func(r *filterRule) bool { return r.Where == "true" && r.names(r.Table, t) })
}

// OptionalColumn is a column of a condition with if_exists.
type OptionalColumn struct {
	Name string
	Lost error // stops the sink if the table once had the column; nil if it still has
}

// OptionalColumns returns the columns that t may lack, but not lose. p may be nil.
func (p *Program) OptionalColumns(t *event.Table) (all []OptionalColumn) {
	if p == nil || p.acceptsLoss(t) {
		return nil
	}
	for _, r := range p.filters {
		if !r.IfExists || !p.ownsFilter(t, r) {
			continue
		}
		for _, name := range slices.Concat(r.columns, r.skipWhere.columns) {
			c := OptionalColumn{Name: name}
			if FindColumn(t, name) < 0 {
				c.Lost = r.errorf("if_exists", `the table has lost column %q`, name).
					WithFixf(`after a rename, filter on the new name, or hidden rows are published; also add the filter {table: %q, where: "true"}`, t.FullName())
			}
			all = append(all, c)
		}
	}
	return all
}
