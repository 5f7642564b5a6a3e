package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

const (
	// maxShownTables limits the table states, and the drift records, that status lists for a sink.
	maxShownTables = 10

	// overdueAfter is the age at which a repair needs a person, as in the alert BinlogmqRepairOverdue.
	overdueAfter = time.Hour
)

func isOverdue(since, now time.Time) bool { return !since.IsZero() && now.Sub(since) > overdueAfter }

// tableNeedsPerson reports whether status lists a table.
func tableNeedsPerson(t admin.TableState, now time.Time) bool {
	switch {
	case t.State == admin.TableKept, t.Keyless:
		return false
	case t.State == admin.TableRepairing:
		return t.Fix != "" || isOverdue(t.Since, now)
	}
	return differs(t) || t.Fix != ""
}

// recordNeedsPerson reports whether status lists a drift record. The expected ones of a change log,
// such as cascades, would crowd out those of a loss.
// problem is what the table's last comparison could not resolve, or "".
func recordNeedsPerson(d admin.Drift, problem string, now time.Time) bool {
	switch {
	case d.NeedsApproval, d.Outbox:
		return true
	case d.Automatic:
		return isOverdue(d.Since, now)
	}
	return problem != "" || !d.Expected
}

// printSinkTables sums up the tables of a sink in one line, and then lists what needs a person.
func (a *app) printSinkTables(s *admin.Sink, now time.Time) {
	notes := s.Notes()
	problems := map[string]string{}
	for _, t := range notes.Checked {
		problems[t.Table] = t.Problem
	}
	tables, otherTables := partition(notes.Tables, func(t admin.TableState) bool { return tableNeedsPerson(t, now) })
	records, otherRecords := partition(admin.GroupHeldBack(withoutRepeats(notes)), func(d admin.Drift) bool { return recordNeedsPerson(d, problems[d.Table], now) })

	counts := stateCounts(notes.Tables)
	if s.State != bridge.Running.String() || s.Error != "" {
		counts = strings.Replace(counts, admin.TableEqual, "last equal (the sink is not publishing)", 1)
	} else if len(notes.Tables) == 0 && !notes.AutoRepair {
		counts = comparedCount(notes.Checked)
	}
	summary := slices.Concat([]string{counts, recordCounts(otherRecords)}, keyCounts(otherTables), workTexts(notes, now))
	summary = lists.Delete(summary, "")
	if len(summary) > 0 {
		a.field("tables", withoutControls("sink "+s.Name+": "+strings.Join(summary, "; ")))
	}

	slices.SortStableFunc(tables, compareUrgency)
	for _, t := range tables[:min(len(tables), maxShownTables)] {
		a.field("state", tableStateText(s.Name, t, now))
		a.printTableFix(t)
	}
	for _, d := range records[:min(len(records), maxShownTables)] {
		a.printRecord(s.Name, d, problems[d.Table], now)
	}
	if hidden := max(0, len(tables)-maxShownTables) + max(0, len(records)-maxShownTables); hidden > 0 {
		a.field("more", fmt.Sprintf("sink %s: and %d more; see binlogmq recover, or --json", s.Name, hidden))
	}
}

func (a *app) printRecord(sink string, d admin.Drift, problem string, now time.Time) {
	text := driftText(sink, d, now)
	if problem != "" {
		text += "; its last comparison: " + withoutControls(problem)
	}
	a.field("drift", text)
	if d.Automatic {
		a.field("  or run", withoutControls(d.Fix))
	} else {
		a.field("  fix", withoutControls(d.Fix))
	}
}

// withoutRepeats returns the drift records that no table state summarizes.
func withoutRepeats(notes admin.SinkNotes) []admin.Drift {
	if len(notes.Tables) == 0 {
		return notes.Drift
	}
	shown := map[string]bool{}
	for _, t := range notes.Tables {
		shown[t.Table] = differs(t)
	}
	return slices.DeleteFunc(slices.Clone(notes.Drift), func(d admin.Drift) bool { return shown[d.Table] || inTableStates(d) })
}

// stateCounts returns a text such as "40 equal, 1 repairing, 2 without a key".
func stateCounts(tables []admin.TableState) string {
	keyless, keyed := partition(tables, func(t admin.TableState) bool { return t.Keyless })
	counts := map[string]int{}
	for _, t := range keyed {
		counts[t.State]++
	}
	var parts []string
	for _, state := range slices.Backward(statesByUrgency) {
		if counts[state] > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", counts[state], stateName(state)))
		}
	}
	if len(keyless) > 0 {
		parts = append(parts, fmt.Sprintf("%d without a key", len(keyless)))
	}
	return strings.Join(parts, ", ")
}

// comparedCount replaces the states of a sink without auto_repair. It returns "" for none.
func comparedCount(checked []admin.CheckedTable) string {
	equal, _ := partition(checked, func(t admin.CheckedTable) bool { return !t.Equal.IsZero() && t.Problem == "" })
	if len(equal) == 0 {
		return ""
	}
	return fmt.Sprintf("%d equal when last compared", len(equal))
}

// recordCounts returns a text such as "3 drift records (2 cascade, 1 drop)", or "" for none.
func recordCounts(records []admin.Drift) string {
	if len(records) == 0 {
		return ""
	}
	counts := map[string]int{}
	for _, d := range records {
		if d.Automatic {
			counts["repairing"]++
		} else {
			counts[d.Cause]++
		}
	}
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%d %s", counts[kind], kind))
	}
	return fmt.Sprintf("%s (%s), which binlogmq recover lists", counted(len(records), "drift record"), strings.Join(parts, ", "))
}

// keyCounts adds up the differences that need no repair.
func keyCounts(tables []admin.TableState) (texts []string) {
	var absent, others int64
	for _, t := range tables {
		absent += t.AbsentRows
		others += t.OtherKeys
	}
	if absent > 0 {
		texts = append(texts, fmt.Sprintf("rows without a message: %d", absent))
	}
	if others > 0 {
		texts = append(texts, fmt.Sprintf("other producers' keys: %d", others))
	}
	return texts
}

func partition[T any](all []T, selects func(T) bool) (selected, rest []T) {
	for _, item := range all {
		if selects(item) {
			selected = append(selected, item)
		} else {
			rest = append(rest, item)
		}
	}
	return selected, rest
}
