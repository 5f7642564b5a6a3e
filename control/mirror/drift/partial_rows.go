package drift

import (
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/internal/value/generated"
)

// PartialRows is the period in which messages have lacked columns because of their row image.
// It is not a Record, because one setting of the server can give it to every table, for good.
type PartialRows struct {
	Since time.Time `json:"since"`
	Last  time.Time `json:"-"` // as in Record

	// Column is a missing column that the server may omit because it is generated.
	// Generated means that its catalog has confirmed that.
	Column    string `json:"column,omitempty"`
	Generated bool   `json:"generated,omitempty"`
}

func (p PartialRows) exist() bool { return !p.Since.IsZero() }

// RowImage is the server's binlog_row_image. The zero value stands for FULL.
type RowImage struct {
	Value string `json:"value"`
	Fix   string `json:"fix"`
}

// PartialRowPublished says that a message lacks a published column.
type PartialRowPublished struct {
	Table  SinkTable
	Column string // see PartialRows; may be ""
}

func (in PartialRowPublished) apply(c *change) {
	e := c.edit(in.Table, Unchanged)
	if !e.Partial.exist() {
		e.Partial.Since = c.now
		c.save(SaveNow)
	}
	e.Partial.Last = c.now
	if in.Column != "" && !e.Partial.Generated {
		e.Partial.Column = in.Column
	}
}

// RowImageObserved gives the server's own setting.
type RowImageObserved struct {
	Sink  string
	Began time.Time
	RowImage

	Unlogged map[tablename.Name][]string // the generated columns that it omits, for the tables of MayLackGenerated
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
	for _, table := range c.MayLackGenerated(in.Sink) {
		if slices.Contains(in.Unlogged[table.TableName()], c.entries[table].Partial.Column) {
			c.edit(table, SaveNow).Partial.Generated = true
		}
	}
}

// MayLackGenerated returns the tables whose missing column is not yet known to be generated.
func (l *Ledger) MayLackGenerated(sink string) (tables []SinkTable) {
	for table, e := range l.entries {
		if e.Sink == sink && e.Partial.Column != "" && !e.Partial.Generated {
			tables = append(tables, table)
		}
	}
	return tables
}

// forgetGenerated lets a sink's tables be compared again, because its new settings may exclude their columns.
func (c *change) forgetGenerated(sink string) {
	for table, e := range c.entries {
		if e.Sink == sink && e.Partial.Column != "" {
			partial := &c.edit(table, SaveNow).Partial
			partial.Column = ""
			partial.Generated = false
		}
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
	return t.Partial.exist() && (t.Partial.Generated || t.All.RowImage != RowImage{})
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
	}
	switch {
	case t.Partial.Generated:
		d.Reason = "messages lack the column " + t.Partial.Column + ", because " + generated.Cause
		d.Fix.Change = generated.Fix
	case t.serverLogsPartialRows():
		d.Reason = "messages lack columns, because the server's binlog_row_image is " + t.All.RowImage.Value
		d.Fix.Change = t.All.RowImage.Fix + "; then reconnect the clients that write"
	case t.Partial.Column != "":
		d.Reason = "messages lack the column " + t.Partial.Column + ", which the server did not log"
	}
	return d
}
