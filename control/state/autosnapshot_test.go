package state

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
)

func TestInitialSnapshotIsRequestedOnceI7(t *testing.T) {
	ctx := t.Context()
	cfg := &config.Destination{Name: "shop", Start: config.StartSnapshot, Sinks: []config.Sink{{Name: "a"}, {Name: "b"}}}
	store := new(meta.Memory)
	queue := func() (all []string) {
		t.Helper()
		// A process that begins knows what is saved, and no more.
		d, err := Open(ctx, cfg, store, nil, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		if err := d.RequestInitialSnapshot(ctx); err != nil {
			t.Fatal(err)
		}
		if err := d.Snapshots.Load(ctx); err != nil {
			t.Fatal(err)
		}
		ids := map[string]bool{}
		for _, q := range d.Snapshots.Status().Queue {
			if ids[q.ID] || q.Reason != snapshot.ReasonStart {
				t.Errorf("%+v", q)
			}
			ids[q.ID] = true
			all = append(all, strings.Join(q.Clients, "+"))
		}
		return all
	}
	cursor := func(client string) {
		t.Helper()
		if err := store.Save(ctx, meta.Identity{Destination: "shop", Client: client}, &meta.Record{Cursor: event.Cursor{Ordinal: 7}}); err != nil {
			t.Fatal(err)
		}
	}
	is := func(when string, want ...string) {
		t.Helper()
		if got := queue(); !slices.Equal(got, want) {
			t.Errorf("%s: %q, not %q", when, got, want)
		}
	}
	log := NewSnapshotLog(store, "shop")
	is("first", "")
	is("killed before any cursor is saved", "")
	cursor("sink-a")
	is("killed between the first cursors", "")
	cursor("sink-b")
	is("begun", "")
	if err := log.Cancel(ctx, ""); err != nil { // or finished
		t.Fatal(err)
	}
	is("done")
	cfg.Sinks = append(cfg.Sinks, config.Sink{Name: "c"})
	is("another sink", "sink-c")
	is("killed", "sink-c")
	log = NewSnapshotLog(store, "shop")
	if err := log.Load(ctx); err != nil {
		t.Fatal(err)
	}
	now := log.Status()
	if err := log.Advance(ctx, snapshot.Progress{Step: now.Progress.Step + 1, Request: now.Queue[0].ID, Done: 1, Upto: &snapshot.SavedName{Schema: "shop", Table: "t"}}); err != nil {
		t.Fatal(err)
	}
	was := now.Queue[0].ID
	is("its cursor was removed while it was read", "sink-c")
	if log = NewSnapshotLog(store, "shop"); log.Load(ctx) != nil || log.Status().Queue[0].ID == was {
		t.Error("what is read for a cursor that is gone counts for the new one")
	}
	cursor("sink-c")
	is("begun", "sink-c")
	cfg.Start = "latest"
	cfg.Sinks = append(cfg.Sinks, config.Sink{Name: "d"})
	is("not configured", "sink-c")
}
