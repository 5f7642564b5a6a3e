package drift

import (
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/control/mirror/policy"
)

// PartialRows is the period in which messages have lacked columns because of their row image.
// It is not a Record, because one setting of the server can give it to every table, for good.
type PartialRows struct {
	Since time.Time `json:"since"`
	Last  time.Time `json:"-"` // as in Record
}

func (p PartialRows) exist() bool { return !p.Since.IsZero() }

// RowImage is the server's binlog_row_image. The zero value stands for FULL.
type RowImage struct {
	Value string `json:"value"`
	Fix   string `json:"fix"`
}

// PartialRowPublished says that a message lacks a published column.
type PartialRowPublished struct{ Table SinkTable }

func (in PartialRowPublished) apply(c *change) {
	e := c.edit(in.Table, Unchanged)
	if !e.Partial.exist() {
		e.Partial.Since = c.now
		c.save(SaveNow)
	}
	e.Partial.Last = c.now
}

// RowImageObserved gives the server's own setting.
type RowImageObserved struct {
	Sink  string
	Began time.Time
	RowImage
}

func (in RowImageObserved) apply(c *change) {
	s := c.sinks[in.Sink]
	changed := s.RowImage != in.RowImage
	s.RowImage = in.RowImage
	s.rowImageSeen = in.Began
	c.setSink(in.Sink, s)
	if !changed {
		c.Save = Unchanged
	}
}

// NeedsRowImage reports whether the states of a sink's tables depend on the server's setting.
func (l *Ledger) NeedsRowImage(sink string) bool {
	for _, e := range l.entries {
		if e.Sink == sink && e.Partial.exist() {
			return true
		}
	}
	return l.sinks[sink].RowImage != RowImage{}
}

// HasPartialRows reports whether row images explain the messages that lack columns. Unless the
// sink follows changes of columns, it must be sure that there was none.
func (t *Table) HasPartialRows(afterAlter bool) bool {
	mayBeAltered := t.Has(event.DriftAlter) || t.Obstacle == policy.ColumnsChanged || t.settingsSince().After(t.Checked)
	known := t.Partial.exist() || t.Has(event.DriftPartialRow)
	return known && (afterAlter || !mayBeAltered)
}

func (t *Table) serverLogsPartialRows() bool {
	return t.Partial.exist() && t.All.RowImage != RowImage{}
}

// scansForPartialRows is false while the server may be their cause, because each write would undo the repair.
func (t *Table) scansForPartialRows(s Settings) bool {
	fromSession := t.All.rowImageSeen.After(t.Partial.Since) && !t.serverLogsPartialRows()
	return s.AutoRepair && t.Partial.exist() && !t.Incomparable() && (fromSession || s.Once)
}

func (t *Table) partialState(s Settings) Decision {
	d := Decision{State: admin.TableRepairing, Since: t.Partial.Since, Reason: "messages lack columns, because binlog_row_image was not FULL for some writes"}
	if t.serverLogsPartialRows() {
		d.State = admin.TableUnchecked
		if s.Mirror {
			d.State = admin.TableCannotConverge
		}
		d.Reason = "messages lack columns, because the server's binlog_row_image is " + t.All.RowImage.Value
		d.Fix.Change = t.All.RowImage.Fix + "; then reconnect the clients that write"
	}
	return d
}
