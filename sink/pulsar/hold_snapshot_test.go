package pulsar

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
)

func TestUnreadSnapshotOutlastsTheDefaultBytes(t *testing.T) {
	const partition = "persistent://public/default/t"
	const onlyHold = `{"subscriptions": {"binlogmq-hold": {"isDurable": true}, "reader": {"isDurable": false}}}`
	const consumer = `{"subscriptions": {"binlogmq-hold": {"isDurable": true}, "app": {"isDurable": true}}}`
	now := time.Now()
	for name, c := range map[string]struct {
		age          time.Duration // of the messages
		stream       bool          // they are no snapshot
		stats        string        // "" without admin_url
		firmBytes    int64
		failure      error // of the report
		due, reports bool
	}{
		"without admin_url":       {age: time.Minute},
		"without a subscription":  {age: time.Minute, stats: onlyHold},
		"with a subscription":     {age: time.Minute, stats: consumer, due: true},
		"no snapshot":             {age: time.Minute, stream: true, due: true},
		"after hold.time":         {age: time.Hour, due: true},
		"below an explicit limit": {age: time.Minute, firmBytes: 9000},
		"above an explicit limit": {age: time.Minute, firmBytes: 2000, due: true, reports: true},
		"above it, but consumed":  {age: time.Minute, firmBytes: 2000, stats: consumer, due: true},
		"the record is not saved": {age: time.Minute, firmBytes: 2000, failure: io.ErrClosedPipe, reports: true},
	} {
		t.Run(name, func(t *testing.T) {
			var reported []string
			o := &Options{Hold: &config.PulsarHold{Time: config.Duration(time.Hour), Bytes: 1000}}
			o.ListTopics = func(context.Context) ([]string, error) { return []string{"other", "t"}, nil }
			o.OnReleased = func(_ context.Context, topic, _ string) error {
				reported = append(reported, topic)
				return c.failure
			}
			h := &holdManager{opt: o, tracker: newTracker()}
			if c.stats != "" {
				server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, c.stats) }))
				defer server.Close()
				o.AdminURL = server.URL
				h.admin = newAdmin(o)
				defer h.admin.close()
			}
			published := now.Add(-c.age)
			p := &heldPartition{limit: backlogLimit{time.Hour, cmp.Or(c.firmBytes, math.MaxInt64)}, marks: []holdMark{{published, 5000}}}
			p.published.Store(5000)
			if !c.stream {
				h.tracker.setSnapshotAt(h.tracker.partition(partition), 0, published.Unix())
			}

			_, due, err := h.dueMark(limit(t), partition, p, now)
			if releases := due && err == nil; releases != c.due || !errors.Is(err, c.failure) {
				t.Errorf("releases: %t, error: %v", releases, err)
			}
			if c.failure == nil {
				_, _, _ = h.dueMark(limit(t), partition, p, now) // it must not report the same rows again
			}
			if reports := slices.Equal(reported, []string{"t"}); reports != c.reports || len(reported) > 1 {
				t.Errorf("reported %q", reported)
			}
		})
	}
}
