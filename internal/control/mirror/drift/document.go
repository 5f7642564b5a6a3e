package drift

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"
)

const version = 1

// Limits that keep the document within a znode (I9).
const (
	MaxRecords          = 1000 // further tables share a record for all tables
	maxEntries          = 1500
	maxEntriesBytes     = 440 << 10
	maxTopicsBytes      = 16 << 10
	maxDetailBytes      = 200
	maxDefinitionBytes  = 64 << 10 // half of a repair request
	maxDefinitionsBytes = 192 << 10
	maxRules            = 1000 // of one sink
	maxProducers        = 32   // in each list
)

// Document is the saved form of a Ledger.
type Document struct {
	Version int             `json:"version"`
	Records []savedRecord   `json:"records,omitempty"`
	Entries []savedEntry    `json:"tables,omitempty"`
	Sinks   map[string]Sink `json:"audits,omitempty"`
}

// savedRecord needs a scan unless a field says otherwise.
type savedRecord struct {
	Record
	NeedsNothing bool `json:"compared,omitempty"`
	NeedsKeys    bool `json:"by_keys,omitempty"`
}

type savedEntry struct {
	Entry
	Incomparable bool `json:"uncovered,omitempty"` // release 0.3 saved only this, and no obstacle
}

// Encode returns the JSON of a ledger's Document, or nil if it is empty.
func Encode(l *Ledger, now time.Time) ([]byte, error) {
	d := Document{Version: version, Entries: l.entriesToSave(now), Sinks: l.sinks}
	for _, r := range l.records {
		// The record has the need for a scan, because the entry may not fit.
		d.Records = append(d.Records, savedRecord{r, r.Needs == Nothing, r.Needs == Keys && l.dueOf(r.SinkTable).IsZero()})
	}
	if len(d.Records)+len(d.Entries)+len(d.Sinks) == 0 {
		return nil, nil
	}
	return json.Marshal(d)
}

// entriesToSave returns the entries that fit the document, the most important first. A table
// whose entry is left out has no proof.
func (l *Ledger) entriesToSave(now time.Time) (saved []savedEntry) {
	rank := func(e *Entry) int {
		switch {
		case e.restricts(now):
			return 0
		case e.Obstacle != "" || e.Unpublished || e.hasDenial() || e.Void != Void{}:
			return 1
		}
		return 2
	}
	// Names break ties, so that the store finds most of the text unchanged.
	order := func(a, b *Entry) int {
		if c := cmp.Or(rank(a)-rank(b), b.Checked.Compare(a.Checked)); c != 0 {
			return c
		}
		return cmp.Or(cmp.Compare(a.Schema, b.Schema), cmp.Compare(a.Table, b.Table), cmp.Compare(a.Sink, b.Sink))
	}
	bytes := 0
	for _, e := range slices.SortedFunc(maps.Values(l.entries), order) {
		entry := savedEntry{*e, e.Incomparable() && !(e.IsShared() && e.Obstacle == Missing)}
		text, _ := json.Marshal(entry) // plain data
		bytes += len(text)
		if !e.restricts(now) && (bytes > maxEntriesBytes || len(saved) >= maxEntries) {
			break
		}
		saved = append(saved, entry)
	}
	return saved
}

// SavedEntries returns about how many entries a document of the ledger has.
func (l *Ledger) SavedEntries() int { return min(len(l.entries), maxEntries) }

// Newest returns the latest stamp in the document.
func (d *Document) Newest() (newest time.Time) {
	note := func(stamps ...time.Time) { newest = later(newest, slices.MaxFunc(stamps, time.Time.Compare)) }
	for i := range d.Records {
		note(d.Records[i].Since)
	}
	for i := range d.Entries {
		e := &d.Entries[i]
		note(e.Checked, e.Equal, e.Waived, e.Changed, e.Partial.Since, e.Recount.Asked, e.Void.At, e.Due, e.Covered, e.Complete, e.Dropped, e.Others.Counted)
	}
	for _, s := range d.Sinks {
		note(s.AuditStarted, s.Output.Since, s.Selection.Since)
	}
	return newest
}

// Decode returns the ledger of a document. now must follow its newest stamp. Whatever was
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
		case saved.NeedsNothing && blocked:
			r.Needs = Nothing
		case saved.NeedsNothing && !r.IsShared(): // its entry did not fit, or the obstacle was lifted
			r.Needs = Nothing
			c.setDue(r.SinkTable, now)
		}
		c.records = append(c.records, r)
	}
	return c.Ledger, nil
}
