package cascade

import (
	"slices"
	"strings"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// parentReader extracts the referenced values from the rows events of one table.
type parentReader struct {
	graph     *atomic.Pointer[foreignkey.Graph]
	table     tablename.Name
	positions map[string]int // see catalog.Catalog.ColumnPositions
	onAssume  func()         // called when it relies on positions
	scanner   event.Scanner
}

// read returns nil if the event does not show all the values.
func (p *parentReader) read(e *event.Event) *foreignkey.Trigger {
	trigger := &foreignkey.Trigger{Graph: p.graph.Load()}
	for _, key := range trigger.Graph.ByParent[p.table] {
		if e.Op == event.Delete && key.OnDelete == "" || e.Op == event.Update && key.OnUpdate == "" {
			continue
		}
		change, ok := p.readKey(e, key)
		if !ok {
			return nil
		}
		if len(change.Old) > 0 {
			trigger.Changes = append(trigger.Changes, change)
		}
	}
	return trigger
}

func (p *parentReader) readKey(e *event.Event, key *foreignkey.Key) (c foreignkey.Change, ok bool) {
	c = foreignkey.Change{Key: key, Deleted: e.Op == event.Delete}
	var columns []int
	for _, name := range key.ParentColumns {
		i := p.find(e.Table, name)
		if i < 0 {
			return c, false
		}
		columns = append(columns, i)
		c.Types = append(c.Types, foreignkey.Type{Code: e.Table.Columns[i].Type, Meta: e.Table.Columns[i].Meta})
	}
	before, after := make([]event.Value, len(columns)), make([]event.Value, len(columns))
	for p.scanner.Reset(e); p.scanner.Next(); {
		row, changed := p.scanner.Row(), c.Deleted
		for n, i := range columns {
			before[n], after[n] = row.Before[i], row.Before[i]
			if !c.Deleted && !row.After[i].IsAbsent() && !row.After[i].Equal(row.Before[i]) {
				after[n], changed = row.After[i], true
			}
		}
		if !changed {
			continue
		}
		if slices.ContainsFunc(before, func(v event.Value) bool { return v.IsAbsent() }) {
			return c, false
		}
		c.Old = appendValues(c.Old, before)
		if !c.Deleted && key.OnUpdate == foreignkey.Cascade {
			c.New = appendValues(c.New, after)
		}
	}
	return c, p.scanner.Err() == nil
}

// find returns the index of a column, or -1. The rows of an uncaptured table have no column
// names, so the server's current ones apply unless the table has visibly changed.
func (p *parentReader) find(t *event.Table, name string) int {
	if len(t.Columns) == len(p.positions) && !slices.ContainsFunc(t.Columns, func(c event.Column) bool { return c.Name != "" }) {
		if i := p.positions[name] - 1; i < len(t.Columns) {
			p.onAssume()
			return i
		}
	}
	return slices.IndexFunc(t.Columns, func(c event.Column) bool { return strings.EqualFold(c.Name, name) })
}

// appendValues skips a key with a NULL, to which no row refers.
func appendValues(dst []string, key []event.Value) []string {
	if slices.ContainsFunc(key, func(v event.Value) bool { return v.IsNull() }) {
		return dst
	}
	for i := range key {
		dst = append(dst, string(key[i].Raw()))
	}
	return dst
}
