package transform

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// A generated column can repeat a hidden value, as LOWER(email) does. So it is removed if one
// of its inputs is hidden in any way (I16), unless a rule says what to do with it.
// A column with such an expression in its DEFAULT is treated alike.

// inputLineage is an event.Lineage that knows the generated columns, as that of the schema history does.
type inputLineage interface {
	Inputs(column string, ever bool) []string
	GeneratedInputs(column string, ever bool) []string // without the derived ones
}

// IsGenerated reports whether a table's lineage knows that the server computes a column whenever its inputs change.
func IsGenerated(t *event.Table, column string) bool {
	lineage, ok := t.Lineage.(inputLineage)
	return ok && len(lineage.GeneratedInputs(column, false)) > 0
}

// generatedColumn is a column that is removed because a rule hides one of its inputs.
type generatedColumn struct {
	name, input string
	cause       treatment // of the input
}

// selectors returns the selectors of all rules that apply to t.
func (p *Program) selectors(t *event.Table) []selector {
	all := p.namedSelectors(t)
	for _, g := range p.generatedColumns(t) {
		// Like a guess, this never stops a sink: a table whose key it removes is published without one.
		how := treatment{action: excluded, rule: g.cause.rule, guessed: true}
		all = append(all, selector{treatment: how, name: g.name, pattern: exactly(g.name)})
	}
	return all
}

// generatedColumns has an entry for each hidden input, because only some of their rules may have clear_key.
func (p *Program) generatedColumns(t *event.Table) (found []generatedColumn) {
	lineage, ok := t.Lineage.(inputLineage)
	if !ok || !p.covers(t) || slices.ContainsFunc(p.columns, isEarlier) {
		return nil
	}
	inputsOf := func(column string, ever bool) []string { return spelledAsIn(t, lineage.Inputs(column, ever)) }
	if slices.ContainsFunc(p.columns, omitsDerived) {
		inputsOf = lineage.GeneratedInputs
	}
	for i := range t.Columns {
		name := t.Columns[i].Name
		inputs := slices.Clone(inputsOf(name, false))
		if len(inputs) == 0 || p.namedTreatment(t, name).action >= hashed || p.keeps(t, name) {
			continue
		}
		for next := 0; next < len(inputs); next++ {
			input := inputs[next]
			if how := p.namedTreatment(t, input); how.action != included {
				found = append(found, generatedColumn{name, input, how})
			} else if !p.keeps(t, input) {
				// A column that has become a plain one keeps its values when this input is redefined.
				inputs = lists.AppendNew(inputs, inputsOf(input, true)...)
			}
		}
	}
	return found
}

// spelledAsIn gives names in lower case the spelling of t's columns. A rule ignores case,
// but one for İsim does not match its lower case, isim.
func spelledAsIn(t *event.Table, names []string) (spelled []string) {
	for _, name := range names {
		if i := slices.IndexFunc(t.Columns, func(c event.Column) bool { return strings.ToLower(c.Name) == name }); i >= 0 {
			name = t.Columns[i].Name
		}
		spelled = append(spelled, name)
	}
	return spelled
}

// namedTreatment returns what the rules say about a column, which t need not have.
func (p *Program) namedTreatment(t *event.Table, column string) treatment {
	probe := event.Table{Schema: t.Schema, Name: t.Name, Caseless: t.Caseless, Lineage: t.Lineage, Columns: []event.Column{{Name: column}}}
	return treatmentOf(column, p.namedSelectors(&probe))
}

// keeps reports whether a rule lets a generated column pass, under any of its names.
func (p *Program) keeps(t *event.Table, column string) bool {
	names := []event.Alias{{Schema: t.Schema, Table: t.Name, Column: column}}
	if !p.releasedByName(t) {
		names = append(names, t.Aliases(column)...)
	}
	for _, r := range p.columns {
		for _, a := range names {
			named := func(pattern *regexp.Regexp) bool { return pattern.MatchString(a.Column) }
			if slices.ContainsFunc(r.kept, named) && r.protects(tableOf(a, t)) {
				return true
			}
		}
	}
	return false
}

// compileKept follows the selectors. An include or truncate with wildcards was not written with a generated column in mind.
func (r *columnRule) compileKept() error {
	for _, name := range r.Keep {
		pattern, err := columnPattern(name)
		if err != nil {
			return r.errorf("keep", "%q is not a column name", name)
		}
		r.kept = append(r.kept, pattern)
	}
	for _, s := range r.selectors {
		if s.action <= truncated && !strings.ContainsAny(s.name, "*?") {
			r.kept = append(r.kept, s.pattern)
		}
	}
	return nil
}

// Generated describes the generated columns of t that are removed although no rule names them.
func (p *Program) Generated(t *event.Table) (notes []string) {
	for _, g := range slices.CompactFunc(p.generatedColumns(t), func(a, b generatedColumn) bool { return a.name == b.name }) {
		notes = append(notes, fmt.Sprintf("%s hides column %s, so column %s, which is computed from it, is removed; keep: [%[3]s] publishes it",
			g.cause.rule.locate(actionFields[g.cause.action]), g.input, g.name))
	}
	return notes
}

// Generated is [Program.Generated] for the destination's rules.
func (c *Capture) Generated(t *event.Table) []string { return c.checked.Generated(t) }
