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
	Swapped    bool     // likewise
	Requested  bool     // see Record

	AutoRepair   bool // the sink has it, so the event's lasting effects matter
	HasKeys      bool // the parent keys of this cascade are kept
	FromExcluded bool // the table was renamed from an excluded name
}

func (e Event) apply(c *change) {
	r := Record{SinkTable: e.Table, Cause: e.Cause, Detail: e.Detail, Last: c.now, Needs: Scan,
		Topics: e.Topic, Columns: e.Columns, Definition: e.Definition, Swapped: e.Swapped, Requested: e.Requested}
	if e.HasKeys {
		r.Needs = Keys
	}
	if e.HasKeys && c.awaitsFirstScan(e.Table) {
		// The keys repair the cascade, so a scan that is already running will do.
		c.setDue(e.Table, later(time.Unix(1, 0), c.edit(e.Table, Unchanged).Covered))
	}
	if e.AutoRepair && !e.Table.IsShared() {
		e.noteLastingEffects(c)
	}
	if e.AutoRepair && e.Cause == event.DriftCluster {
		s := c.sinks[e.Table.Sink]
		s.Moved = c.now
		c.setSink(e.Table.Sink, s)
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
		t.Covered = c.now
		t.WasExcluded = e.FromExcluded
		t.Dropped = time.Time{}
	case event.DriftDrop:
		t := c.edit(e.Table, SaveNow)
		t.Dropped = c.now
		t.TableDenied = Denial{}
		t.RetryAt = time.Time{}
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
	if !e.Dropped.IsZero() { // the grants of a dropped table are not watched
		c.save(SaveNow)
	}
	e.unblock()
	e.Checked = time.Time{}
	e.Equal = time.Time{}
	e.Waived = time.Time{}
	e.Dropped = time.Time{}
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

// Rewound says that a rewind is about to repeat changes of a table, which can undo its repairs.
type Rewound struct{ Table SinkTable }

func (in Rewound) apply(c *change) { c.void(in.Table, voidRewind, true) }
