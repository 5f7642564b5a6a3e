package admin

import (
	"testing"
	"time"
)

func TestUnrepairedAgeCoversPromisedRepairs(t *testing.T) {
	hoursAgo := func(n time.Duration) time.Time { return time.Now().Add(-n * time.Hour) }
	notes := SinkNotes{
		Drift: []Drift{
			{Table: "db.keyless", Since: hoursAgo(3)},
			{Table: "db.dropped", Since: hoursAgo(2), NeedsApproval: true},
			{Table: "db.has_key_now", Since: hoursAgo(1), Automatic: true},
		},
		Checked: []CheckedTable{{Table: "db.keyless", Uncovered: true}, {Table: "db.has_key_now", Uncovered: true}},
	}
	for _, want := range []time.Duration{2 * time.Hour, 2 * time.Hour, time.Hour} {
		if got := notes.unrepairedFor().Truncate(time.Hour); got != want {
			t.Errorf("from %s on: %v, want %v", notes.Drift[0].Table, got, want)
		}
		notes.Drift = notes.Drift[1:]
	}
}
