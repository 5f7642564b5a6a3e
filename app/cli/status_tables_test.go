package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/connector/snapshot"
)

// tableLines returns what status prints about the tables of a running sink, with single spaces.
func tableLines(notes admin.SinkNotes, now time.Time) string {
	var out, lines strings.Builder
	(&app{out: &out}).printSinkTables(&admin.Sink{Name: "out", State: "running", SinkNotes: &notes}, now)
	for line := range strings.Lines(out.String()) {
		fmt.Fprintln(&lines, strings.Join(strings.Fields(line), " "))
	}
	return lines.String()
}

func TestRoutineWorkTakesOneLine(t *testing.T) {
	now := time.Now()
	comparing := &admin.Comparison{Tables: []string{"shop.b"}, Started: now.Add(-time.Minute), Step: "paused for auto_repair.load"}
	for want, notes := range map[string]admin.SinkNotes{
		"1 equal, 1 kept, 1 repairing, 1 without a key; comparing shop.b for 1m 0s: paused for auto_repair.load": {
			Comparing: comparing,
			Drift:     []admin.Drift{{Table: "shop.b", Cause: "cascade", Automatic: true, Since: now}, {Table: "shop.c", Cause: "alter"}},
			Tables: []admin.TableState{
				{Table: "shop.a", State: admin.TableEqual},
				{Table: "shop.b", State: admin.TableRepairing, Since: now},
				{Table: "shop.c", State: admin.TableCannotConverge, Keyless: true, Fix: "add a primary key"},
				{Table: "shop.d", State: admin.TableKept, Fix: "delete its keys"},
			},
		},
		"2 equal; rows without a message: 7; other producers' keys: 1": {Tables: []admin.TableState{
			{Table: "shop.a", State: admin.TableEqual, AbsentRows: 3}, {Table: "shop.b", State: admin.TableEqual, AbsentRows: 4, OtherKeys: 1},
		}},
		"5 drift records (2 cascade, 1 drop, 1 rename, 1 repairing), which binlogmq recover lists": {Drift: []admin.Drift{
			{Table: "shop.a", Cause: "cascade", Expected: true}, {Table: "shop.b", Cause: "cascade", Expected: true}, {Table: "shop.c", Cause: "drop", Expected: true}, {Table: "shop.d", Cause: "rename", Expected: true},
			{Table: "shop.e", Cause: "lost_position", Automatic: true, Since: now},
		}},
	} {
		if got := tableLines(notes, now); got != "tables sink out: "+want+"\n" {
			t.Errorf("got\n%swant %s", got, want)
		}
	}
}

func TestRoutineRecordsCrowdOutNoLoss(t *testing.T) {
	var notes admin.SinkNotes
	for i := range 2 * maxShownTables {
		notes.Drift = append(notes.Drift, admin.Drift{Table: fmt.Sprint("shop.child", i), Cause: "cascade", Expected: true})
	}
	notes.Drift = append(notes.Drift,
		admin.Drift{Table: "shop.lost", Cause: "skipped", Fix: "REPAIR"},
		admin.Drift{Table: "shop.box", Cause: "drop", Outbox: true},
		admin.Drift{Table: "shop.waits", Cause: "cascade", NeedsApproval: true})
	expectText(t, tableLines(notes, time.Now()), "(20 cascade)", "shop.lost: skipped", "fix REPAIR", "shop.box", "shop.waits", "!shop.child", "!more")
}

// The alert BinlogmqRepairOverdue sends people to status.
func TestStatusNamesAnOverdueRepair(t *testing.T) {
	now := time.Now()
	since := now.Add(-2 * time.Hour)
	record := []admin.Drift{{Table: "shop.a", Cause: "truncate", Automatic: true, Since: since}}
	state := []admin.TableState{{Table: "shop.a", State: admin.TableRepairing, Since: since, Reason: "truncate"}}
	expectText(t, tableLines(admin.SinkNotes{Drift: record, Tables: state}, now), "shop.a: repairing (2h 0m): truncate", "!drift")
	expectText(t, tableLines(admin.SinkNotes{Drift: record}, now), "shop.a: truncate 2h 0m ago")
}

func TestQueuedRepairShowsOnlyItsError(t *testing.T) {
	var out strings.Builder
	queue := &admin.Snapshot{Queue: []admin.SnapshotOrder{{Reason: snapshot.ReasonRepair}}, SecondsLeft: 5, Error: "the table is locked"}
	(&app{out: &out}).printSnapshot(&admin.Destination{Snapshot: queue}, time.Now())
	expectText(t, out.String(), "the table is locked", "!queued", "!time left")
}
