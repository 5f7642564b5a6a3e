package cores

import (
	"context"
	"testing"
	"time"
)

func TestSelector(t *testing.T) {
	var g selector
	for i, step := range []struct {
		load    float64
		periods int
		single  bool
	}{
		{0.1, 9, false},
		{0.3, 1, false}, // restarts the wait
		{0.1, 9, false},
		{0.1, 1, true},
		{0.3, 100, true}, // between the thresholds, nothing changes
		{0.5, 1, false},
		{0.3, 100, false},
		{0, 10, true},
	} {
		for range step.periods {
			g.observe(time.Duration(step.load*float64(period)), period)
		}
		if g.single != step.single {
			t.Fatalf("step %d: single is %t", i, g.single)
		}
	}
}

func TestAdaptRestoresAllCores(t *testing.T) {
	t.Setenv("GOMAXPROCS", "")
	useAll()
	all := InUse()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		Adapt(ctx)
	}()
	for InUse() != 1 {
		time.Sleep(period)
	}
	if Available() != all {
		t.Errorf("%d cores are available while idle, want %d", Available(), all)
	}
	cancel()
	if <-done; InUse() != all {
		t.Errorf("%d cores are in use afterwards, want %d", InUse(), all)
	}
}
