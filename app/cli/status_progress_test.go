package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/admin"
)

func TestStatusShowsTheTimeLeft(t *testing.T) {
	now := time.Now()
	notes := &admin.SinkNotes{
		Comparing: &admin.Comparison{Tables: []string{"shop.a"}, Started: now, Step: "reading topic a", Unit: "messages", Done: 1, Total: 4, SecondsLeft: 90},
		Indexing:  &admin.Comparison{Step: "indexing topic b", Unit: "messages", Done: 1, Total: 2, SecondsLeft: 3600},
	}
	snapshot := &admin.Snapshot{Queue: []admin.SnapshotOrder{{}}, EstimatedRows: 900, SecondsLeft: 61}
	var out strings.Builder
	(&app{out: &out}).printDestination(&admin.Destination{Snapshot: snapshot, Sinks: []admin.Sink{{Name: "out", SinkNotes: notes}}}, now)
	expectText(t, out.String(), "reading topic a: 1 messages, 25%, about 1m 30s left; indexing topic b: 1 messages, 50%, about 1h 0m left\n",
		"about 1m 1s for the snapshot of about 900 rows")
}
