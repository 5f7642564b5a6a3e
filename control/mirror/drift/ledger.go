package drift

import (
	"cmp"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// maxCompared bounds the results in a status, each of which has metrics of its own.
const maxCompared = 1500

// Ledger is all that is known about the tables of a destination's sinks. The zero value is
// empty. Its exported methods return copies.
type Ledger struct {
	outboxes recordList // see OutboxGap
	heldBack []HeldBack

	records recordList
	entries map[SinkTable]*Entry // change them only through change.edit
	byName  []*Entry             // for Encode; outdated unless it is as long as entries
	sinks   map[string]Sink

	// By sink; not saved.
	listed    map[string]listing
	selectors map[string]Selector
}

type listing struct {
	began  time.Time
	tables []ListedTable
	hash   string // see Sink.Filled
}

// Table is all that a Ledger knows about one table.
type Table struct {
	Entry
	All Sink // what applies to all tables of its sink

	// Records has the table's own, followed by those for several tables that it has
	// not been compared since.
	Records []Record
}

// Records returns the records of a sink, or for "" of all, oldest first.
func (l *Ledger) Records(sink string) []Record {
	return l.FindRecords(sink, func(*Record) bool { return true })
}

// FindRecords is like Records, but copies only the selected ones.
func (l *Ledger) FindRecords(sink string, selected func(*Record) bool) (found []Record) {
	for r := range l.records.all() {
		if (sink == "" || r.Sink == sink) && selected(&r.Record) {
			found = append(found, r.Record)
		}
	}
	return found
}

// Entries returns the number of tables that have an entry.
func (l *Ledger) Entries() int { return len(l.entries) }

// Sink returns what applies to all tables of a sink.
func (l *Ledger) Sink(name string) Sink { return l.sinks[name] }

// Of returns what is known about a table. topic may be "" for one that does not exist.
func (l *Ledger) Of(table SinkTable, topic string) *Table {
	return l.view(table, topic, l.records.of(table), l.sharedRecords(table))
}

// sharedRecords returns the records for all tables of a table's schema or sink.
func (l *Ledger) sharedRecords(table SinkTable) []Record {
	if table.Schema == "" {
		return l.records.of(SinkTable{Sink: table.Sink})
	}
	return l.records.of(SinkTable{Sink: table.Sink}, SinkTable{Sink: table.Sink, Schema: table.Schema})
}

// view searches two lists of records: one for the table's own, and one for the others.
func (l *Ledger) view(table SinkTable, topic string, own, shared []Record) *Table {
	t := &Table{SinkTable: table, All: l.sinks[table.Sink]}
	if e := l.entries[table]; e != nil {
		t.Entry = *e
	}
	for i := range own {
		if own[i].SinkTable == table {
			t.Records = append(t.Records, own[i])
		}
	}
	for i := range shared {
		if r := &shared[i]; r.IsShared() && !table.IsShared() && r.Needs == Scan && r.Last.After(t.Checked) && r.Includes(table, topic) {
			t.Records = append(t.Records, *r)
		}
	}
	return t
}

// AwaitingRows returns the tables of a sink to which a [RowsPublished] would matter.
func (l *Ledger) AwaitingRows(sink string) (tables []SinkTable) {
	for _, r := range l.FindRecords(sink, (*Record).needsApproval) {
		if !r.IsShared() && l.Of(r.SinkTable, "").AwaitsRows() {
			tables = append(tables, r.SinkTable)
		}
	}
	return tables
}

// NextScan returns the table that has waited longest, among those of a sink with records of their
// own whose scan is due at a timestamp. It returns nil if there is none that is eligible.
func (l *Ledger) NextScan(sink string, s Settings, now time.Time, eligible func(*Table) bool) (first *Table) {
	var unknown Entry
	for r := range l.records.all() {
		if r.Sink != sink || r.IsShared() {
			continue
		}
		// Most records can be skipped without a copy of their table.
		e := cmp.Or(l.entries[r.SinkTable], &unknown)
		needsScan := r.Needs == Scan || !e.Due.IsZero()
		waitedLonger := first == nil || e.RetryAt.Before(first.RetryAt)
		if !needsScan || !waitedLonger {
			continue
		}
		t := l.view(r.SinkTable, "", l.records.of(r.SinkTable), nil)
		if d := Decide(t, s); d.Work != Scan || d.At.After(now) || !eligible(t) {
			continue
		}
		if t.RetryAt.IsZero() {
			return t
		}
		first = t
	}
	return first
}

// Tables returns each table that a sink publishes or that needs attention, by name.
func (l *Ledger) Tables(sink string) (all []*Table) {
	own := map[SinkTable][]Record{}
	for r := range l.records.all() {
		shownInTables := r.IsShared() && r.Needs == Scan
		if r.Sink == sink && !shownInTables {
			own[r.SinkTable] = append(own[r.SinkTable], r.Record)
		}
	}
	listed, running := l.listed[sink]
	for name, e := range l.entries {
		notable := e.Obstacle != "" || e.Others.Keys > 0 || e.Void.Reason == voidVerify || e.Partial.exist()
		awaitsListing := notable && !running
		shown := e.hasDenial() || e.isUnlisted() || awaitsListing
		if _, ok := own[name]; !ok && name.Sink == sink && shown {
			own[name] = nil
		}
	}
	for _, table := range listed.tables {
		t := l.Of(table.SinkTable, table.Topic)
		t.Topic, all = table.Topic, append(all, t)
		delete(own, table.SinkTable)
	}
	for name, records := range own {
		all = append(all, l.view(name, "", records, nil))
	}
	for _, t := range all {
		l.inheritObstacle(t)
	}
	slices.SortFunc(all, func(a, b *Table) int {
		return tablename.Compare(a.TableName(), b.TableName())
	})
	return all
}

// SweepOrder returns the listed tables of a sink. They are followed, without a topic, by those that
// the source has stopped listing for a reason that no scan has found yet.
func (l *Ledger) SweepOrder(sink string) []ListedTable {
	listed := l.listed[sink].tables
	isListed := make(map[SinkTable]bool, len(listed))
	for _, t := range listed {
		isListed[t.SinkTable] = true
	}
	var unlisted []ListedTable
	for name, e := range l.entries {
		if name.Sink == sink && e.isUnlisted() && !isListed[name] {
			unlisted = append(unlisted, ListedTable{SinkTable: name})
		}
	}
	slices.SortFunc(unlisted, func(a, b ListedTable) int { return cmp.Compare(a.Name(), b.Name()) })
	return slices.Concat(listed, unlisted)
}

// inheritObstacle applies an obstacle of the whole sink to one of its tables.
func (l *Ledger) inheritObstacle(t *Table) {
	if l.CannotList(t.Sink) {
		whole := l.entries[SinkTable{Sink: t.Sink}]
		t.Obstacle = whole.Obstacle
		t.Problem = whole.Problem
		t.Fix = whole.Fix
	}
}

// MayExist returns the tables of a sink that were listed, compared or changed, or are among
// others, and are not known to be gone. The source hides those that the account cannot read.
func (l *Ledger) MayExist(sink string, others []SinkTable) (tables []SinkTable) {
	seen := map[SinkTable]bool{}
	add := func(name SinkTable) {
		if e := l.entries[name]; name.Sink == sink && !name.IsShared() && !seen[name] && (e == nil || e.Dropped.IsZero()) {
			seen[name], tables = true, append(tables, name)
		}
	}
	for _, t := range l.listed[sink].tables {
		add(t.SinkTable)
	}
	for name, e := range l.entries {
		if e.Topic != "" || e.hasDenial() {
			add(name)
		}
	}
	for r := range l.records.all() {
		if r.Cause != event.DriftDrop {
			add(r.SinkTable)
		}
	}
	for _, name := range others {
		add(name)
	}
	return tables
}

// Compared returns the entries of a sink's most recently compared tables, in that order.
func (l *Ledger) Compared(sink string) (recent []Entry) {
	var all []*Entry
	for _, e := range l.entries {
		hasResult := !e.Checked.IsZero() || e.Problem != "" || e.Rows+e.Deletes > 0
		if e.Sink == sink && hasResult {
			all = append(all, e)
		}
	}
	slices.SortFunc(all, func(a, b *Entry) int {
		return cmp.Or(a.Checked.Compare(b.Checked), cmp.Compare(a.Table, b.Table))
	})
	for _, e := range all[max(0, len(all)-maxCompared):] {
		recent = append(recent, *e)
	}
	return recent
}

// HasUnpublished reports whether a topic may have keys of a table that the sink no longer publishes.
func (l *Ledger) HasUnpublished(sink, topic string) bool {
	for _, e := range l.entries {
		if e.Unpublished && e.Sink == sink && e.Topic == topic {
			return true
		}
	}
	return false
}

// Has reports whether a record has a cause. For several causes, see [Trait].
func (t *Table) Has(cause event.DriftCause) bool {
	return slices.ContainsFunc(t.Records, func(r Record) bool { return r.Cause == cause })
}

// HasPending is like Has, but ignores the events that repairs have dealt with as far as they can.
func (t *Table) HasPending(cause event.DriftCause) bool {
	return slices.ContainsFunc(t.Records, func(r Record) bool { return r.Needs != Nothing && r.Cause == cause })
}

// HasSince reports whether an event with a cause was read after a timestamp.
func (t *Table) HasSince(cause event.DriftCause, since time.Time) bool {
	return slices.ContainsFunc(t.Records, func(r Record) bool { return r.Cause == cause && r.Last.After(since) })
}

// NeedsScanAfter reports whether a scan that began at a timestamp was too early for the table's doubts.
func (t *Table) NeedsScanAfter(began time.Time) bool {
	return t.Due.After(began) || slices.ContainsFunc(t.Records, func(r Record) bool { return r.Needs == Scan && r.Last.After(began) })
}

// NeedsScan reports whether only a scan can remove the table's doubts.
func (t *Table) NeedsScan() bool { return t.NeedsScanAfter(time.Time{}) }

// ExplainsDifferences reports whether a record gives a cause for what a scan finds. One that
// needs only keys does not, because their repair would clear it.
func (t *Table) ExplainsDifferences() bool {
	knownToDiffer := t.Obstacle != "" && t.Obstacle != Failing
	return len(t.Records) > 0 && (t.NeedsScan() || knownToDiffer)
}

// NeedsFill reports whether a mirror has yet to compare the table under its current settings.
func (t *Table) NeedsFill(s Settings) bool {
	return s.Mirror && !later(t.Checked, t.Waived).After(t.settingsSince())
}

// settingsSince returns when the settings that the table's proof rests on last changed.
func (t *Table) settingsSince() time.Time { return later(t.All.Output.Since, t.Changed) }

// IsReconfiguredSince reports whether the settings at a timestamp no longer apply to the table.
func (t *Table) IsReconfiguredSince(at time.Time) bool {
	return t.Unpublished || t.settingsSince().After(at)
}

// CoveredSince returns a time at or after which every row has got a message, if there is one.
func (t *Table) CoveredSince() (since time.Time, covered bool) {
	if settings := t.All.Selection.Since; !t.Covered.After(settings) {
		return settings, t.Complete.After(settings) // the messages can be as old as the settings
	}
	return t.Covered, true
}

// Approved reports whether an operator has approved the table's deletes.
func (t *Table) Approved() bool {
	return slices.ContainsFunc(t.Records, func(r Record) bool { return r.Approved })
}

// Waiting returns the number of deletes that were withheld for approval.
func (t *Table) Waiting() (keys int64) {
	for _, r := range t.Records {
		keys += r.Waiting
	}
	return keys
}
