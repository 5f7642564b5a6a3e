package snapshot

import (
	"errors"
	"fmt"
	"testing"
)

// A move drops the chunks of a rescan, so the rescan must be repeated (I3: nothing
// is dropped silently).
func TestMoveRepeatsRescans(t *testing.T) {
	for _, kind := range []string{"table", "all", "saved by format 2"} {
		for _, then := range []string{"running", "ended", "paused", "after another request"} {
			t.Run(kind+"/"+then, func(t *testing.T) {
				s, ctx := newScene(t), t.Context()
				if then == "after another request" {
					s.run(requestOf("s.earlier"), 6)
				}
				must(t, s.Order(ctx, requestOf("s.*")))
				must(t, s.Order(ctx, requestOf("s.next")))
				must(t, s.Advance(ctx, Progress{Request: "s.*", Of: "settings", Upto: &SavedName{"s", "z"}}))
				s.add(10)
				must(t, s.Again(ctx, "s.*", []SavedName{{"s", "moved"}}, kind == "all"))
				if kind == "saved by format 2" {
					s.view.Load().Rescans = nil
				}
				s.add(20)
				must(t, s.Advance(ctx, Progress{Request: "s.*", Of: "settings", Upto: &SavedName{"s", "z"}, Noted: 1})) // the rescan is done
				switch then {
				case "ended":
					must(t, s.Finish(ctx, "s.*"))
				case "paused":
					must(t, s.Switch(ctx, "s.*", "s.next", true))
				}
				s.move()
				want := "- []"
				if kind == "table" {
					want = "settings [{s moved}]"
				}
				status := s.Status()
				if p := status.ProgressOf("s.*"); p == nil || fmt.Sprint(p.Of, " ", p.Again) != want || p.Noted != 1 {
					t.Fatalf("progress %+v, want %s", p, want)
				}
			})
		}
	}
}

func TestMoveKeepsTheRestartForOtherSettings(t *testing.T) {
	s, ctx := newScene(t), t.Context()
	must(t, s.Order(ctx, requestOf("s.*")))
	must(t, s.Advance(ctx, Progress{Request: "s.*", Of: "old", Upto: &SavedName{"s", "z"}}))
	s.add(10)
	must(t, s.Advance(ctx, Progress{Request: "s.*", Of: "new"}))
	must(t, s.Recount(ctx, "new"))
	if _, p, _ := s.Current(); p.Of == "new" && p.Begun() {
		t.Fatalf("the old progress counts for the new settings: %+v", p)
	}
}

func TestPausedRequestKeepsProgressAndRescans(t *testing.T) {
	s, ctx := newScene(t), t.Context()
	must(t, s.Order(ctx, requestOf("s.one")))
	must(t, s.Order(ctx, requestOf("s.two")))
	s.add(10)
	_, stale, _ := s.Current()
	must(t, s.Switch(ctx, "s.one", "s.two", true))
	if err := s.Advance(ctx, stale); !errors.Is(err, ErrEnded) {
		t.Fatalf("a paused request advanced: %v", err)
	}
	s.restart()
	s.add(20)
	s.add(30)
	must(t, s.Again(ctx, "s.one", []SavedName{{"s", "moved"}}, false))
	s.restart()
	must(t, s.Finish(ctx, "s.two"))
	s.restart()
	if r, p, _ := s.Current(); r.ID != "s.one" || p.Rows != 1 || len(p.Again) != 1 || s.Status().Ended[0].Rows != 2 {
		t.Fatalf("status: %+v", s.Status())
	}
	s.k.detached = nil
	must(t, s.pass(32))
	s.wantOwed(false)
}
