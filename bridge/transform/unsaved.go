package transform

import (
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// A snapshot chunk is saved without the values that no recipient needs. If the rules change
// before it is published, its messages stay without those columns.

// Kept returns the columns of t that no rule removes.
func (p *Program) Kept(t *event.Table) (kept []int) {
	selectors := p.selectors(t)
	for i := range t.Columns {
		if treatmentOf(t.Columns[i].Name, selectors).action < omitted {
			kept = append(kept, i)
		}
	}
	return kept
}

// Deciding returns the columns that filters, expressions, the partitioning and an outbox's key read,
// whether they are removed or not.
func (p *Program) Deciding(t *event.Table) (columns []int, err error) {
	if p.IsOutbox(t) {
		if columns, err = p.OutboxKey(t); err != nil {
			return nil, err
		}
	}
	shape, err := p.reshape(t, nil, p.selectors(t))
	if err != nil {
		return nil, err
	}
	for _, c := range shape.computed {
		columns = append(columns, c.inputs...)
	}
	partitioner, err := p.Partitioner(t, nil)
	if err != nil {
		return nil, err
	}
	if partitioner != nil {
		columns = append(columns, partitioner.Columns()...)
	}
	var earlier EarlierFilters // accepts the conditions of every semantics
	for _, r := range p.filters {
		earlier = append(earlier, r.FilterRule)
	}
	f, err := p.Filter(t, earlier)
	if f == nil {
		return columns, err
	}
	for _, c := range slices.Concat(f.conditions, slices.Concat(f.skip[:]...)) {
		if c == nil {
			continue
		}
		for _, v := range c.variables {
			if v.constant == nil {
				columns = append(columns, v.column)
			}
		}
	}
	return columns, nil
}

// unsavedRule stands for the rules under which a chunk was saved.
var unsavedRule = &columnRule{key: "columns", code: errcode.SinkRuleInvalid}

// unsavedSelectors remove the columns whose values a chunk lacks. key indexes the message key.
func unsavedSelectors(t *event.Table, key []int) (all []selector, err error) {
	for i := range t.Columns {
		c := &t.Columns[i]
		if c.Virtual != event.VirtualUnsaved {
			continue
		}
		if slices.Contains(key, i) {
			return nil, unsavedColumn("key_columns", c)
		}
		all = append(all, selector{action: excluded, rule: unsavedRule, name: c.Name, pattern: exactly(c.Name)})
	}
	return all, nil
}

func unsavedColumn(location string, c *event.Column) error {
	return errcode.SinkRowImageIncomplete.Errorf("%s: snapshot rows were saved without column %q, which the rules did not need then", location, c.Name).
		WithFix("restore those rules until the snapshot has ended or is canceled")
}
