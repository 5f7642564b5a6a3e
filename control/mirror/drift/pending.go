package drift

import (
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
)

// CannotList reports whether a sink's tables are unknown, which blocks them all.
func (l *Ledger) CannotList(sink string) bool {
	whole := l.entries[SinkTable{Sink: sink}]
	return whole != nil && (whole.Obstacle == NotComparable || whole.Obstacle == Failing)
}

// Promised returns the records from between two timestamps that promise a scan of one table, oldest first.
func (l *Ledger) Promised(sink string, s Settings, after, upTo time.Time) (records []Record) {
	for r := range l.records.all() {
		isNew := r.Sink == sink && r.Since.After(after) && !r.Since.After(upTo)
		leftToScan := r.Needs == Keys && !l.dueOf(r.SinkTable).IsZero()
		needsScan := r.Needs == Scan || leftToScan
		if !isNew || r.IsShared() || !needsScan || !s.Repairs(&r.Record) {
			continue
		}
		if t := l.view(r.SinkTable, "", nil, nil); !t.PreventsWork() && t.Failures == 0 {
			records = append(records, r.Record)
		}
	}
	slices.SortFunc(records, func(a, b Record) int { return a.Since.Compare(b.Since) })
	return records
}

// HasWorkBefore reports whether a scan or repair that was due at a timestamp is unfinished.
func (l *Ledger) HasWorkBefore(sink string, s Settings, cutoff time.Time) bool {
	if all := l.sinks[sink]; all.Auditing && all.AuditStarted.Before(cutoff) {
		return true
	}
	if !l.sinks[sink].Break.Round.IsZero() && s.AutoRepair {
		return true
	}
	for _, r := range l.Records(sink) {
		if l.Of(r.SinkTable, "").awaitsRepair(&r, s, cutoff) {
			return true
		}
	}
	return slices.ContainsFunc(l.SweepOrder(sink), func(t ListedTable) bool { return l.Of(t.SinkTable, t.Topic).awaitsScan(s, cutoff) })
}

func (t *Table) awaitsRepair(r *Record, s Settings, cutoff time.Time) bool {
	switch {
	case !s.Repairs(r) || t.Failures >= MaxFailures || t.PreventsWork():
		return false
	case t.Failures > 0: // the comparison may have added the record itself
		return true
	case t.Obstacle != "":
		return r.Since.Before(cutoff) && t.NeedsScan() && t.Checked.Before(cutoff)
	}
	return r.Since.Before(cutoff)
}

// awaitsScan covers the reasons for a scan that no record has.
func (t *Table) awaitsScan(s Settings, cutoff time.Time) bool {
	d := Decide(t, s)
	if d.Work != Scan || t.Failures >= MaxFailures {
		return false
	}
	isOlder := func(at time.Time) bool { return !at.IsZero() && at.Before(cutoff) }
	unfilled := t.NeedsFill(s) && t.Covered.Before(cutoff)
	hourHasPassed := t.scansForMovedRows(s) && d.At.Before(cutoff)
	return unfilled || hourHasPassed || d.ReadOnly || slices.ContainsFunc([]time.Time{t.Due, t.Partial.Since, t.Recount.Asked}, isOlder)
}

// Unrepaired returns the tables of a sink whose repair needs an operator.
func (l *Ledger) Unrepaired(sink string, s Settings) []*Table {
	tables := l.Tables(sink)
	if l.CannotList(sink) {
		whole := l.Of(SinkTable{Sink: sink}, "")
		whole.Records = l.Records(sink)
		tables = []*Table{whole}
	}
	return slices.DeleteFunc(tables, func(t *Table) bool { return !t.isUnrepaired(s) })
}

// isUnrepaired is false for a table that no comparison could judge, unless it has drift.
func (t *Table) isUnrepaired(s Settings) bool {
	switch {
	case t.PreventsWork():
		return s.AutoRepair
	case t.Obstacle == "", t.isKept(s):
		return false
	case slices.ContainsFunc(t.Records, func(r Record) bool { return s.Repairs(&r) }):
		return true
	}
	return s.AutoRepair && (t.Obstacle == Failing || Decide(t, s).State == admin.TableNeedsApproval)
}
