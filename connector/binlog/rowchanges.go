package binlog

import (
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// rowsReader checks and copies rows events, and reports the cascades that they cause.
type rowsReader struct {
	opt    *Options
	at     *location
	tables *tableCache
	out    *assembler

	scanner event.Scanner // of a parent's updates
	parent  event.Event   // what scanner reads
}

func (rr *rowsReader) read(r *Raw, start, next uint64) error {
	var h RowsHead
	if err := h.parse(r.Type, r.Body()); err != nil {
		return err
	}
	if rr.out.query.statement != nil {
		rr.out.query.advance(h.EndStmt)
	}
	ref := rr.tables.find(h.TableID)
	if ref == nil {
		if h.TableID == noTable {
			return nil
		}
		return malformed("rows event of table id %d, which no table map names", h.TableID)
	}
	if rr.opt.Wrote != nil {
		rr.opt.Wrote(ref.def.name.Schema, ref.def.name.Table)
	}
	if h.Op != event.Insert && !h.NoForeignKeyChecks && (!h.logsCascades || rr.opt.Server.MariaDB) {
		if err := rr.reportCascades(r, &h, ref.def); err != nil {
			return err
		}
	}
	if ref.table == nil {
		return nil // not captured: skipped unread
	}
	if rr.at.state != inside {
		if rr.at.state == between {
			return malformed("rows event outside a transaction")
		}
		rr.at.state = inside
	}
	columns, im, raw, err := h.Images(rr.opt.limit(r.Type))
	if err != nil {
		return err
	}
	if columns != len(ref.table.Columns) {
		return malformed("table %s: rows event of %d columns after a table map of %d", ref.def.name, columns, len(ref.table.Columns))
	}
	var n int
	if h.Partial {
		n, err = event.CountPartialRows(ref.table, im, raw)
	} else {
		n, err = event.CountRows(ref.table, h.Op, im, raw)
	}
	if err != nil {
		return malformed("%v", err)
	}
	if n == 0 {
		return nil
	}
	if ref.def.unread != nil {
		return rr.passRows(r, &h, ref.def, n, start, next)
	}
	table := ref.table.Shown()
	if table != ref.table {
		if h.Partial {
			return rr.at.stopTable(errcode.BinlogPartialJSON, start, ref.def, "cannot decode a partial JSON update in a table with hidden columns",
				"SET GLOBAL binlog_row_value_options='' on the source", nil)
		}
		if im, raw, err = ref.table.Strip(h.Op, im, raw); err != nil {
			return malformed("%v", err)
		}
		h.compressed = true // already copied
	}
	if table.RowEnd != 0 {
		e := event.Event{Op: h.Op, Partial: h.Partial, Rows: uint32(n), Table: table, Raw: raw, Images: im, Start: start, Next: next}
		return rr.versionedRows(r, ref.def, e)
	}
	e := rr.out.alloc.event(len(raw) + rr.out.query.size)
	e.Op, e.Partial, e.Rows, e.Table, e.Start, e.Next = h.Op, h.Partial, uint32(n), table, start, next
	e.Raw, e.Images = rr.copyImages(r, h.compressed, im, raw)
	return rr.out.addRows(r, e)
}

// versionedRows emits the changes to the current rows of a system-versioned table.
func (rr *rowsReader) versionedRows(r *Raw, d *definition, e event.Event) error {
	n := int(e.Rows)
	runs, err := event.Live(e.Table, e.Op, e.Images, n, e.Raw)
	if err != nil {
		return rr.at.stopTable(errcode.BinlogRowImage, e.Start, d, "cannot identify the current rows of a table WITH SYSTEM VERSIONING",
			"SET GLOBAL binlog_row_image = FULL on the source", err)
	}
	for i := range runs {
		e.Op, e.Rows, e.Raw = runs[i].Op, uint32(runs[i].Rows), runs[i].Raw
		e.Images = event.Images{Before: rr.copyBytes(runs[i].Images.Before), After: rr.copyBytes(runs[i].Images.After)}
		if len(runs) == 1 && runs[i].Rows == n {
			e.Raw = rr.copyBytes(e.Raw) // it may be the event's own memory
		}
		if err := rr.out.addRows(r, new(e)); err != nil {
			return err
		}
	}
	return nil
}

// copyImages returns the row images and bitmaps in memory that is never reused.
func (rr *rowsReader) copyImages(r *Raw, inflated bool, im event.Images, raw []byte) ([]byte, event.Images) {
	if r.Owned && !inflated {
		return raw, im
	}
	if inflated {
		return raw, event.Images{Before: rr.copyBytes(im.Before), After: rr.copyBytes(im.After)}
	}
	// Bitmaps and images are adjacent, so one copy covers both.
	b, a := len(im.Before), len(im.After)
	from := len(r.Data) - len(raw) - b - a
	c := rr.out.alloc.copy(r.Data[from:])
	var own event.Images
	if b > 0 {
		own.Before = c[:b:b]
	}
	if a > 0 {
		own.After = c[b : b+a : b+a]
	}
	return c[b+a:], own
}

func (rr *rowsReader) copyBytes(b []byte) []byte {
	if b == nil {
		return nil
	}
	return rr.out.alloc.copy(b)
}
