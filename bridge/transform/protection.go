package transform

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// Protection is a column rule, a filter's where, or an exclusion that names its tables. If its
// table is misspelled, it publishes what it should hide.
type Protection struct {
	ID       string // changes with the table, the columns or the condition; it is stored
	Mark     string // likewise; the schema history has it for the tables that this holds back
	Settings string // changes with any rule or table pattern of its sink or destination; it is stored
	Pattern  string // of its tables

	// Misplaced is true for an exclusion in a database that is not captured. Its table, even if
	// that exists, does not prove that the exclusion does what it was written for.
	Misplaced bool

	entry
	columns   []string                                 // that it names
	hasRule   func(t *event.Table, column string) bool // nil for an exclusion
	publishes func(t *event.Table) bool
	named     []string // for an exclusion: the other patterns of its list
}

func protectionID(table string, content ...any) string {
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%q %q", tablefilter.WithoutFlag(table), content)))
}

// columnNames omits *, which says nothing about the table.
func (r *ColumnRule) columnNames() []string {
	names := slices.Concat(r.Include, r.Exclude, r.Mask, r.Hash, slices.Sorted(maps.Keys(r.Truncate)))
	return slices.DeleteFunc(names, func(name string) bool { return name == "*" })
}

// ProtectionIDs returns at least the IDs of the protections in some saved settings. It omits the exclusions
// for any database, such as !*.card. Release 1.0 never looked for their tables, so running with one proves nothing.
func ProtectionIDs(r Rules, tables []string) (ids []string) {
	for _, c := range slices.Concat(r.Columns, r.Captured) {
		ids = append(ids, protectionID(c.Table, c.columnNames()))
	}
	for _, f := range r.Filters {
		ids = append(ids, protectionID(f.Table, f.Where))
	}
	for _, pattern := range tables {
		if database, _ := tablefilter.Spelled(strings.TrimPrefix(strings.TrimSpace(pattern), "!")); database != "" {
			ids = append(ids, protectionID(pattern))
		}
	}
	return ids
}

// Protections returns those of a sink or a destination that have no if_exists. tables is its own
// list, captured is the destination's, and publishes reports whether it gets a table.
func Protections(r Rules, tables, captured []string, publishes func(*event.Table) bool) ([]*Protection, error) {
	p, err := Compile(r)
	if err != nil {
		return nil, err
	}
	all := p.protections()
	for i, pattern := range tables {
		name, excludes := strings.CutPrefix(strings.TrimSpace(pattern), "!")
		_, table := tablefilter.Spelled(name)
		misplaced := tablefilter.Misplaced(name, captured)
		namesTables := table != "" || misplaced
		if !excludes || !namesTables {
			continue
		}
		x := &Protection{ID: protectionID(pattern), Mark: protectionID(name), Pattern: name, Misplaced: misplaced,
			key: fmt.Sprintf("tables[%d]", i), line: r.Line, named: tables}
		if err := x.protectTables(name); err != nil {
			return nil, err
		}
		all = append(all, x)
	}
	rules, _ := json.Marshal(Rules{Columns: r.Columns, Captured: r.Captured, Filters: r.Filters}) // plain data, without secrets
	settings := protectionID("", rules, tables, captured)
	for _, x := range all {
		x.publishes = publishes
		x.Settings = settings
	}
	return all, nil
}

// protections returns those of the column rules and filters.
func (p *Program) protections() (all []*Protection) {
	for _, c := range p.columns {
		names := c.columnNames()
		needsTable := c.Table != "" && !c.IfExists
		if needsTable && len(names) > 0 {
			id := protectionID(c.Table, names)
			all = append(all, &Protection{ID: id, Mark: id, Pattern: c.Table, entry: c.entry, columns: names, hasRule: p.hasColumnRule})
		}
	}
	for _, f := range p.filters {
		if f.Where != "" && f.Table != "" && !f.IfExists {
			id := protectionID(f.Table, f.Where)
			all = append(all, &Protection{ID: id, Mark: id, Pattern: f.Table, entry: f.entry, columns: f.columns, hasRule: p.hasCondition})
		}
	}
	return all
}

// hasColumnRule goes by the name alone, because the destination may have removed the column.
func (p *Program) hasColumnRule(t *event.Table, column string) bool {
	own := p.selectors(t)
	listed := slices.ContainsFunc(own, func(s selector) bool { return s.pattern.MatchString(column) })
	removed := treatmentOf(column, own).action != included
	if p.capture != nil { // the destination's own rules have none
		removed = removed || treatmentOf(column, p.capture.checked.selectors(t)).action != included
	}
	return listed || removed || p.inheritsNothing(t)
}

