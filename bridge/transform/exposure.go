package transform

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unique"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// ExposureFix goes with the findings of an [Exposures].
const ExposureFix = "give the column a rule; if it holds other data, add an entry that names its table with inherit: false"

const (
	maxExposureNames = 1 << 17 // bounds the protected names (I9)
	maxExposedTables = 5       // that one finding names
)

// Exposures finds unprotected columns that may hold protected values. The binlog
// does not show where the rows of INSERT ... SELECT come from, so names are
// the only evidence. It also finds the rules that match no table. It keeps a summary
// of each table, so that DDL costs a lookup of its own tables only. It is not safe
// for concurrent use.
type Exposures struct {
	p         *Program
	protected map[string]string // the rule's location, by column name in lower case; it outlasts the table
	tables    map[tablename.Name]tableExposure
}

type tableExposure struct {
	rules     []*columnRule           // own and inherited
	published []unique.Handle[string] // the unprotected columns, in lower case
	inherited []*entry                // see Program.inheritedRules
}

// Exposures returns a search for what escapes the column rules of p. Those of the
// destination only count as protection.
func (p *Program) Exposures() *Exposures {
	x := &Exposures{p: p, protected: map[string]string{}, tables: map[tablename.Name]tableExposure{}}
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

// Add examines a captured table.
func (x *Exposures) Add(t *event.Table, published bool) {
	selectors := x.p.selectors(t)
	removed := x.p.capture.exclusions(t)
	released := x.p.inheritsNothing(t)
	summary := tableExposure{rules: slices.Concat(x.p.rulesOf(t))}
	if published {
		summary.inherited = x.p.inheritedRules(t)
	}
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
		summary.published = append(summary.published, unique.Make(strings.ToLower(column)))
	}
	x.tables[t.Ref().Folded()] = summary // as statements report it
}

// Forget removes the tables that may have changed.
func (x *Exposures) Forget(changed func(tablename.Name) bool) {
	maps.DeleteFunc(x.tables, func(n tablename.Name, _ tableExposure) bool { return changed(n) })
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

// Findings describes the unprotected columns of all tables.
func (x *Exposures) Findings() (found []string) {
	exposed := map[string][]string{} // the tables in which a protected name is unprotected
	for table, summary := range x.tables {
		for _, column := range summary.published {
			if name := column.Value(); x.protected[name] != "" {
				exposed[name] = append(exposed[name], table.String())
			}
		}
	}
	for name, all := range exposed {
		found = append(found, fmt.Sprintf("%s protects column %s, but a column of that name is unprotected in %s", x.protected[name], name, ListTables(all)))
	}
	slices.Sort(found)
	return found
}

// Unmatched calls report for each rule that no table has or inherits. That is expected if the
// rule says so or hides nothing, or if the account sees no table at all.
func (x *Exposures) Unmatched(report func(pattern, finding string, expected bool)) {
	matched := map[*columnRule]bool{}
	for _, summary := range x.tables {
		for _, r := range summary.rules {
			matched[r] = true
		}
	}
	for _, r := range x.p.columns {
		if !matched[r] && r.Table != "" {
			expected := r.IfExists || len(r.selectors) == 0 || len(x.tables) == 0
			report(r.Table, r.locate("table")+": "+r.Table+" matches no captured table", expected)
		}
	}
}
