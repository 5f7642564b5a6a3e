package encode

import (
	"math/bits"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/shape/transform"
)

// neededColumns returns the bitmap of the source columns that a row's last message must have. It is
// nil if no message replaces another.
func (pl *plan) neededColumns() []byte {
	if len(pl.key) == 0 {
		return nil
	}
	published, _ := pl.valueTable()
	needed := make([]byte, (len(pl.table.Columns)+7)/8)
	for i := range pl.table.Columns {
		if published == pl.keyed || transform.FindColumn(published, pl.table.Columns[i].Name) >= 0 {
			needed[i/8] |= 1 << (i % 8)
		}
	}
	return needed
}

// lacksColumns reports whether the row images of an event omit a needed column.
func (pl *plan) lacksColumns(e *event.Event) bool {
	for i := range min(len(pl.needed), len(e.Images.After)) {
		for omitted := pl.needed[i] &^ e.Images.After[i]; omitted != 0; omitted &= omitted - 1 {
			bit := bits.TrailingZeros8(omitted)
			inBefore := i < len(e.Images.Before) && e.Images.Before[i]&(1<<bit) != 0
			if !inBefore || pl.table.Columns[8*i+bit].Virtual == event.VirtualLogged {
				return true
			}
		}
	}
	return false
}

// partialRows is like rows, and reports that its messages lack columns.
func (x *Writer) partialRows(part *Part) (next int64, err error) {
	next, err = x.rows(part)
	e := part.Event
	if written := next - e.Ordinal - int64(e.Skip+part.Dropped); written <= 0 {
		return next, err
	}
	d := driftOf(part.plan.table, event.DriftPartialRow, "")
	d.RepairOnly = true
	x.session.omissions.Report(d)
	if !x.session.encoder.warnedOfPartialRows.Swap(true) {
		x.o.Logger.Warn("messages lack columns that their row images do not have", "first_table", string(part.plan.name),
			"hint", "set binlog_row_image=FULL on the source and in all sessions, unless consumers merge partial rows")
	}
	return next, err
}
