package transform

import (
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/toolcopy"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// inheritedFilter is a filter that matches a table's original, but not the table.
type inheritedFilter struct {
	*filterRule
	original tablename.Name
}

// filtersOf returns the filters that apply to a table.
func (p *Program) filtersOf(t *event.Table) (all []*filterRule) {
	for _, r := range p.filters {
		if p.ownsFilter(t, r) {
			all = append(all, r)
		}
	}
	for _, r := range p.inheritedFilters(t) {
		all = append(all, r.filterRule)
	}
	return all
}

// ownsFilter reports whether a filter applies to a table by its name. Before semantics 3,
// that included the work tables of migration tools.
func (p *Program) ownsFilter(t *event.Table, r *filterRule) bool {
	if p.byName {
		return r.protects(t)
	}
	return r.matches(t)
}

// InheritsFilter reports whether a table is filtered because of its original.
func (p *Program) InheritsFilter(t *event.Table) bool { return len(p.inheritedFilters(t)) > 0 }

// inheritedFilters omits those that the table's own filters repeat.
func (p *Program) inheritedFilters(t *event.Table) (all []inheritedFilter) {
	named := func(n tablename.Name) *event.Table {
		return event.TableOf(n.WithCaseless(t.Caseless))
	}
	if p.byName || p.releasedFromFilters(t) {
		return nil
	}
	for _, r := range p.filters {
		repeats := func(own *filterRule) bool { return own.matches(t) && own.selectsLike(r) }
		if r.isOnlyRelease() || slices.ContainsFunc(p.filters, repeats) {
			continue
		}
		search := event.OriginSearch{
			Wanted: func(n tablename.Name) bool { return r.matches(named(n)) },
			EndsAt: func(n tablename.Name) bool { return p.releasedFromFilters(named(n)) },
			// Rows that a condition hides stay hidden under any name. A skip alone works like an exclusion.
			PastTakeovers: r.Where != "",
			// Such a rule hides no rows. It keeps those of one table in its consumers, and a copy has its own.
			OnlyRenames: r.Where == "" && slices.Equal(r.Skip, []string{"delete"}),
		}
		original, found := t.Origin(search)
		for _, name := range toolcopy.Originals(t.Name) { // the migration may have begun before the first start
			if n := (tablename.Name{Schema: t.Schema, Table: name}); !found && search.Wanted(n) {
				original = n
				found = true
			}
		}
		if found {
			all = append(all, inheritedFilter{r, original})
		}
	}
	return all
}

func (p *Program) releasedFromFilters(t *event.Table) bool {
	return slices.ContainsFunc(p.filters, func(r *filterRule) bool { return r.NoInherit && r.releases(t) })
}

func (r FilterRule) isOnlyRelease() bool { return r.Where == "" && len(r.Skip) == 0 }

func (r FilterRule) selectsLike(other *filterRule) bool {
	return r.Where == other.Where && r.SkipWhere == other.SkipWhere && slices.Equal(r.Skip, other.Skip)
}

// InheritedFilters describes the filters that t has only through its lineage.
func (p *Program) InheritedFilters(t *event.Table) (notes []string) {
	for _, r := range p.inheritedFilters(t) {
		notes = append(notes, fmt.Sprintf("%s applies through %s", r.locate("table"), r.original))
	}
	return notes
}

// NewlyFiltered returns nil unless t inherits a filter that semantics 2 did not apply to it.
func (p *Program) NewlyFiltered(t *event.Table) *Hold {
	for _, r := range p.inheritedFilters(t) {
		if r.protects(t) {
			continue
		}
		line := fmt.Sprintf("table: %q", tablefilter.Literal(t.TableName()))
		if r.Where != "" {
			line += fmt.Sprintf(", where: %q", r.Where)
		}
		if len(r.Skip) > 0 {
			line += ", skip: [" + strings.Join(r.Skip, ", ") + "]"
		}
		if r.SkipWhere != "" {
			line += fmt.Sprintf(", skip_where: %q", r.SkipWhere)
		}
		return &Hold{
			Original: r.original.String(),
			Reason:   fmt.Sprintf("it inherits the filter of %s", r.original),
			Fix:      fmt.Sprintf("add {%s} to the sink's filters to filter it too, or %s to publish all its changes", line, releaseLine(t)),
		}
	}
	return nil
}
