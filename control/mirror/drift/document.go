package drift

import (
	"fmt"
	"slices"
	"time"
)

const version = 1

// Limits that bound the ledger and its document (I9).
const (
	// MaxDocumentBytes is the room for [Encode]. It holds about 100,000 entries.
	MaxDocumentBytes = 32 << 20

	maxRecords          = 50_000 // further tables share a record for all tables
	maxTopicsBytes      = 16 << 10
	maxDetailBytes      = 200
	maxDefinitionBytes  = 64 << 10 // half of a repair request
	maxDefinitionsBytes = 1 << 20  // those of kept tables stay for good, and must fit ZooKeeper
	maxRules            = 1000     // of one sink
	maxProducers        = 32       // in each list
)

// Document is the saved form of a Ledger.
type Document struct {
	Version int             `json:"version"`
	Records []savedRecord   `json:"records,omitempty"`
	Entries []savedEntry    `json:"tables,omitempty"`
	Sinks   map[string]Sink `json:"audits,omitempty"`

	Outboxes []Record   `json:"outboxes,omitempty"`
	HeldBack []HeldBack `json:"held_back,omitempty"`
}

// savedRecord needs a scan unless a field says otherwise.
type savedRecord struct {
	Record
	NeedsNothing bool `json:"compared,omitempty"`
	NeedsKeys    bool `json:"by_keys,omitempty"`

	// ByDefault is only read. Release 1.0 repaired such a record without auto_repair.
	ByDefault bool `json:"by_default,omitempty"`
}

type savedEntry struct {
	Entry
	Incomparable bool `json:"uncovered,omitempty"` // release 0.3 saved only this, and no obstacle
}

// Newest returns the latest timestamp in the document.
func (d *Document) Newest() (newest time.Time) {
	note := func(timestamps ...time.Time) { newest = later(newest, slices.MaxFunc(timestamps, time.Time.Compare)) }
	for i := range d.Records {
		note(d.Records[i].Since)
	}
	for i := range d.Outboxes {
		note(d.Outboxes[i].Since)
	}
	for i := range d.Entries {
		e := &d.Entries[i]
		note(e.Checked, e.Equal, e.Waived, e.Changed, e.NewRule, e.Partial.Since, e.Recount.Asked, e.Void.At, e.Due, e.Covered, e.Complete, e.Dropped, e.Others.Counted)
	}
	for _, s := range d.Sinks {
		note(s.AuditStarted, s.Output.Since, s.Selection.Since, s.Break.At)
	}
	return newest
}

// Decode returns the ledger of a document. now must follow its newest timestamp. Whatever was
// repeated without a write may have happened until then.
func Decode(d *Document, now time.Time) (*Ledger, error) {
	if d.Version > version {
		return nil, fmt.Errorf("it has version %d", d.Version)
	}
	c := change{Ledger: &Ledger{sinks: d.Sinks}, now: now}
	for _, saved := range d.Entries {
		e := c.edit(saved.SinkTable, Unchanged)
		*e = saved.Entry
		if !e.Due.IsZero() {
			e.Due = now
		}
		if !e.Unsearched.IsZero() {
			e.Unsearched = now
		}
		if e.Partial.exist() {
			e.Partial.Last = now
		}
		// Releases up to 0.4 had a flag and a text instead of these obstacles.
		switch {
		case saved.Incomparable && e.Problem == missingProblem, !saved.Incomparable && e.Obstacle == NotComparable:
			e.Obstacle = Missing
		case saved.Incomparable:
			e.Obstacle = NotComparable
		}
	}
	for _, saved := range d.Records {
		r := saved.Record
		r.Last, r.Needs = now, Scan
		switch blocked := c.view(r.SinkTable, "", nil, nil).Obstacle != ""; {
		case saved.NeedsKeys && !r.IsShared():
			r.Needs = Keys
			// A table's first cascade asks for a scan, because parent keys do not lead to the rows
			// that have no message. Under 1.0's default repairs, it did not.
			if saved.ByDefault {
				c.setDue(r.SinkTable, now)
			}
		case saved.NeedsNothing && blocked:
			r.Needs = Nothing
		case saved.NeedsNothing && !r.IsShared(): // its entry did not fit, or the obstacle was lifted
			r.Needs = Nothing
			c.setDue(r.SinkTable, now)
		}
		c.records.add(r)
	}
	for _, r := range d.Outboxes {
		c.doubtOutbox(r)
	}
	c.heldBack = d.HeldBack
	return c.Ledger, nil
}
