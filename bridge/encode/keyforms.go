package encode

import (
	"cmp"
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/avro"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/internal/value/keyform"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

// earlierForms is the part of a plan that keeps rows in their partitions after an
// ALTER TABLE (I4: the changes of one key stay in order). See package keyform.
type earlierForms struct {
	earlierKeys    []earlierKey
	earlierColumns []*keyform.Converter // of the partitioner's columns
}

// earlierKey is an earlier form of a table's message key.
type earlierKey struct {
	*keyform.Converter
	prefix []byte // as framing.pinnedPrefix
	origin []byte // the value of a route's key field under the table's earlier name; else nil
}

// hashedProjection returns the key projection that decides partitions, which may be
// nil. The broker recognizes a replayed message only in its earlier partition.
func (pl *plan) hashedProjection() *transform.Projection {
	if pl.replay != nil {
		return pl.replay.previous.Key
	}
	return pl.columns.Key
}

// hashedTable is like keyTable, for hashedProjection.
func (pl *plan) hashedTable() (*event.Table, []int) {
	if k := pl.hashedProjection(); k != nil {
		return k.Table, k.Key
	}
	return pl.keyed, pl.key
}

// formNames returns the names under which a table's forms are saved. They include
// the settings that choose the columns, since changing those is meant to move rows.
func (p *planner) formNames(pl *plan) (key, columns string) {
	table := fmt.Sprintf("%q %q %q %t", pl.routing.Topic, pl.table.Schema, pl.table.Name, p.o.compatible())
	key = fmt.Sprintf("%s key %q %q", table, pl.keyColumns, pl.routing.KeyField)
	if pl.partitioner != nil {
		columns = key + " " + pl.partitioner.Identity()
	}
	return key, columns
}

// currentForms returns the forms that formNames name. They may have no columns.
func (p *planner) currentForms(pl *plan) (key, columns keyform.Form) {
	t, indexes := pl.hashedTable()
	if pl.partitioner != nil {
		columns = keyform.Of(pl.keyed, pl.partitioner.OwnColumns(), false)
	}
	return keyform.Of(t, indexes, p.o.compatible()), columns
}

// bindForms completes a plan that has its format, and saves its forms if they are new.
func (p *planner) bindForms(ctx context.Context, pl *plan) error {
	if p.earlier || len(pl.table.Columns) == 0 {
		return nil
	}
	keyName, columnsName := p.formNames(pl)
	key, columns := p.currentForms(pl)
	if earlier := p.formsBefore(keyName, key); len(earlier) > 0 {
		t, _ := pl.hashedTable()
		for _, c := range keyform.Converters(earlier, key, t) {
			pl.earlierKeys = append(pl.earlierKeys, p.earlierKey(pl, c))
		}
	}
	if earlier := p.formsBefore(columnsName, columns); len(earlier) > 0 {
		pl.earlierColumns = keyform.Converters(earlier, columns, pl.keyed)
	}
	p.saveForms(columnsName, columns)
	pl.shaped = pl.shaped || len(pl.earlierKeys) > 0
	return p.trackKey(ctx, pl, keyName, key)
}

// formsBefore returns the saved forms that precede f.
func (p *planner) formsBefore(name string, f keyform.Form) (earlier []keyform.Form) {
	if len(f.Columns) == 0 {
		return nil
	}
	p.topics.KeyForms(func(s *keyform.Set) bool { earlier = s.Get(name); return false })
	if i := keyform.Index(earlier, f); i >= 0 {
		return earlier[:i]
	}
	return earlier
}

func (p *planner) saveForms(name string, forms ...keyform.Form) {
	if p.previewing {
		return
	}
	full := false
	p.topics.KeyForms(func(s *keyform.Set) (added bool) {
		for _, f := range forms {
			if len(f.Columns) > 0 && keyform.Index(s.Get(name), f) < 0 {
				full = full || !s.Add(name, f)
				added = added || !full
			}
		}
		return added
	})
	if full && p.c.formsFull.CompareAndSwap(false, true) {
		p.o.Logger.Warn("too many key definitions to save", "hint", "altering a key column of a further table may move its rows to other partitions")
	}
}

func (p *planner) earlierKey(pl *plan, c *keyform.Converter) earlierKey {
	k := earlierKey{Converter: c, prefix: pl.to.keyPrefix}
	if k.prefix != nil {
		schemas, _ := p.rows.codec.(codec.Describer).Describe(c.Table, c.Table, c.Table.Key) // on an error, no key can be encoded
		id, _, _ := avro.CutPrefix(k.prefix)
		k.prefix = avro.Prefix(p.topics.PinKeySchema(pl.to.topic+" "+schemas.Key.Name, id))
	}
	if renamed := c.Table.TableName() != pl.table.TableName(); renamed && pl.routing.KeyField != "" {
		routing, _ := p.route(c.Table) // it has succeeded before
		k.origin = []byte(routing.KeyValue())
	}
	return k
}

// appendKey appends the key that values had in this form, if it can hold them.
func (k *earlierKey) appendKey(dst []byte, c codec.Codec, e *event.Event, values []event.Value, b *ruleBuffers) (_ []byte, ok bool) {
	if values, ok = k.Convert(values, &b.forms); !ok {
		return dst, false
	}
	if last := len(values) - 1; k.origin != nil {
		values[last] = event.NewValue(values[last].Column(), k.origin)
	}
	b.formRow = event.Row{Event: e, Table: k.Table, Op: event.Insert, After: values}
	out, err := c.AppendKey(append(dst, k.prefix...), &b.formRow, k.Table.Key)
	return out, err == nil
}

// sampleRow returns the n-th of some inserts with arbitrary values.
func sampleRow(t *event.Table, n int) *event.Row {
	r := &event.Row{Event: &event.Event{Kind: event.Rows, Table: t, Txn: new(event.Txn)}, Table: t, Op: event.Insert, After: make([]event.Value, len(t.Columns))}
	for i := range t.Columns {
		c := sqlvalue.Plain(&t.Columns[i])
		if v, ok := sqlvalue.Parse(c, sqlvalue.Sample(c, n)); ok {
			r.After[i] = v
		}
	}
	return r
}

// pick appends the newest values of some columns.
func pick(dst []event.Value, r *event.Row, columns []int) []event.Value {
	for _, i := range columns {
		dst = append(dst, *transform.NewestValue(r, i))
	}
	return dst
}

// earlierKeyOf returns a source row's key in the oldest earlier form that can hold it.
func (x *Writer) earlierKeyOf(r *event.Row, p *plan) (key []byte, ok bool) {
	b := &x.buffers
	if projection := p.hashedProjection(); projection == nil {
		b.values = pick(b.values[:0], r, p.key)
	} else if projected, err := projection.KeyRow(r, &b.projection); err == nil {
		b.values = append(b.values[:0], projected.After...)
	} else {
		return nil, false
	}
	for i := range p.earlierKeys {
		// I4: safeguards must not move a row to another partition.
		if b.key, ok = p.earlierKeys[i].appendKey(b.key[:0], x.o.Codec, r.Event, b.values, b); ok {
			return b.key, true
		}
	}
	return nil, false
}

// partitionValues returns the values of the partitioner's columns, in the oldest
// form that can hold them.
func (x *Writer) partitionValues(r *event.Row, p *plan) []event.Value {
	b := &x.buffers
	b.values = pick(b.values[:0], r, p.partitioner.OwnColumns())
	for _, c := range p.earlierColumns {
		if converted, ok := c.Convert(b.values, &b.forms); ok {
			return converted
		}
	}
	return b.values
}

// followForms saves the forms that a statement is about to make unknown: those of
// a renamed table that keeps its topic, and those that an earlier release used.
func (p *planner) followForms(s *event.Statement) {
	if p.earlier || s == nil {
		return
	}
	for _, d := range s.Defined {
		if d.Before != nil {
			p.recordUpgraded(d, s.Caseless)
		}
	}
	for _, c := range s.Changes {
		if _, after := s.Definition(c.Target()); c.Action == event.ActionRename && after != nil {
			from, to := p.definedPlan(c.Old.WithCaseless(s.Caseless), after), p.definedPlan(c.Target().WithCaseless(s.Caseless), after)
			if from == nil && to == nil {
				from = p.namedPlan(c.Old.WithCaseless(s.Caseless))
				to = p.namedPlan(c.Target().WithCaseless(s.Caseless))
			}
			if from != nil && to != nil && from.routing.Topic == to.routing.Topic {
				p.inheritForms(from, to)
			}
		}
	}
}

func (p *planner) recordUpgraded(d event.Defined, caseless bool) {
	upgraded := false
	p.topics.KeyForms(func(s *keyform.Set) bool { upgraded = len(s.Unrecorded) > 0; return false })
	if !upgraded {
		return
	}
	pl := p.definedPlan(d.WithCaseless(caseless), d.Before)
	if pl == nil {
		return
	}
	keyName, columnsName := p.formNames(pl)
	p.topics.KeyForms(func(s *keyform.Set) bool {
		upgraded = s.IsUnrecorded(pl.routing.Topic) && len(s.Get(keyName))+len(s.Get(columnsName)) == 0
		return false
	})
	if key, columns := p.currentForms(pl); upgraded {
		p.saveForms(keyName, key)
		p.saveForms(columnsName, columns)
	}
}

// inheritForms does nothing for a name with forms of its own, such as one that an
// online schema change gives to the new copy of a table.
func (p *planner) inheritForms(from, to *plan) {
	inherit := func(fromName, toName string) {
		var forms []keyform.Form
		p.topics.KeyForms(func(s *keyform.Set) bool {
			if len(s.Get(toName)) == 0 {
				forms = s.Get(fromName)
			}
			return false
		})
		for i := range forms {
			f := &forms[i]
			f.Schema, f.Table = cmp.Or(f.Schema, from.table.Schema), cmp.Or(f.Table, from.table.Name)
		}
		p.saveForms(toName, forms...)
	}
	fromKey, fromColumns := p.formNames(from)
	toKey, toColumns := p.formNames(to)
	if inherit(fromKey, toKey); fromColumns != "" && toColumns != "" {
		inherit(fromColumns, toColumns)
	}
}

// definedPlan applies the rules to a statement's definition, without resolving a
// topic. It returns nil if the sink could publish no such rows.
func (p *planner) definedPlan(name tablename.Ref, d *event.Definition) *plan {
	// I5: Saved forms decide partitions, and a replay may know more about unique keys.
	t := p.definedTable(name, &event.Definition{Columns: d.Columns})
	if t == nil {
		return nil
	}
	pl, _ := p.shapePlan(t) // the table's first row reports an error
	return pl
}

// namedPlan is a definedPlan that suffices for formNames. A definition has no lineage, so
// the rules do not fit it if they name a column that has been renamed.
func (p *planner) namedPlan(name tablename.Ref) *plan {
	return p.definedPlan(name, new(event.Definition))
}

// definedTable returns nil unless the sink publishes the table's rows as changes.
func (p *planner) definedTable(name tablename.Ref, d *event.Definition) *event.Table {
	if !p.c.takes(name) {
		return nil
	}
	t, err := sqlvalue.Table(name, d)
	if err != nil || p.c.rules.IsOutbox(t) {
		return nil
	}
	return t
}
