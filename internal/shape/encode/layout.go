package encode

import (
	"context"

	"github.com/binlogmq/binlogmq/event"
)

// Layout describes how the sink's settings shape the rows of a table.
type Layout struct {
	KeyField string       // as in Placement
	KeyValue string       // the value of KeyField
	Key      []int        // the source columns in the message key; empty if the key does not identify a row
	Value    *event.Table // the columns in message values

	Filtered       bool       // a condition selects rows
	Skipped        []event.Op // operations that filters drop
	SkipsSnapshots bool
}

// Layout applies the rules to a table.
func (v *Previewer) Layout(ctx context.Context, t *event.Table) (Layout, error) {
	p, err := v.session().planner.of(ctx, t)
	if err != nil {
		return Layout{}, err
	}
	l := Layout{KeyField: p.routing.KeyField, KeyValue: p.routing.KeyValue(), Key: p.key,
		Filtered: p.filter.HasConditions(), SkipsSnapshots: p.filter.SkipsSnapshots()}
	l.Value, _ = p.valueTable()
	for op := event.Insert; op <= event.Delete; op++ {
		if p.filter.Skips(op) {
			l.Skipped = append(l.Skipped, op)
		}
	}
	return l, nil
}
