package repair

import (
	"slices"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/internal/lib/latency"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

func TestPacerKeepsTheShare(t *testing.T) {
	const step, share = 100 * time.Millisecond, 0.1
	start := time.Now()
	p, now, worked := &Pacer{last: start}, start, time.Duration(0)
	for now.Sub(start) < time.Hour {
		p.working, now, worked = true, now.Add(step), worked+step
		pause := p.account(now, share)
		if worked <= burst && pause > 0 {
			t.Fatalf("a pause after %v of work", worked)
		}
		p.working, now = false, now.Add(pause)
		p.account(now, share)
	}
	if want := time.Hour/10 + burst; (worked - want).Abs() > time.Second {
		t.Errorf("worked for %v of an hour, want %v", worked, want)
	}
}

func TestNetworkDelayCostsNoPause(t *testing.T) {
	const work, roundTrip, share = 5 * time.Millisecond, 80 * time.Millisecond, 0.1
	now := time.Now()
	p := &Pacer{last: now, working: true}
	ctx := p.network.Attach(t.Context())
	for i := range 10_000 {
		latency.Add(ctx, roundTrip)
		now = now.Add(work + roundTrip)
		if pause := p.account(now, share); pause > 0 {
			t.Fatalf("a pause of %v after %d queries", pause, i)
		}
	}
}

func TestPauseSaysWhy(t *testing.T) {
	for at, want := range map[verify.Progress]string{
		{Step: "waiting for the stream"}:        "paused for auto_repair.load",
		{Step: "reading table a", Unit: "rows"}: "reading table a (paused for auto_repair.load)",
	} {
		bubble.Test(t, func(t *testing.T) {
			p := NewPacer()
			var shown []string
			pace := p.pace(t.Context(), time.Second, func() float64 { return 0.1 }, func(at verify.Progress) { shown = append(shown, at.Step) })
			pace(at)
			p.spent = 2 * burst
			pace(at)
			if !slices.Equal(shown, []string{want, at.Step}) {
				t.Errorf("shown: %q", shown)
			}
		})
	}
}