func (p *Program) hasCondition(t *event.Table, column string) bool {
	return p.acceptsLoss(t) || p.releasedFromFilters(t) || slices.ContainsFunc(p.filtersOf(t), func(r *filterRule) bool {
		return lists.ContainsFold(r.columns, column)
	})
}

// reaches reports whether the entry protects a table under any of its names.
func (e *entry) reaches(t *event.Table) bool {
	return e.protects(t) || slices.ContainsFunc(t.Aliases(""), func(a event.Alias) bool { return e.protects(tableOf(a, t)) })
}

// Matches reports whether the protection is about t, which proves that its table is spelled right.
func (x *Protection) Matches(t *event.Table) bool { return x.reaches(t) }

// Suspicion is why an unmatched protection may have been meant for a table. Stronger ones are higher.
type Suspicion int

// The suspicions.
const (
	Unrelated Suspicion = iota
	SameColumns
	SimilarName
)

// Suspects judges a table, given that the protection matches none that is visible. absent
// means that the server says that its table does not exist.
func (x *Protection) Suspects(t *event.Table, absent bool) Suspicion {
	if !x.publishes(t) || x.Holds(t) {
		return Unrelated
	}
	similar := tablefilter.NearMiss(x.Pattern, t.TableName())
	if x.IsExclusion() {
		namesake := x.Misplaced && tablefilter.MatchesInAnyDatabase(x.Pattern, t.Name)
		misspelled := similar && absent
		if (namesake || misspelled) && !x.accepts(t) {
			return SimilarName
		}
		return Unrelated
	}
	// A table that the account cannot see may still be in the binlog, where the rule does its work.
	schema, table := tablefilter.Spelled(x.Pattern)
	mayWork := !absent && x.publishes(&event.Table{Schema: schema, Name: table, Caseless: t.Caseless})
	sameColumns := !mayWork && x.hasColumns(t)
	resembles := similar || sameColumns
	if !resembles || x.isProtected(t) {
		return Unrelated
	}
	if similar {
		return SimilarName
	}
	return SameColumns
}

// IsExclusion reports whether x is an exclusion, and not a rule.
func (x *Protection) IsExclusion() bool { return x.hasRule == nil }

// hasColumns reports whether t has all the columns that x names.
func (x *Protection) hasColumns(t *event.Table) bool {
	return len(x.columns) > 0 && !slices.ContainsFunc(x.columns, func(name string) bool { return !hasColumn(t, name) })
}

// accepts reports whether the list of an exclusion names t, which is thus meant to be published.
func (x *Protection) accepts(t *event.Table) bool {
	return slices.ContainsFunc(x.named, func(pattern string) bool {
		schema, table := tablefilter.Spelled(pattern)
		return strings.EqualFold(schema, t.Schema) && strings.EqualFold(table, t.Name)
	})
}

// isProtected reports whether t has rules of its own for all the columns that x names.
func (x *Protection) isProtected(t *event.Table) bool {
	return len(x.columns) > 0 && !slices.ContainsFunc(x.columns, func(name string) bool { return !x.hasRule(t, name) })
}

func hasColumn(t *event.Table, name string) bool {
	if !strings.ContainsAny(name, "*?") { // compiling a pattern for each table would be slow
		return FindColumn(t, name) >= 0
	}
	pattern, err := columnPattern(name)
	return err == nil && slices.ContainsFunc(t.Columns, func(c event.Column) bool { return pattern.MatchString(c.Name) })
}

// Explain returns the error for a table that the protection suspects.
func (x *Protection) Explain(t *event.Table, why Suspicion) error {
	name := tablefilter.Literal(t.TableName())
	if x.Misplaced {
		return errcode.SinkRuleUnmatched.Errorf("%s: the excluded table %s is in a database that is not captured, but the published table %s has its name", x.locateKey(x.key), x.Pattern, name).
			WithFixf("write %q; or, if that table should be published, append %q to this list", "!"+name, name)
	}
	if x.IsExclusion() {
		return errcode.SinkRuleUnmatched.Errorf("%s: the excluded table %s does not exist, but the published table %s has a similar name", x.locateKey(x.key), x.Pattern, name).
			WithFixf("write %q; or, if that table should be published, append %q to this list", "!"+name, name)
	}
	reason := "a similar name"
	if why == SameColumns {
		reason = "no such rule for its columns " + strings.Join(slices.Compact(slices.Sorted(slices.Values(x.columns))), ", ")
	}
	return errcode.SinkRuleUnmatched.Errorf("%s: %s matches no table, but the published table %s has %s", x.locate("table"), x.Pattern, name, reason).
		WithFixf("write table: %q; or, if the rule is for a table that will be created later, add if_exists: true", name)
}
