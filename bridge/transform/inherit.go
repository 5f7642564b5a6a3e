package transform

import (
	"fmt"
	"iter"
	"regexp"
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// A column rule follows the data (I16: a protected value is never published under another name).
// This file guarantees that a rule also covers each column that has the rule's names earlier or
// later, or that was copied from such a column. Only an entry with inherit: false ends that.
//
// The schema history gives each column its aliases, which are those other names. Suppose that the
// rule for users has include: [id, email] and mask: [email], and that its third column is phone:
//
//	CREATE TABLE clients LIKE users
//	ALTER TABLE clients RENAME COLUMN email TO mail, ADD note TEXT
//
//	Column of clients  Alias                 Result
//	mail               users.email           masked
//	phone              users.phone           omitted, because the include list hid it in users
//	note               users.note, as added  published, because users never had its values
//
// Each match with an alias becomes a selector for the column's present name. It joins the table's own
// selectors and replaces none. A column gets the strictest treatment among its selectors, so a rule of
// another table can hide a value, but never reveal one.

// releasedByName reports whether an entry with inherit: false names the table.
func (p *Program) releasedByName(t *event.Table) bool {
	return slices.ContainsFunc(p.columns, func(r *columnRule) bool { return r.NoInherit && r.names(r.Table, t) })
}

// inheritsNothing is like releasedByName, but also accepts wildcards. These can match the table of a rule too,
// so that rule still follows its renamed columns.
func (p *Program) inheritsNothing(t *event.Table) bool {
	return slices.ContainsFunc(p.columns, func(r *columnRule) bool { return r.NoInherit && r.releases(t) })
}

// rulesOf returns the column rules that apply to a table by its present name, and
// those that it inherits from its other names.
func (p *Program) rulesOf(t *event.Table) (own, inherited []*columnRule) {
	if len(p.columns) == 0 {
		return nil, nil
	}
	if p.releasedByName(t) {
		return slices.DeleteFunc(slices.Clone(p.columns), func(r *columnRule) bool { return !r.matches(t) }), nil
	}
	var aliases []event.Alias
	if !p.inheritsNothing(t) {
		aliases = t.Aliases("")
	}
	for _, r := range p.columns {
		if r.protects(t) {
			own = append(own, r)
		} else if slices.ContainsFunc(aliases, func(a event.Alias) bool { return r.protects(tableOf(a, t)) }) {
			inherited = append(inherited, r)
		}
	}
	return own, inherited
}

// tableOf returns the table that an alias of t names.
func tableOf(a event.Alias, t *event.Table) *event.Table {
	return event.TableOf(a.TableName().WithCaseless(t.Caseless))
}

// namedSelectors returns the selectors of the columns that rules name, under any of their names.
func (p *Program) namedSelectors(t *event.Table) (all []selector) {
	own, inherited := p.rulesOf(t)
	for _, r := range own {
		all = append(all, r.selectors...)
	}
	if len(own)+len(inherited) == 0 || p.releasedByName(t) {
		return all
	}
	for i := range t.Columns {
		if name := t.Columns[i].Name; name != "" {
			all = inheritColumn(all, t, name, own, inherited)
		}
	}
	return all
}

// inheritColumn adds the selectors that reach a column through its aliases. own and inherited are from rulesOf.
func inheritColumn(all []selector, t *event.Table, column string, own, inherited []*columnRule) []selector {
	add := func(how treatment, a event.Alias, name string) {
		how.orRemove = a.Dropped || a.Guessed // the column may hold other data, which is no reason to stop
		how.guessed = a.Guessed
		all = append(all, selector{treatment: how, name: name, pattern: exactly(column), via: &a})
	}
	// An inherited include list must not hide the columns that the copy has added, so it is not
	// applied as a list. It omits this column unless some entry for the same original names it.
	var omissions []selector
	listedIn := map[tablename.Name]bool{} // the include list of one original does not widen another's
	aliases := t.Aliases(column)
	for _, r := range slices.Concat(own, inherited) {
		isOwn := slices.Contains(own, r)
		for _, a := range aliases {
			if !r.protects(tableOf(a, t)) {
				continue
			}
			for _, s := range r.selectors {
				named := s.pattern.MatchString(a.Column)
				appliesAlready := isOwn && s.pattern.MatchString(column) // see namedSelectors
				switch {
				case s.action == included && !isOwn: // an inherited include list
					if named {
						listedIn[a.TableName()] = true
					} else if !a.Added { // it hides only what it hid in the original
						omissions = append(omissions, selector{action: omitted, rule: r, via: &a})
					}
				case named && !appliesAlready:
					add(s.treatment, a, s.name)
				}
			}
		}
	}
	for _, s := range slices.Backward(omissions) {
		if !listedIn[s.via.TableName()] {
			add(s.treatment, *s.via, column)
			break
		}
	}
	return all
}

func exactly(name string) *regexp.Regexp {
	return regexp.MustCompile("^" + regexp.QuoteMeta(name) + "$")
}

// missing returns the selectors whose column t has under no name.
func missing(selectors []selector, t *event.Table) []selector {
	return slices.DeleteFunc(slices.Clone(selectors), func(s selector) bool {
		renamed := func(o selector) bool { return o.via != nil && o.rule == s.rule && o.name == s.name }
		return s.via != nil || !s.missingFrom(t) || slices.ContainsFunc(selectors, renamed)
	})
}

const guessNote = ", because the columns suggest a copy; if it is none, add an entry that names the new table with inherit: false"

// inheritedSelectors yields the selectors that reach a column through an alias, with that
// column. It omits those that a rule for the column's own name makes needless.
func (p *Program) inheritedSelectors(t *event.Table) iter.Seq2[selector, string] {
	return func(yield func(selector, string) bool) {
		selectors := p.selectors(t)
		own := slices.DeleteFunc(slices.Clone(selectors), func(s selector) bool { return s.via != nil })
		for _, s := range selectors {
			i := slices.IndexFunc(t.Columns, func(c event.Column) bool { return s.via != nil && s.pattern.MatchString(c.Name) })
			adds := i >= 0 && s.action > treatmentOf(t.Columns[i].Name, own).action
			if adds && !yield(s, t.Columns[i].Name) {
				return
			}
		}
	}
}

// Inherited describes the protection that t has only through its lineage.
func (p *Program) Inherited(t *event.Table) (notes []string) {
	for s, column := range p.inheritedSelectors(t) {
		note := fmt.Sprintf("%s covers column %s through %s.%s", s.rule.locate(actionFields[s.action]), column, s.via.TableName(), s.via.Column)
		if s.guessed {
			note += guessNote
		}
		notes = lists.AppendNew(notes, note)
	}
	return notes
}
