package binlog

import (
	"errors"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// UnreadOptions configures skipping of rows whose table cannot be decoded. They
// are emitted without a table, so later rows keep their ordinals.
type UnreadOptions struct {
	// Decided returns the recorded reason to skip rows of this definition at the
	// current position, or nil.
	Decided func(*TableMap) (*StopError, error)

	// Decide records that rows of this definition are skipped from here on, also in
	// replays. It returns false if it cannot record that. If Decide is nil, only
	// earlier decisions apply.
	Decide func(*TableMap, *StopError) (bool, error)

	Tell func(*Unread) // called for each skipped rows event
}

// Unread describes a skipped rows event.
type Unread struct {
	tablename.Name
	Rows  int // row changes
	File  string
	Start uint64 // of the event
	GTID  event.GTID
	Why   *StopError
}

// table asks Options.Tables for a table. One whose rows are skipped comes with the reason.
func (c *tableCache) table(t *TableMap) (*event.Table, *StopError, error) {
	o := c.opt.Unread
	if o == nil {
		table, err := c.opt.Tables.Table(t)
		return table, nil, err
	}
	why, err := o.Decided(t)
	if err != nil {
		return nil, nil, err
	}
	if why != nil {
		if table := countable(t); table != nil {
			return table, why, nil
		}
		return nil, nil, why
	}
	table, err := c.opt.Tables.Table(t)
	if err == nil || o.Decide == nil || !errors.As(err, &why) || !why.OfTable {
		return table, nil, err
	}
	if table = countable(t); table == nil {
		return nil, nil, err // the number of ordinals that its rows consume is unknown (I5)
	}
	switch kept, failure := o.Decide(t, why); {
	case failure != nil:
		return nil, nil, failure
	case !kept:
		stop := *why
		stop.Fix += "; on_table_error: skip does not apply, because the schema history cannot record the skip"
		return nil, nil, &stop
	}
	return table, why, nil
}

// countable returns a table with which rows can be counted of which nothing else is known; nil if they cannot be.
func countable(t *TableMap) *event.Table {
	cols, err := t.Columns()
	if err != nil {
		return nil
	}
	table := &event.Table{Schema: string(t.Schema), Name: string(t.Table), Columns: make([]event.Column, len(cols.Types))}
	meta := cols.Meta
	for i, typ := range cols.Types {
		real, m, n, err := event.NormalizeType(typ, meta)
		if err != nil {
			return nil
		}
		switch meta = meta[n:]; real {
		case event.TypeTime, event.TypeDatetime, event.TypeTimestamp:
			return nil // the binlog does not give their length
		}
		table.Columns[i] = event.Column{Type: real, Meta: m, Charset: "binary"}
	}
	if table.Compile() != nil {
		return nil
	}
	return table
}

// passRows emits a rows event that only counts.
func (rr *rowsReader) passRows(r *Raw, h *RowsHead, d *definition, n int, start, next uint64) error {
	u := Unread{Name: d.name, Rows: n, File: rr.at.file, Start: start, Why: d.unread}
	if rr.at.txn != nil {
		u.GTID = rr.at.txn.GTID
	}
	rr.opt.Unread.Tell(&u)
	about := &event.Statement{Whole: true, Changes: []event.Change{{Action: event.ActionAlter, Object: event.ObjectTable, Schema: d.name.Schema, Name: d.name.Table}}}
	return rr.out.addRows(r, &event.Event{Op: h.Op, Rows: uint32(n), Start: start, Next: next, Stmt: about})
}
