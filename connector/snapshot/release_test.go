package snapshot

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestReleaseWaitsOnlyForNewSubscriptions(t *testing.T) {
	ctx, b, subscribing := t.Context(), newBox(), true
	l := NewLog(b)
	l.grace = time.Hour
	l.WatchSubscriptions(func() bool { return subscribing })
	must(t, l.Order(ctx, Request{ID: "one", Clients: []string{"a"}}))
	must(t, l.Append(ctx, chunkAt(items(t), "one", 10, "x")))
	must(t, l.Finish(ctx, "one"))
	want := func(chunks int, unacknowledged ...string) {
		t.Helper()
		must(t, errors.Join(l.Release(ctx), l.Release(ctx)))
		if s := l.Status(); s.Chunks != chunks || !slices.Equal(s.Unacknowledged, unacknowledged) {
			t.Errorf("status: %+v", s)
		}
	}
	b.cursors["a"] = 10
	want(1, "one")
	b.cursors["a"] = 12
	want(1)
	b.cursors["b"], subscribing = 10, false
	want(1)
	b.cursors["b"] = 12
	want(0)
}

func TestRepairsAreBounded(t *testing.T) {
	ctx, l := t.Context(), fresh(newBox())
	must(t, l.Order(ctx, Request{ID: "snapshot"}))
	must(t, l.Finish(ctx, "snapshot"))
	repair := &Repair{Keys: [][]byte{make([]byte, MaxRepairBytes-4)}}
	for i := range keepEnded {
		must(t, l.Order(ctx, Request{ID: fmt.Sprint(i), Repair: repair}))
		must(t, l.Finish(ctx, fmt.Sprint(i)))
	}
	if e := l.Status().Ended; len(e) != 1+keepRepairs || e[0].Request.ID != "snapshot" {
		t.Errorf("%d requests are remembered", len(e))
	}
	for i := range 4 {
		if err := l.Order(ctx, Request{ID: fmt.Sprint("queued", i), Repair: repair}); errors.Is(err, ErrQueueFull) != (i == 3) {
			t.Errorf("repair %d: %v", i, err)
		}
	}
}

func TestLargeRepairIsSavedWithoutItsRows(t *testing.T) {
	ctx, b := t.Context(), newBox()
	l := fresh(b)
	repair := &Repair{Deletes: [][]byte{make([]byte, MaxRepairBytes)}}
	for i := range 5 {
		must(t, l.Order(ctx, Request{ID: fmt.Sprint(i), Repair: repair}))
	}
	must(t, l.Finish(ctx, "0"))
	if saved := len(b.docs[logDocument]); saved > MaxRepairBytes/10 {
		t.Errorf("the state takes %d bytes", saved)
	}
	restarted := fresh(b)
	must(t, restarted.Load(ctx))
	running, resumed := l.Status().Queue[0].Repair, restarted.Status().Queue[0].Repair
	if running.Len() != 1 || resumed.Len() != 0 {
		t.Errorf("it has %d rows, and %d after a restart", running.Len(), resumed.Len())
	}
}

// A runner sleeps while the log is idle, so every step out of that state must wake it.
func TestIdleEndsWithAChange(t *testing.T) {
	ctx, b := t.Context(), newBox()
	l := NewLog(b)
	l.WatchSubscriptions(func() bool { return false })
	step := func(name string, wantIdle bool, change func() error) {
		t.Helper()
		changed := l.Changed()
		must(t, change())
		select {
		case <-changed:
		default:
			t.Errorf("%s signals no change", name)
		}
		if l.Idle() != wantIdle {
			t.Errorf("after %s, Idle is %t", name, !wantIdle)
		}
	}
	release := func() error { return errors.Join(l.Release(ctx), l.Release(ctx)) }
	step("loading", true, release)
	step("a request", false, func() error { return l.Order(ctx, Request{ID: "one", Clients: []string{"a"}}) })
	step("a chunk", false, func() error { return l.Append(ctx, chunkAt(items(t), "one", 10, "x")) })
	step("the end", false, func() error { return l.Finish(ctx, "one") })
	b.cursors["a"] = 12
	step("the release", true, release)
}

// unsyncedBox records the deletions that a power loss could undo.
type unsyncedBox struct {
	*box
	discarded []string
}

func (b *unsyncedBox) Discard(ctx context.Context, name string) error {
	b.discarded = append(b.discarded, name)
	return b.box.Discard(ctx, name)
}

func TestSeveralPiecesAreDeletedDurably(t *testing.T) {
	ctx, b := t.Context(), &unsyncedBox{box: newBox()}
	l := fresh(b)
	noise := make([]byte, 2*pieceBytes)
	rand.Read(noise)
	must(t, l.Order(ctx, Request{ID: "one", Clients: []string{"a"}}))
	large := chunkAt(items(t), "one", 10, string(noise), "x", "y")
	must(t, l.Append(ctx, large))
	b.cursors["a"] = large.End
	must(t, errors.Join(l.Release(ctx), l.Release(ctx)))
	if want := []string{headName(1)}; !slices.Equal(b.discarded, want) {
		t.Errorf("deleted %q without a sync, want only %q", b.discarded, want)
	}
}
