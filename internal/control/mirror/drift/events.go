package drift

import (
	"time"

	"github.com/binlogmq/binlogmq/event"
)

// Event is something that can change rows or messages without row events.
type Event struct {
	Table  SinkTable
	Cause  event.DriftCause
	Detail string

	Topic      string   // see event.Drift
	Columns    []string // likewise
	Definition string   // likewise
	Requested  bool     // see Record

	AutoRepair   bool // the sink has it, so the event's lasting effects matter
	HasKeys      bool // the parent keys of this cascade are kept
	FromExcluded bool // the table was renamed from an excluded name
}

func (e Event) apply(c *change) {
	r := Record{SinkTable: e.Table, Cause: e.Cause, Detail: e.Detail, Last: c.now, Needs: Scan,
		Topics: e.Topic, Columns: e.Columns, Definition: e.Definition, Requested: e.Requested}
	if e.HasKeys && !c.awaitsFirstScan(e.Table) {
		r.Needs = Keys
	}
	if e.AutoRepair && !e.Table.IsShared() {
		e.noteLastingEffects(c)
	}
	c.doubt(r)
}

// awaitsFirstScan reports whether a table's first cascade should cause a scan, because only
// that can prove it equal.
func (c *change) awaitsFirstScan(table SinkTable) bool {
	e := c.entries[table]
	return (e == nil || later(e.Checked, e.Waived).IsZero()) && c.find(table, event.DriftCascade) == nil
}

// noteLastingEffects keeps what the event says about a table beyond the life of its record.
func (e Event) noteLastingEffects(c *change) {
	switch e.Cause {
	case event.DriftRename:
		t := c.edit(e.Table, SaveNow)
		t.unblock()
		t.Covered, t.WasExcluded, t.Dropped = c.now, e.FromExcluded, time.Time{}
	case event.DriftDrop:
		t := c.edit(e.Table, SaveNow)
		t.Dropped, t.TableDenied, t.RetryAt = c.now, Denial{}, time.Time{}
		if t.Obstacle == Missing && e.Definition != "" { // a scan was ahead of the stream
			t.unblock()
		}
	case event.DriftTruncate:
		c.edit(e.Table, SaveLater).Covered = c.now
	case event.DriftKeyChange:
		c.edit(e.Table, SaveLater).unblock()
	}
}

// Created is a CREATE TABLE. It makes the earlier state of that name obsolete.
type Created struct {
	Table SinkTable
	IsNew bool // it did not exist before, so the stream publishes all its rows
}

func (in Created) apply(c *change) {
	e := c.edit(in.Table, SaveLater)
	e.unblock()
	e.Checked, e.Equal, e.Waived, e.Dropped = time.Time{}, time.Time{}, time.Time{}, time.Time{}
	if in.IsNew {
		e.Covered, e.WasExcluded = c.now, false
	}
	ScanNeeded{in.Table}.apply(c)
}

// ScanNeeded says that only a scan can clear a table's records, if it has any.
type ScanNeeded struct{ Table SinkTable }

func (in ScanNeeded) apply(c *change) {
	if c.hasRecords(in.Table) {
		c.reopen(in.Table)
	}
}
