package transform

import (
	"cmp"
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// CheckRenames returns an error if a DDL statement moves filtered rows to a name
// without their condition. Column rules follow renames by themselves.
// published reports whether the sink takes a table.
func (p *Program) CheckRenames(s *event.Statement, published func(schema, table string, caseless bool) bool) error {
	if s == nil || len(p.filters) == 0 {
		return nil
	}
	// A swap through a temporary name counts by its result.
	origins := map[event.Name]event.Name{}
	for _, c := range s.Changes {
		name := event.Name{Schema: c.Schema, Name: c.Name}
		from := cmp.Or(c.Old, name)
		origin := cmp.Or(origins[from], from)
		delete(origins, from)
		origins[name] = origin
	}
	for _, c := range s.Changes {
		origin, exists := origins[event.Name{Schema: c.Schema, Name: c.Name}]
		if !exists || c.Object != event.ObjectTable || !published(c.Schema, c.Name, s.Caseless) {
			continue
		}
		from := &event.Table{Schema: origin.Schema, Name: origin.Name, Caseless: s.Caseless}
		to := &event.Table{Schema: c.Schema, Name: c.Name, Caseless: s.Caseless}
		if lost := p.lostCondition(from, to); lost != nil {
			return errcode.SinkRuleEscaped.Errorf("%s: table %s.%s is renamed to %s.%s, which the filter does not match; "+
				"fix: add a filter that names the new table, or exclude it in tables", lost.locate("table"), from.Schema, from.Name, to.Schema, to.Name)
		}
	}
	return nil
}

// lostCondition returns a filter whose condition applies to one table but not
// to the other. A filter that names the other table exactly replaces them all.
func (p *Program) lostCondition(from, to *event.Table) *filterRule {
	if slices.ContainsFunc(p.filters, func(r *filterRule) bool { return r.Where != "" && r.names(r.Table, to) }) {
		return nil
	}
	for _, r := range p.filters {
		same := func(o *filterRule) bool { return o.Where == r.Where && o.protects(to) }
		if r.Where != "" && r.protects(from) && !slices.ContainsFunc(p.filters, same) {
			return r
		}
	}
	return nil
}
