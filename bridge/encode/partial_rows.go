package encode

import (
	"fmt"
	"math/bits"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/value/generated"
)

// publishedColumns returns the bitmap of the source columns that a message's value depends on.
func (pl *plan) publishedColumns() []byte {
	bitmap := make([]byte, (len(pl.table.Columns)+7)/8)
	for i := range pl.table.Columns {
		if pl.columns.Value.Reads(i) {
			bitmap[i/8] |= 1 << (i % 8)
		}
	}
	return bitmap
}

// lacksColumns reports whether the row images of an event omit a published column.
func (pl *plan) lacksColumns(e *event.Event) bool {
	for i := range min(len(pl.published), len(e.Images.After)) {
		for omitted := pl.published[i] &^ e.Images.After[i]; omitted != 0; omitted &= omitted - 1 {
			bit := bits.TrailingZeros8(omitted)
			if !hasColumn(e.Images.Before, 8*i+bit) || pl.table.Columns[8*i+bit].Virtual == event.VirtualLogged {
				return true
			}
		}
	}
	return false
}

// firstOmitted returns the first published column that binlog_row_image has left out of an event, or nil.
func (pl *plan) firstOmitted(e *event.Event) *event.Column {
	for i := range min(len(pl.published), len(e.Images.After)) {
		for omitted := pl.published[i] &^ e.Images.After[i]; omitted != 0; omitted &= omitted - 1 {
			column := 8*i + bits.TrailingZeros8(omitted)
			if !hasColumn(e.Images.Before, column) && !isNeverLogged(e, column) {
				return &e.Table.Columns[column]
			}
		}
	}
	return nil
}

// partialRowStop is the stop of codec.WholeRows.
func partialRowStop(e *event.Event, omitted *event.Column) error {
	return stopAt(errcode.SinkRowImageIncomplete, e,
		fmt.Errorf("the row image lacks column %q, so consumers would lose its value", omitted.Name),
		"write with binlog_row_image=FULL; for this row, set auto_repair: true to publish it whole, or allow_partial_rows: true and snapshot it")
}

// partialRows is like rows, and reports that its messages lack columns. Without repairs, that is
// no drift if consumers merge each message into their row. But they cannot merge a new key:
// after "UPDATE t SET id = 9 WHERE id = 3", they delete row 3 and get only the ID of row 9.
func (x *Writer) partialRows(part *Part) (next int64, err error) {
	x.endedKey = false
	next, err = x.rows(part)
	e := part.Event
	if written := next - e.Ordinal - int64(e.Skip+part.Dropped); written <= 0 {
		return next, err
	}
	d := driftOf(part.plan.table, event.DriftPartialRow, "")
	d.RepairOnly = true // for a generated column that the server never logs
	if omitted := part.plan.firstOmitted(e); omitted != nil {
		d.Detail = "messages lack the column " + omitted.Name + ", because binlog_row_image was not FULL for some writes"
		d.RepairOnly = x.o.AllowPartialRows && !x.endedKey
	}
	column := part.plan.firstUnlogged(e)
	if column >= 0 {
		d.Columns = []string{e.Table.Columns[column].Name}
	}
	x.encoding.omissions.Report(d)
	x.warnOfPartialRows(part, column)
	return next, err
}

// firstUnlogged returns the first published column that may be missing because it is generated, or -1.
func (pl *plan) firstUnlogged(e *event.Event) int {
	for i := range pl.table.Columns {
		if hasColumn(pl.published, i) && mayBeGenerated(e, i) && !hasColumn(e.Images.After, i) {
			return i
		}
	}
	return -1
}

// warnOfPartialRows warns once for each of the two causes. column is the result of firstUnlogged.
func (x *Writer) warnOfPartialRows(part *Part, column int) {
	e, encoder := part.Event, x.encoding.encoder
	if column >= 0 && isGenerated(e, column) {
		if !encoder.warnedOfGenerated.Swap(true) {
			x.o.Logger.Warn("messages lack generated columns", "first_table", string(part.plan.name), "column", e.Table.Columns[column].Name,
				"hint", generated.Cause+"; "+generated.Fix)
		}
		return
	}
	if encoder.warnedOfPartialRows.Swap(true) {
		return
	}
	hint := "set binlog_row_image=FULL on the source and in all sessions, or allow_partial_rows: true if consumers merge partial rows"
	if column >= 0 {
		hint = generated.Cause + ", and binlogmq check names them; for other columns, " + hint
	}
	x.o.Logger.Warn("messages lack columns that their row images do not have", "first_table", string(part.plan.name), "hint", hint)
}
