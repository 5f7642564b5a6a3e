package memlimit

import (
	"os"
	"runtime/debug"
	"testing"

	"github.com/binlogmq/binlogmq/config"
)

func boundedConfig(t *testing.T) *config.Config {
	t.Helper()
	cfg, err := config.Parse([]byte(`
destinations:
  - name: a
    source: { address: "h:1", user: u, max_event: 100MiB }
    sinks: [{ name: s, file: { path: x } }]
`), os.LookupEnv)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestLimitFollowsTheLargestRowI9(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "")
	t.Setenv("GOGC", "100") // pacing also changes the limit
	limit := func() int64 { return debug.SetMemoryLimit(-1) }
	before := limit()
	t.Cleanup(func() { debug.SetMemoryLimit(before) })
	cfg := boundedConfig(t)
	l := Start(cfg)
	low := limit()
	f := l.Track(cfg.Destinations[0].RowFactor())
	f(50 << 20)
	if got := limit(); got != low+6*50<<20 {
		t.Errorf("limit %d MiB above %d MiB with a row of 50 MiB", got>>20, low>>20)
	}
	f(20 << 20)
	l.Track(12)(10 << 20) // another destination, with two sinks
	if got := limit(); got != low+(6*50+9*10)<<20 {
		t.Errorf("limit %d MiB above %d MiB with rows of 50 and 10 MiB", got>>20, low>>20)
	}
	f(1000 << 20)
	const twoRows = 2 * 100 << 20 // one allocation can exceed the limit by that much
	if m := cfg.MemoryBound(); limit() != m.Total()-outsideHeap-twoRows {
		t.Errorf("limit %d MiB, the bound is %v", limit()>>20, m)
	}
	l.shrink()
	if got := limit(); got != low {
		t.Errorf("limit %d MiB after all is forgotten, was %d", got>>20, low>>20)
	}
	l.Stop()
	f(50 << 20)
	if got := limit(); got < 1<<60 {
		t.Errorf("limit %d MiB after the end", got>>20)
	}
	t.Setenv("GOMEMLIMIT", "1GiB")
	if Start(cfg).Track(8) != nil {
		t.Error("the limiter overrides GOMEMLIMIT")
	}
}
