package transform

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
)

// The keys rename and compute decide what consumers see, after the other column rules have hidden
// what they must. Unlike those, they protect nothing. So a guess does not apply them, and a
// replay after a crash keeps the saved ones to its end (I5: a replay repeats its messages).

// Names has the published names of source columns, by their names in lower case. "" means that the
// column's values are not published. A column without an entry keeps its name.
type Names map[string]string

// Of returns the published name of a source column, or "".
func (n Names) Of(column string) string {
	if name, found := n[strings.ToLower(column)]; found {
		return name
	}
	return column
}

// Reshapes reports whether the rule renames or computes columns.
func (r *ColumnRule) Reshapes() bool { return len(r.Rename)+len(r.Compute) > 0 }

// Hides reports whether the rule removes or obscures columns.
func (r *ColumnRule) Hides() bool {
	return len(r.Include)+len(r.Exclude)+len(r.Mask)+len(r.Hash)+len(r.Truncate) > 0
}

// reshaping is the effect of rename and compute on one table.
type reshaping struct {
	valueNames, keyNames Names // only the renames
	computed             []*computed
	removed              []selector  // the columns that a removed result would have replaced
	rule                 *columnRule // the last one, for errors
}

// reshape binds rename and compute. key indexes the message key, and selectors hide columns.
func (p *Program) reshape(t *event.Table, key []int, selectors []selector) (s reshaping, err error) {
	own, inherited := cmp.Or(p.replayed, p).rulesOf(t)
	for _, r := range slices.Concat(own, inherited) {
		isCopied := func(a event.Alias) bool { return !a.Guessed && r.protects(tableOf(a, t)) }
		applies := r.Reshapes() && (slices.Contains(own, r) || slices.ContainsFunc(t.Aliases(""), isCopied))
		if !applies || p.IsOutbox(t) { // an outbox rule names the fields of its events
			continue
		}
		s.rule = r
		// A copy may differ from its original, which is no reason to stop.
		optional := r.IfExists || !r.matches(t) || r.missesByCase(t)
		if err := p.bindRenames(&s, r, t, key, optional); err != nil {
			return s, err
		}
		for _, x := range r.expressions {
			err := p.bindExpression(&s, x, t, key, selectors)
			if _, missing := errors.AsType[*MissingColumnError](err); err != nil && !(missing && optional) {
				return s, err
			}
		}
	}
	return s, nil
}

// add keeps a result. Of two that replace one column under different names of it, the one with its present name wins.
func (s *reshaping) add(c *computed, t *event.Table) {
	isTwin := func(o *computed) bool {
		return c.replaces >= 0 && o.replaces == c.replaces && !strings.EqualFold(o.name, c.name)
	}
	if twin := slices.IndexFunc(s.computed, isTwin); twin < 0 {
		s.computed = append(s.computed, c)
	} else if FindColumn(t, c.name) >= 0 {
		s.computed[twin] = c
	}
}

// remove keeps a column's own values from taking the place of its result. column may be -1.
func (s *reshaping) remove(t *event.Table, column int) {
	if column >= 0 {
		s.removed = append(s.removed, selector{action: excluded, rule: s.rule, pattern: exactly(t.Columns[column].Name)})
	}
}

func (p *Program) bindRenames(s *reshaping, r *columnRule, t *event.Table, key []int, optional bool) error {
	if s.valueNames == nil {
		s.valueNames = Names{}
		s.keyNames = Names{}
	}
	for _, name := range slices.Sorted(maps.Keys(r.Rename)) {
		i := FollowColumn(t, name)
		if i < 0 {
			if optional || p.destinationRemoves(t, name) {
				continue
			}
			return r.missingColumn("rename", name, t, "correct the name; if some tables or older rows lack the column, set if_exists: true")
		}
		// A replay can know more renames than the first attempt did, and must give the same keys.
		changesKey := !r.Compatible && slices.Contains(key, i)
		if r.IfExists && changesKey && FindColumn(t, name) < 0 {
			continue // with if_exists, a key column is not followed to its other names
		}
		source, published := strings.ToLower(t.Columns[i].Name), r.Rename[name]
		if other := s.valueNames[source]; other != "" && other != published {
			return r.errorf("rename", "column %q is renamed to both %q and %q", t.Columns[i].Name, other, published).WithFix("remove one of them")
		}
		s.valueNames[source] = published
		if !r.Compatible {
			s.keyNames[source] = published
		}
	}
	return nil
}

// destinationRemoves reports whether the destination's rules explain why t lacks a column.
func (p *Program) destinationRemoves(t *event.Table, column string) bool {
	return p.capture.excludes(t, column) || p.GuessRemoves(t, column)
}

// applyToValue completes the projection of the values of t.
func (s *reshaping) applyToValue(p *Projection, t *event.Table) error {
	if s.rule == nil {
		return nil
	}
	s.valueNames.apply(p.Table)
	for _, c := range s.computed {
		c.index = slices.Index(p.from, c.replaces)
		if c.replaces < 0 || c.index < 0 {
			c.index = len(p.from)
			p.from = append(p.from, computedSource)
			p.Table.Columns = append(p.Table.Columns, c.column)
		}
		p.from[c.index] = computedSource
		p.Table.Columns[c.index] = c.column
		if c.replaces >= 0 {
			p.Table.Columns[c.index].Name = cmp.Or(s.valueNames[strings.ToLower(t.Columns[c.replaces].Name)], c.name)
		}
	}
	p.computed = s.computed
	p.Names = Names{}
	for i := range t.Columns {
		name := ""
		if at := slices.Index(p.from, i); at >= 0 {
			name = p.Table.Columns[at].Name
		}
		p.Names[strings.ToLower(t.Columns[i].Name)] = name
	}
	return s.checkNames(p.Table)
}

// apply renames the columns of a table that is not compiled yet.
func (n Names) apply(t *event.Table) {
	for i := range t.Columns {
		t.Columns[i].Name = n.Of(t.Columns[i].Name)
	}
}

func (s *reshaping) checkNames(t *event.Table) error {
	for i := 0; s.rule != nil && i < len(t.Columns); i++ {
		if name := t.Columns[i].Name; FindColumn(t, name) != i {
			return s.rule.code.Errorf("%s: two columns would be published as %q", s.rule.locateKey(s.rule.key), name).WithFix("rename or exclude one of them")
		}
	}
	return nil
}

// RenamesKeys reports whether a rule for t may give the fields of its keys other names.
func (p *Program) RenamesKeys(t *event.Table) bool {
	own, _ := p.rulesOf(t)
	return slices.ContainsFunc(own, func(r *columnRule) bool { return len(r.Rename) > 0 && !r.Compatible })
}
