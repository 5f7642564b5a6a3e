package binlog

import (
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
)

// Cascades lists the captured tables that foreign keys change without row events
// when the rows of a parent change.
type Cascades struct {
	OnDelete []event.Drift
	OnUpdate []KeyCascade

	// Parents, if set, returns [event.Drift.Parents] for a rows event of the table.
	Parents func(*event.Event) *foreignkey.Trigger
}

// KeyCascade is the effect of updating one referenced column.
type KeyCascade struct {
	Column   string // "" stands for any column
	Position int    // among the parent's columns, from 0; -1 if unknown
	Drift    []event.Drift
}

// findCascades asks for a table's foreign keys when they first matter.
func (rr *rowsReader) findCascades(d *definition) (err error) {
	if d.tableMap == nil {
		return nil
	}
	if d.cascades, err = rr.opt.Cascades(d.name.Schema, d.name.Table); err != nil {
		return err
	}
	if d.parent = d.table; d.cascades != nil && d.table == nil {
		d.parent = countable(d.tableMap)
	}
	d.tableMap = nil
	return nil
}

// reportCascades handles an update or delete whose cascades are not in the binlog.
func (rr *rowsReader) reportCascades(r *Raw, h *RowsHead, d *definition) error {
	if err := rr.findCascades(d); err != nil || d.cascades == nil {
		return err
	}
	var rows *event.Event
	drifts := d.cascades.OnDelete
	if h.Op == event.Update {
		drifts = nil
		if len(d.cascades.OnUpdate) > 0 {
			rows = rr.parentRows(r, h, d.parent)
		}
		for _, key := range d.cascades.OnUpdate {
			if rows == nil || key.Column == "" || rr.mayUpdate(rows, &key) {
				drifts = append(drifts, key.Drift...)
			}
		}
	}
	var parents *foreignkey.Trigger
	if len(drifts) > 0 && d.cascades.Parents != nil && rr.opt.WantsParents != nil && rr.opt.WantsParents() {
		if h.Op == event.Delete {
			rows = rr.parentRows(r, h, d.parent)
		}
		if rows != nil {
			parents = d.cascades.Parents(rows)
		}
	}
	for _, drift := range drifts {
		rr.at.touched = true
		if !drift.RepairOnly { // its foreign keys are unknown, so parents do not lead to its rows
			drift.Parents = parents
		}
		if rr.out.xa.open {
			rr.out.xa.cascades.add(drift, maxHeldCascades-rr.out.xa.keptCascades)
		} else {
			rr.opt.Drift(drift)
		}
	}
	return nil
}

// parentRows returns nil if the rows cannot be read. table may be nil.
func (rr *rowsReader) parentRows(r *Raw, h *RowsHead, table *event.Table) *event.Event {
	columns, images, raw, err := h.Images(rr.opt.limit(r.Type))
	if err != nil || table == nil || columns != len(table.Columns) {
		return nil
	}
	rows, err := event.CountRows(table, h.Op, images, raw)
	if h.Partial {
		rows, err = event.CountPartialRows(table, images, raw)
	}
	if err != nil {
		return nil
	}
	rr.parent = event.Event{Kind: event.Rows, Op: h.Op, Partial: h.Partial, Table: table, Rows: uint32(rows), Images: images, Raw: raw, Txn: rr.at.txn}
	return &rr.parent
}

// mayUpdate reports whether an update changes a column, or cannot be read.
func (rr *rowsReader) mayUpdate(e *event.Event, key *KeyCascade) bool {
	i := slices.IndexFunc(e.Table.Columns, func(c event.Column) bool { return strings.EqualFold(c.Name, key.Column) })
	if i < 0 {
		i = key.Position
	}
	if i < 0 || i >= len(e.Table.Columns) {
		return true
	}
	for rr.scanner.Reset(e); rr.scanner.Next(); {
		if row := rr.scanner.Row(); !row.After[i].IsAbsent() && (row.Before[i].IsAbsent() || !row.After[i].Equal(row.Before[i])) {
			return true
		}
	}
	return rr.scanner.Err() != nil
}

// maxHeldCascades bounds the bytes of parent keys in all uncommitted XA transactions.
const maxHeldCascades = 8 << 20

// heldCascades is the drift of an XA transaction. A repair before its commit would find nothing.
type heldCascades struct {
	keyed, keyless []event.Drift
	size           int // of keyed
}

func (h *heldCascades) add(d event.Drift, limit int) {
	const driftSize = 256
	if size := h.size + driftSize + d.Parents.Size(); d.Parents != nil && size <= limit {
		h.keyed, h.size = append(h.keyed, d), size
		return
	}
	d.Parents = nil
	if !slices.ContainsFunc(h.keyless, func(o event.Drift) bool { return o.Schema == d.Schema && o.Table == d.Table && o.Detail == d.Detail }) {
		h.keyless = append(h.keyless, d)
	}
}

func (h *heldCascades) report(to func(event.Drift)) {
	for _, d := range slices.Concat(h.keyed, h.keyless) {
		to(d)
	}
}
