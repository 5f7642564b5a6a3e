package cli

import (
	"fmt"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/listing"
)

// printSnapshot shows the progress of a destination's snapshots. Repairs share their queue, but
// show only if they fail.
func (a *app) printSnapshot(d *admin.Destination, now time.Time) {
	s := d.Snapshot
	if s == nil || len(s.Queue) == 0 {
		return
	}
	if slices.ContainsFunc(s.Queue, func(r admin.SnapshotOrder) bool { return r.Reason != snapshot.ReasonRepair }) {
		a.field("snapshot", fmt.Sprintf("%d queued; %d of %d tables done, %d rows", len(s.Queue), s.Done, s.Tables, s.Rows))
		if s.SecondsLeft > 0 {
			a.field("time left", fmt.Sprintf("about %s for the snapshot of about %d rows", secondsText(float64(s.SecondsLeft)), s.EstimatedRows))
		}
	}
	a.printProblem("snapshot: ", a.errorOf(s.Error, d.Name, ""), admin.PastError{}, now)
}

// workTexts describes the running comparison and index build of a sink.
func workTexts(notes admin.SinkNotes, now time.Time) (texts []string) {
	if c := notes.Comparing; c != nil && len(c.Tables) > 0 {
		texts = append(texts, "comparing "+comparisonText(c, now)+": "+stepText(c))
	}
	if c := notes.Indexing; c != nil {
		texts = append(texts, stepText(c))
	}
	return texts
}

func stepText(c *admin.Comparison) string {
	text := progressText(verify.Progress{Step: c.Step, Unit: c.Unit, Done: c.Done, Total: c.Total})
	if c.SecondsLeft > 0 {
		text += ", about " + secondsText(float64(c.SecondsLeft)) + " left"
	}
	return text
}

func comparisonText(c *admin.Comparison, now time.Time) string {
	text := listing.First(c.Tables, 1) + " for " + secondsText(now.Sub(c.Started).Seconds())
	if c.Passes > 1 {
		text += fmt.Sprintf(", pass %d of about %d", c.Pass, c.Passes)
	}
	return text
}
