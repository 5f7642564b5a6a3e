package binlog

import (
	"cmp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
)

// Cascades lists the captured tables that foreign keys change without row events
// when the rows of a parent change.
type Cascades struct {
	OnDelete []event.Drift
	OnUpdate []KeyCascade
}

// KeyCascade is the effect of updating one referenced column.
type KeyCascade struct {
	Column   string
	Position int // among the parent's columns, from 0; -1 if unknown
	Drift    []event.Drift
}

func (m *Machine) findCascades(d *definition, t *TableMap) (err error) {
	if m.opt.Cascades == nil {
		return nil
	}
	if d.cascades, err = m.opt.Cascades(d.schema, d.name); d.cascades != nil && len(d.cascades.OnUpdate) > 0 && d.table == nil {
		d.bare = countable(t)
	}
	return err
}

// reportCascades handles a parent's update or delete.
func (m *Machine) reportCascades(r *Raw, h *RowsHead, d *definition) {
	report := func(all []event.Drift) {
		for _, drift := range all {
			m.opt.Drift(drift)
		}
	}
	if h.Op == event.Delete {
		report(d.cascades.OnDelete)
		return
	}
	for _, key := range d.cascades.OnUpdate {
		if m.mayUpdate(r, h, cmp.Or(d.table, d.bare), &key) {
			report(key.Drift)
		}
	}
}

// mayUpdate reports whether an update changes a column, or cannot be read. table may be nil.
func (m *Machine) mayUpdate(r *Raw, h *RowsHead, table *event.Table, key *KeyCascade) bool {
	columns, images, raw, err := h.Images(m.limit(r.Type))
	if err != nil || table == nil || columns != len(table.Columns) {
		return true
	}
	i := slices.IndexFunc(table.Columns, func(c event.Column) bool { return strings.EqualFold(c.Name, key.Column) })
	if i < 0 {
		i = key.Position
	}
	rows, err := event.CountRows(table, event.Update, images, raw)
	if h.Partial {
		rows, err = event.CountPartialRows(table, images, raw)
	}
	if err != nil || i < 0 || i >= columns {
		return true
	}
	e := event.Event{Kind: event.Rows, Op: event.Update, Partial: h.Partial, Table: table, Rows: uint32(rows), Images: images, Raw: raw, Txn: m.txn}
	for m.scanner.Reset(&e); m.scanner.Next(); {
		if row := m.scanner.Row(); !row.After[i].IsAbsent() && (row.Before[i].IsAbsent() || !row.After[i].Equal(row.Before[i])) {
			return true
		}
	}
	return m.scanner.Err() != nil
}
