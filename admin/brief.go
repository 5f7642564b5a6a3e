package admin

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// briefItems limits each list of a brief report that grows with the tables.
const briefItems = 10

// wantsBrief reports whether the client wants an answer without column values, whose
// size does not depend on the number of tables. The dashboard polls those.
func wantsBrief(q *http.Request) bool { return q.URL.Query().Get("brief") == "true" }

// abridge makes a report brief. It copies what it changes, because reports can share it.
func abridge(r *Report) {
	hideValues(r, omitRowKeys)
	for i := range r.Destinations {
		d := &r.Destinations[i]
		d.RuleWarnings = firstItems(d.RuleWarnings)
		d.InheritedRules = firstItems(d.InheritedRules)
		for j := range d.Sinks {
			if s := &d.Sinks[j]; s.SinkNotes != nil {
				s.SinkNotes = s.SinkNotes.brief()
			}
		}
		if d.Snapshot != nil {
			d.Snapshot.abridge()
		}
	}
}

// brief counts the table states, and keeps only those that need an operator. It omits
// the drift records and comparisons that a table's state summarizes.
func (s SinkNotes) brief() *SinkNotes {
	out := &SinkNotes{Warnings: firstItems(s.Warnings), AutoRepair: s.AutoRepair, Comparing: s.Comparing, Indexing: s.Indexing, TableCounts: map[string]int{}}
	summarized, listed := map[string]bool{}, map[string]int{}
	for _, t := range s.Tables {
		out.TableCounts[t.State]++
		summarized[t.Table] = t.State != TableEqual && t.State != TableUnchecked
		needsOperator := summarized[t.Table] && t.State != TableRepairing || t.Fix != ""
		if needsOperator && t.State != TableKept && listed[t.State] < briefItems {
			listed[t.State]++
			out.Tables = append(out.Tables, t)
		}
	}
	var approvals, others []Drift
	for _, d := range s.Drift {
		switch {
		case summarized[d.Table], d.Automatic && len(s.Tables) > 0: // one for several tables shows in their states
		case d.NeedsApproval:
			approvals = append(approvals, d)
		default:
			others = append(others, d)
		}
	}
	out.Drift = firstItems(append(approvals, others...))
	out.MoreDrift = len(approvals) + len(others) - len(out.Drift)
	if len(s.Tables) == 0 {
		out.Checked = s.Checked[max(0, len(s.Checked)-briefItems):]
	}
	return out
}

// abridge changes the lists in place, so s must own them.
func (s *Snapshot) abridge() {
	byUrgency := []string{"failing", "reading", "pending", "done"}
	slices.SortStableFunc(s.TableProgress, func(a, b SnapshotTable) int {
		return cmp.Compare(slices.Index(byUrgency, a.State), slices.Index(byUrgency, b.State))
	})
	s.TableProgress = firstItems(s.TableProgress)
	for i, r := range s.Queue {
		s.Queue[i] = SnapshotOrder{ID: r.ID, Sinks: r.Sinks, Reason: r.Reason, Tables: firstNames(r.Tables)}
	}
	var awaited []SnapshotResult // the state of a table shows its repairs
	for _, r := range s.Ended {
		if !r.Acknowledged && !r.Canceled && r.Repairs == "" {
			r.Patterns = firstNames(r.Patterns)
			awaited = append(awaited, r)
		}
	}
	s.Ended = firstItems(awaited)
}

// firstNames is firstItems with a mark for the rest.
func firstNames(names []string) []string {
	if len(names) > briefItems {
		return append(firstItems(names), "…")
	}
	return names
}

// brief keeps only the stops.
func (r RecoverResult) brief() RecoverResult {
	stops := slices.Clone(r.Stops)
	for i := range stops {
		stops[i].Error = omitRowKeys(stops[i].Error)
	}
	return RecoverResult{Stops: stops}
}

// briefEvents cuts each error down to its problem, in place.
func briefEvents(events []event) []event {
	for i := range events {
		events[i].Error = errcode.Parse(omitRowKeys(events[i].Error)).Summary()
	}
	return events
}

func firstItems[T any](list []T) []T { return slices.Clip(list[:min(len(list), briefItems)]) }
