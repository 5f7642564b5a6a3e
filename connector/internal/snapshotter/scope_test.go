package snapshotter

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/connector/snapshot"
)

func TestSnapshotReadsOnlyPublishedTables(t *testing.T) {
	t.Parallel()
	both := map[string][]string{"quick": {"shop.a"}, "sink-gone": {"!shop.a", "!shop.c"}}
	for name, c := range map[string]struct {
		request snapshot.Request
		want    string
	}{
		"one recipient":         {snapshot.Request{Clients: []string{"quick"}, Published: both}, "a"},
		"all recipients":        {snapshot.Request{Published: both}, "a b"},
		"within the tables":     {snapshot.Request{Tables: []string{"shop.b", "shop.c"}, Published: both}, "b"},
		"an unknown subscriber": {snapshot.Request{Published: map[string][]string{"quick": {"shop.a"}}}, "a b c"},
		"nothing is published":  {snapshot.Request{Tables: []string{"shop.c"}, Published: both}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.request.ID, c.request.Reason = "1", snapshot.ReasonLost
			f := newFakeSource(t, map[string][]int{"a": upTo(5), "b": upTo(5), "c": upTo(5)}, c.request)
			f.runUntil(Options{}, f.finished)
			if got := strings.Join(slices.Sorted(maps.Keys(f.got)), " "); got != c.want {
				t.Errorf("read %q, want %q", got, c.want)
			}
		})
	}
}
