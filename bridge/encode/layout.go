package encode

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/value/keyform"
	"github.com/binlogmq/binlogmq/internal/value/timeformat"
)

// Layout describes how the sink's settings shape the rows of a table.
type Layout struct {
	KeyField string       // as in Placement
	KeyValue string       // the value of KeyField
	Key      []int        // the source columns in the message key; empty if the key does not identify a row
	Value    *event.Table // the columns in message values
	Computed []int        // the columns of Value that expressions give

	ValueNames, KeyNames transform.Names // of source columns

	Filtered       bool       // a condition selects rows
	Skipped        []event.Op // operations that filters drop
	SkipsSnapshots bool
	KeyHidden      bool // an inherited rule makes it a table without a key
}

// Published returns the column of Value that has the values of a source column, or nil.
func (l *Layout) Published(source string) *event.Column {
	if i := transform.FindColumn(l.Value, l.ValueNames.Of(source)); i >= 0 {
		return &l.Value.Columns[i]
	}
	return nil
}

// Layout applies the rules to a table.
func (v *Previewer) Layout(ctx context.Context, t *event.Table) (Layout, error) {
	p, err := v.encoding().planner.of(ctx, t)
	if err != nil {
		return Layout{}, err
	}
	return p.layout(), nil
}

func (pl *plan) layout() Layout {
	l := Layout{KeyField: pl.routing.KeyField, KeyValue: pl.routing.KeyValue(), Key: pl.key,
		Filtered: pl.filter.HasConditions(), SkipsSnapshots: pl.filter.SkipsSnapshots(), KeyHidden: pl.keyHidden}
	value, _ := pl.valueTable()
	l.Value = timeformat.MarkKeys(value)
	if v := pl.columns.Value; v != nil {
		l.ValueNames = v.Names
		l.Computed = v.Computed()
	}
	if k := pl.columns.Key; k != nil {
		l.KeyNames = k.Names
	}
	for op := event.Insert; op <= event.Delete; op++ {
		if pl.filter.Skips(op) {
			l.Skipped = append(l.Skipped, op)
		}
	}
	return l
}

// MessageLayout adds to a Layout what a consumer must know.
type MessageLayout struct {
	Layout
	Topic            string
	Outbox           bool
	KeyColumns       []*event.Column // the fields of message keys, including KeyField
	PartitionColumns []int           // source columns that choose the partition
	KeyChanged       bool            // the sink has also published keys of another form to the topic
}

// KeysMove reports whether an update can move a message key to another partition.
func (l MessageLayout) KeysMove() bool {
	return len(l.Key) > 0 && !lists.ContainsAll(l.Key, l.PartitionColumns)
}

// MessageLayout applies the rules to a table.
func (v *Previewer) MessageLayout(ctx context.Context, t *event.Table) (MessageLayout, error) {
	encoding := v.encoding()
	p, err := encoding.planner.of(ctx, t)
	if err != nil {
		return MessageLayout{}, err
	}
	l := MessageLayout{Layout: p.layout(), Topic: p.routing.Topic, Outbox: p.outbox != nil}
	keyTable, key := p.keyTable()
	for _, i := range key {
		l.KeyColumns = append(l.KeyColumns, &keyTable.Columns[i])
	}
	if p.partitioner != nil {
		l.PartitionColumns = p.partitioner.Columns()
	}
	name, _ := encoding.planner.formNames(p)
	current, _ := encoding.planner.currentForms(p)
	l.KeyChanged = slices.ContainsFunc(v.KeyForms.Get(name), func(f keyform.Form) bool { return encoding.planner.keyBytesChange(p, f, current) })
	return l, nil
}
