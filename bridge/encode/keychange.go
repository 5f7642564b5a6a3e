package encode

import (
	"bytes"
	"context"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/toolcopy"
	"github.com/binlogmq/binlogmq/internal/value/keyform"
	"github.com/binlogmq/binlogmq/internal/value/sqlvalue"
)

// When a table's key changes, later messages no longer replace the earlier ones. That is
// reported at the statement, because no row may follow. If the statement lacks the
// definitions, the next row reports it.

// trackKey compares a plan's key with the one that the table's previous rows had, and saves it.
func (p *planner) trackKey(ctx context.Context, pl *plan, name string, key keyform.Form) error {
	if p.previewing || pl.rule != PrimaryKey {
		return nil
	}
	if previous, known := p.lastKey(name); known {
		if _, err := p.reportKeyChange(ctx, pl, previous); err != nil {
			return err
		}
	}
	p.saveForms(name, key)
	p.topics.KeyForms(func(s *keyform.Set) bool { return s.SetCurrent(name, key) })
	return nil
}

func (p *planner) lastKey(name string) (f keyform.Form, known bool) {
	p.topics.KeyForms(func(s *keyform.Set) bool { f, known = s.CurrentForm(name); return false })
	return f, known
}

// reportKeyChange records drift if the keys of a plan differ from those of a previous form.
func (p *planner) reportKeyChange(ctx context.Context, pl *plan, previous keyform.Form) (changed bool, err error) {
	current, _ := p.currentForms(pl)
	if toolcopy.Originals(pl.table.Name) != nil || !p.keyBytesChange(pl, previous, current) {
		return false, nil
	}
	t, _ := pl.hashedTable()
	return true, p.topics.KeyChanged(ctx, driftOf(pl.table, event.DriftKeyChange, keyform.DescribeChange(previous, current, t)))
}

// followKeys reports the keys that a statement changes.
func (p *planner) followKeys(ctx context.Context, s *event.Statement) error {
	if p.earlier || s == nil {
		return nil
	}
	for _, c := range s.Changes {
		p.forgetPlans(c.Target()) // a table may return to a definition that has a plan
	}
	for _, d := range s.Defined {
		if err := p.followKey(ctx, d, s.Caseless); err != nil {
			return err
		}
	}
	return nil
}

func (p *planner) followKey(ctx context.Context, d event.Defined, caseless bool) error {
	after := p.definedKey(d, caseless, d.After)
	if after == nil {
		return nil
	}
	name, _ := p.formNames(after)
	published := false
	p.topics.KeyForms(func(s *keyform.Set) bool { published = s.Has(name); return false })
	if !published && !p.topics.Used(after.routing.Topic) {
		return nil
	}
	previous, known := p.lastKey(name)
	switch before := p.definedKey(d, caseless, d.Before); {
	case before != nil:
		before, after = p.comparablePlans(before, after)
		previous, _ = p.currentForms(before)
	case !known || p.bindRules(after) != nil:
		return nil
	}
	changed, err := p.reportKeyChange(ctx, after, previous)
	if changed && err == nil {
		p.topics.KeyForms(func(s *keyform.Set) bool { return s.ForgetCurrent(name) }) // or the next row would report it again
	}
	return err
}

// definedKey returns a plan without rules for one of d's definitions, or nil if that
// does not determine a message key.
func (p *planner) definedKey(d event.Defined, caseless bool, definition *event.Definition) *plan {
	if definition == nil {
		return nil
	}
	t := p.definedTable(d.WithCaseless(caseless), definition)
	if t == nil {
		return nil
	}
	pl, err := p.keyPlan(t)
	if err != nil || pl.rule != PrimaryKey {
		return nil
	}
	// Under the legacy rule, the source's settings decide whether a unique key is used.
	if len(pl.key) == 0 && (definition.UniqueKeyUnknown || len(t.UniqueKey) > 0) {
		return nil
	}
	return pl
}

// comparablePlans binds the rules to both plans, or to neither. A definition has no
// lineage, so a rule for a renamed column does not fit it.
func (p *planner) comparablePlans(a, b *plan) (_, _ *plan) {
	boundA, boundB := *a, *b
	if p.bindRules(&boundA) == nil && p.bindRules(&boundB) == nil {
		return &boundA, &boundB
	}
	a.routing.KeyField, b.routing.KeyField = "", "" // the rules would have added it
	if p.c.rules.RenamesKeys(b.keyed) {
		// A renamed key column may keep its published name. If not, the next row reports the change.
		for n := range min(len(a.key), len(b.key)) {
			if old := &a.keyed.Columns[a.key[n]]; transform.FindColumn(b.keyed, old.Name) < 0 {
				old.Name = b.keyed.Columns[b.key[n]].Name
			}
		}
	}
	return a, b
}

// keyBytesChange reports whether a key of the previous form has other bytes now.
func (p *planner) keyBytesChange(pl *plan, previous, current keyform.Form) bool {
	if len(previous.Columns) != len(current.Columns) {
		return true
	}
	if keyform.Index([]keyform.Form{previous}, current) == 0 {
		return false
	}
	t, key := pl.hashedTable()
	converters := keyform.Converters([]keyform.Form{previous}, current, t)
	if len(converters) == 0 {
		return true
	}
	old := p.earlierKey(pl, converters[0])
	old.prefix = nil
	if d, ok := p.rows.codec.(codec.Describer); ok && p.o.Registry {
		then, _ := d.Describe(old.Table, old.Table, old.Table.Key) // on an error, no key can be encoded
		if now, _ := d.Describe(t, t, key); now.Key != then.Key {
			return true // its ID differs
		}
	}
	for n := range sqlvalue.Samples {
		row := sampleRow(t, n)
		for i := range old.Table.Columns {
			at := key[old.Source(i)]
			var ok bool
			if row.After[at], ok = sqlvalue.Parse(sqlvalue.Plain(&t.Columns[at]), sqlvalue.Sample(&old.Table.Columns[i], n)); !ok {
				return true
			}
		}
		if pl.routing.KeyField != "" {
			last := &row.After[len(key)-1]
			*last = event.NewValue(last.Column(), []byte(pl.routing.KeyValue()))
		}
		now, _ := p.o.Codec.AppendKey(nil, row, key)
		if then, _ := old.appendKey(nil, p.o.Codec, row.Event, pick(nil, row, key), new(ruleBuffers)); !bytes.Equal(now, then) {
			return true
		}
	}
	return false
}
