package transform

import (
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Capture holds a destination's column rules, which only include or exclude.
// It implements connector.ColumnSelector.
type Capture struct {
	applied *Program // decides which columns are removed
	checked *Program // must fit the tables
}

// NewCapture compiles a destination's column rules. line may be nil.
func NewCapture(rules []ColumnRule, line func(key string) int) (*Capture, error) {
	columns, err := compileAll("columns", rules, line, func(r ColumnRule, e entry) (*columnRule, error) {
		e.code = errcode.SourceColumnRule
		return newColumnRule(r, e)
	})
	p := &Program{columns: columns}
	return &Capture{p, p}, err
}

// Replaying returns the rules for the reader of a replay. It removes the same
// columns as before, because the saved output settings may need the others. The
// sink then removes those of c. Only c can stop the reader, since the user can
// no longer correct the previous rules.
func (c *Capture) Replaying(previous *Capture) *Capture {
	return &Capture{applied: previous.applied, checked: c.checked}
}

// Covers reports whether a rule matches the table.
func (c *Capture) Covers(t *event.Table) bool {
	return c.applied.covers(t) || c.checked.covers(t)
}

func (p *Program) covers(t *event.Table) bool {
	own, inherited := p.rulesOf(t)
	return slices.ContainsFunc(append(own, inherited...), func(r *columnRule) bool { return len(r.selectors) > 0 })
}

// Inherited is [Program.Inherited] for the destination's rules.
func (c *Capture) Inherited(t *event.Table) []string { return c.checked.Inherited(t) }

// Removed reports which columns of t are removed. The table has up to
// unreadable columns whose names the account cannot see.
func (c *Capture) Removed(t *event.Table, unreadable int) ([]bool, error) {
	current, err := c.checked.removed(t, unreadable)
	if err != nil || c.applied == c.checked {
		return current, err
	}
	if previous, err := c.applied.removed(t, unreadable); err == nil {
		return previous, nil
	}
	return current, nil // the previous run stopped before this table
}

func (p *Program) removed(t *event.Table, unreadable int) ([]bool, error) {
	selectors, absent := p.selectors(t), map[string]bool{}
	for _, s := range missing(selectors, t) {
		if absent[s.name] = true; s.action != excluded || len(absent) > unreadable {
			return nil, s.unknownColumn(t)
		}
	}
	removed := make([]bool, len(t.Columns))
	for i := range t.Columns {
		name := t.Columns[i].Name
		how := treatmentOf(name, selectors)
		if how.action >= omitted && !how.guessed && (slices.Contains(t.Key, i) || slices.Contains(t.UniqueKey, i)) {
			return nil, how.errorf("column %q is part of the table's key", name).WithFix("keep it here, and hash it in each sink's columns")
		}
		removed[i] = name == "" || how.action >= omitted
	}
	if len(selectors) > 0 && !slices.Contains(removed, false) && !slices.ContainsFunc(selectors, selector.isGuessed) {
		return nil, selectors[0].errorf("no column is left").WithFix("exclude the table in the pipeline's tables")
	}
	return removed, nil
}

// Succeed notes that p shapes rows that were captured under the previous rules, whose rename
// and compute replace its own. Call it before any other method.
func (p *Program) Succeed(previous *Program) {
	p.capture = p.capture.Replaying(previous.capture)
	p.replayed = previous
}

// exclusions returns selectors for the columns that t should no longer have.
// There are some only in a replay.
func (c *Capture) exclusions(t *event.Table) (all []selector) {
	selectors := c.checked.selectors(t)
	for i := range t.Columns {
		name := t.Columns[i].Name
		if how := treatmentOf(name, selectors); how.action >= omitted {
			all = append(all, selector{treatment: how, name: name, pattern: exactly(name)})
		}
	}
	return all
}

// excludes reports whether the destination excludes a column by name. An include
// list does not count, because it would excuse any misspelled name.
func (c *Capture) excludes(t *event.Table, name string) bool {
	selectors := c.applied.selectors(t)
	return treatmentOf(name, selectors).action == excluded || slices.ContainsFunc(t.Aliases(name), func(a event.Alias) bool {
		return treatmentOf(a.Column, c.applied.selectors(tableOf(a, t))).action == excluded
	})
}
