package encode

import (
	"slices"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/event"
)

// ColumnsUsed returns the columns of t that the sink publishes, and those that decide about
// a row's messages: whether there are any, their key and their partition.
func (e *Encoder) ColumnsUsed(t *event.Table) []int {
	if !e.c.takes(t.Ref()) {
		return nil
	}
	kept := e.c.rules.Kept(t)
	if len(kept) == len(t.Columns) {
		return kept
	}
	return append(kept, e.c.decidingColumns(t)...)
}

// ColumnsReplayed returns the columns of t that a replay under these saved settings needs,
// in addition to those of its successor, which decides the content of messages.
func (s *Settings) ColumnsReplayed(t *event.Table) []int {
	o := Options{Settings: *s}
	var c compiled
	var err error
	if c.rules, err = transform.Compile(s.Rules); err != nil {
		return nil // there is no replay
	}
	o.compileKeys(&c, func(string, ...any) {})
	return c.decidingColumns(t)
}

// decidingColumns returns all columns if a rule does not fit t, because its correction may need any.
func (c *compiled) decidingColumns(t *event.Table) []int {
	columns, err := c.rules.Deciding(t)
	for _, k := range c.keys {
		if k.filter.MatchRef(t.Ref()) {
			for _, name := range k.columns {
				columns = append(columns, transform.FollowColumn(t, name))
			}
			break
		}
	}
	if err != nil || slices.Contains(columns, -1) {
		return allColumns(t)
	}
	return columns
}

func allColumns(t *event.Table) []int {
	all := make([]int, len(t.Columns))
	for i := range all {
		all[i] = i
	}
	return all
}
