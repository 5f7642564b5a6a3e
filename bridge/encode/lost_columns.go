package encode

import (
	"context"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// A filter with if_exists ignores a table that never had its column, and stops at one that
// has lost it. The sink remembers columns by table name, so a table that replaces another
// must have them too. Lineage cannot decide that: a replay knows more of it (I5).

// Sighting is the first event at which a table was known to have a column. It is stored.
type Sighting struct {
	Epoch   int64 `json:"epoch"`
	Ordinal int64 `json:"ordinal"`
	Time    int64 `json:"time"`
}

// Precedes is false for a replayed or rewound event from before the column was added.
// Ordinals are comparable only within an epoch.
func (s Sighting) Precedes(other Sighting) bool {
	if s.Epoch == other.Epoch {
		return s.Ordinal <= other.Ordinal
	}
	return s.Time <= other.Time
}

// optionalColumns includes those of newer settings, whose filters apply during a replay.
func (c *compiled) optionalColumns(t *event.Table) []transform.OptionalColumn {
	all := c.rules.OptionalColumns(t)
	for i := range all {
		all[i].Lost = ruleError(t, all[i].Lost)
	}
	for _, column := range c.successor.OptionalColumns(t) {
		if c.successorPublishes(t) {
			column.Lost = replayConflict(ruleError(t, column.Lost))
			all = append(all, column)
		}
	}
	return all
}

// ofRows returns the plan of a rows event. It records the optional columns that the table has,
// and reports one that it has lost.
func (p *planner) ofRows(ctx context.Context, e *event.Event) (*plan, error) {
	pl, err := p.cached(ctx, e.Table, (*planner).buildUnlessHeldBack)
	if err != nil {
		return nil, err
	}
	for _, c := range pl.optional {
		had := p.topics.HadColumn(e, columnKey(e.Table.TableName(), c.Name), c.Lost == nil)
		if had && c.Lost != nil {
			return nil, c.Lost
		}
	}
	return pl, nil
}

// followColumns records the columns that tables had before a statement, since no row may
// have shown them. A renamed table takes its record along.
func (p *planner) followColumns(e *event.Event) {
	s := e.Stmt
	if s == nil {
		return
	}
	optional := func(name tablename.Name) []transform.OptionalColumn {
		return p.c.optionalColumns(event.TableOf(name.WithCaseless(s.Caseless)))
	}
	for _, d := range s.Defined {
		for _, c := range optional(d.Name) {
			had := d.Before != nil && slices.ContainsFunc(d.Before.Columns, func(k event.DefinedColumn) bool { return strings.EqualFold(k.Name, c.Name) })
			p.topics.HadColumn(e, columnKey(d.Name, c.Name), had)
		}
	}
	for _, to := range s.Changes {
		for _, c := range optional(to.Target()) {
			had := p.topics.HadColumn(e, columnKey(to.Old, c.Name), false)
			p.topics.HadColumn(e, columnKey(to.Target(), c.Name), had)
		}
	}
}

func columnKey(name tablename.Name, column string) string {
	return name.Schema + "." + name.Table + "." + column
}
