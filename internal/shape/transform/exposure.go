package transform

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
)

// ExposureFix goes with the findings of an [Exposures].
const ExposureFix = "give the column a rule; if it holds other data, add an entry that names its table with inherit: false"

const (
	maxExposureNames = 1 << 17 // bounds each map of column names (I9)
	maxExposedTables = 5       // that one finding names
)

// Exposures finds unprotected columns that may hold protected values. The binlog
// does not show where the rows of CREATE TABLE ... SELECT come from, so names are
// the only evidence. It is not safe for concurrent use.
type Exposures struct {
	p         *Program
	protected map[string]string     // the rule's location, by column name in lower case
	published map[string]*tableList // the tables in which a name is unprotected
	computed  []string
}

type tableList struct {
	first []string
	count int
}

// Exposures returns a search for what escapes the column rules of p. Those of the
// destination only count as protection.
func (p *Program) Exposures() *Exposures {
	x := &Exposures{p: p, protected: map[string]string{}, published: map[string]*tableList{}}
	for _, r := range p.columns {
		for _, s := range r.selectors {
			if s.action != included { // the account may not see the column
				x.protect(s.name, s.treatment)
			}
		}
	}
	return x
}

func (x *Exposures) protect(column string, how treatment) {
	if name := strings.ToLower(column); x.protected[name] == "" && len(x.protected) < maxExposureNames {
		x.protected[name] = how.rule.locate(actionFields[how.action])
	}
}

// Add examines a captured table. inputs lists the columns that each generated
// column is computed from.
func (x *Exposures) Add(t *event.Table, inputs map[string][]string, published bool) {
	selectors, removed, released := x.p.selectors(t), x.p.capture.exclusions(t), x.p.released(t)
	table := t.Schema + "." + t.Name
	for i := range t.Columns {
		column := t.Columns[i].Name
		if how := treatmentOf(column, selectors); how.action != included {
			if !tookOverName(t, column, selectors) {
				x.protect(column, how)
			}
			continue
		}
		if !published || released || treatmentOf(column, removed).action != included {
			continue
		}
		for _, input := range inputs[column] {
			if how := treatmentOf(input, selectors); how.action != included {
				x.computed = append(x.computed, fmt.Sprintf("%s protects column %s of %s, but column %s is computed from it and is unprotected",
					how.rule.locate(actionFields[how.action]), input, table, column))
			}
		}
		name := strings.ToLower(column)
		if x.published[name] != nil || len(x.published) < maxExposureNames || x.protected[name] != "" {
			list := cmp.Or(x.published[name], &tableList{})
			if list.count++; list.count <= maxExposedTables {
				list.first = append(list.first, table)
			}
			x.published[name] = list
		}
	}
}

// tookOverName reports whether a column is protected only by its lineage, under a name that
// another column of its table had. In other tables, that name suggests the other data.
func tookOverName(t *event.Table, column string, selectors []selector) bool {
	own := slices.DeleteFunc(slices.Clone(selectors), func(s selector) bool { return s.via != nil })
	if treatmentOf(column, own).action != included {
		return false
	}
	return slices.ContainsFunc(t.Columns, func(other event.Column) bool {
		return other.Name != column && slices.ContainsFunc(t.Aliases(other.Name), func(a event.Alias) bool { return strings.EqualFold(a.Column, column) })
	})
}

// Findings describes the tables that were added since the last call. The protected
// names remain known.
func (x *Exposures) Findings() []string {
	found := x.computed
	for _, name := range slices.Sorted(maps.Keys(x.published)) {
		if rule, list := x.protected[name], x.published[name]; rule != "" {
			tables := strings.Join(list.first, ", ")
			if more := list.count - len(list.first); more > 0 {
				tables += fmt.Sprintf(" and %d more tables", more)
			}
			found = append(found, fmt.Sprintf("%s protects column %s, but a column of that name is unprotected in %s", rule, name, tables))
		}
	}
	x.computed, x.published = nil, map[string]*tableList{}
	return found
}
