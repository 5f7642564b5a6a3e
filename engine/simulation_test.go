package engine_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/binlogmq/binlogmq/internal/testenv"
	"github.com/binlogmq/binlogmq/internal/testenv/simulated"
)

// schedule is a deployment and what happens to it.
type schedule struct {
	gtids, cluster bool
	start, onLost  string
	steps          []step
}

// step applies the action with that name. arg selects a sink, a table and so on.
type step struct {
	action string
	arg    int
}

func (s schedule) String() string {
	var steps []string
	for _, step := range s.steps {
		steps = append(steps, fmt.Sprintf("%s:%d", step.action, step.arg))
	}
	return fmt.Sprintf("gtids=%t cluster=%t start=%s on_lost_position=%s %s", s.gtids, s.cluster, s.start, s.onLost, strings.Join(steps, " "))
}

// has reports whether the schedule contains one of the actions.
func (s schedule) has(names ...string) bool {
	return slices.ContainsFunc(s.steps, func(step step) bool { return slices.Contains(names, step.action) })
}

// parseSchedule reverses String.
func parseSchedule(t *testing.T, text string) schedule {
	s := schedule{start: "latest", onLost: "stop"}
	for field := range strings.FieldsSeq(text) {
		switch key, value, _ := strings.Cut(field, "="); key {
		case "gtids":
			s.gtids = value == "true"
		case "cluster":
			s.cluster = value == "true"
		case "start":
			s.start = value
		case "on_lost_position":
			s.onLost = value
		default:
			action, arg, _ := strings.Cut(field, ":")
			n, err := strconv.Atoi(cmp.Or(arg, "0"))
			if err != nil || actions[action].apply == nil {
				t.Fatalf("invalid step %q", field)
			}
			s.steps = append(s.steps, step{action, n})
		}
	}
	return s
}

// randomSchedule uses only some of the actions, so that rare ones meet more often.
func randomSchedule(seed uint64) schedule {
	r := rand.New(rand.NewPCG(seed, 0))
	pick := func(values ...string) string { return values[r.IntN(len(values))] }
	s := schedule{
		gtids: r.IntN(2) == 0, cluster: r.IntN(3) == 0,
		start: pick("latest", "latest", "snapshot"), onLost: pick("stop", "stop", "earliest", "snapshot"),
	}
	var pool []string
	for _, name := range actionNames() {
		if name == "write" || r.IntN(2) == 0 {
			pool = append(pool, slices.Repeat([]string{name}, actions[name].weight)...)
		}
	}
	for range 10 + r.IntN(20) {
		s.steps = append(s.steps, step{pick(pool...), r.IntN(12)})
	}
	return s
}

// run returns the first violated invariant, or "".
func (s schedule) run(t *testing.T) (violation string) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, s)
		defer w.close()
		for _, step := range s.steps {
			if w.violation == "" {
				w.log.Info("STEP", "action", step.action, "arg", step.arg)
				actions[step.action].apply(w, step.arg)
				w.observe()
			}
		}
		w.finish()
		violation = w.violation
	})
	return violation
}

// shrink removes steps for as long as the same invariant fails.
func (s schedule) shrink(t *testing.T, violation string) (schedule, string) {
	invariant, _, _ := strings.Cut(violation, " ")
	for shrunk := true; shrunk; {
		shrunk = false
		for i := len(s.steps) - 1; i >= 0; i-- {
			shorter := s
			shorter.steps = slices.Delete(slices.Clone(s.steps), i, i+1)
			if got := shorter.run(t); strings.HasPrefix(got, invariant+" ") {
				s, violation, shrunk = shorter, got, true
			}
		}
	}
	return s, violation
}

// TestSimulation runs the real engine and commands through random schedules.
//
// BINLOGMQ_SIM_SCHEDULES sets their number and BINLOGMQ_SIM_SEED the first seed.
// BINLOGMQ_SIM_SCHEDULE runs one printed schedule, and shows its log.
func TestSimulation(t *testing.T) {
	if err := simulated.Prepare(t.Context()); err != nil {
		t.Fatal(err)
	}
	if text := os.Getenv("BINLOGMQ_SIM_SCHEDULE"); text != "" {
		if violation := parseSchedule(t, text).run(t); violation != "" {
			t.Fatal(violation)
		}
		return
	}
	count := testenv.ByTier[uint64](150, 2000)
	if testenv.RaceFlags() != nil {
		count /= 4 // the race detector makes a schedule ten times as slow
	}
	first, count := envNumber(t, "BINLOGMQ_SIM_SEED", 1), envNumber(t, "BINLOGMQ_SIM_SCHEDULES", count)
	var next, failures atomic.Uint64
	for range runtime.GOMAXPROCS(0) {
		t.Run("worker", func(t *testing.T) {
			t.Parallel()
			for n := next.Add(1); n <= count && failures.Load() < 6; n = next.Add(1) {
				s := randomSchedule(first + n - 1)
				if violation := s.run(t); violation != "" {
					failures.Add(1)
					s, violation = s.shrink(t, violation)
					defer t.Errorf("seed %d: %s\nBINLOGMQ_SIM_SCHEDULE='%s'", first+n-1, violation, s)
				}
			}
		})
	}
}

func envNumber(t *testing.T, name string, fallback uint64) uint64 {
	n, err := strconv.ParseUint(cmp.Or(os.Getenv(name), fmt.Sprint(fallback)), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// TestKnownSchedules repeats minimal schedules that have failed.
func TestKnownSchedules(t *testing.T) {
	if err := simulated.Prepare(t.Context()); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"returning sink after a table change":              "write:1 sink:1 write:1 write:4 check tables:1 sink:1 write:3 takeover write:6 write:3",
		"absent client after a table change":               "client write:1 write:4 check tables:1 write:3 check client write:3",
		"sink paused before its first run":                 "sink:2 pause:11 write:1 write:4 check tables:1 write:3 pause:2 write:3",
		"standby with settings that never ran":             "cluster=true write standby mask takeover write",
		"corrupt cursor of a removed sink":                 "write sink:1 corrupt:1 write",
		"purged binlog of a paused sink":                   "write pause:1 write:1 purge pause:1 write:2 takeover write:3",
		"the same with on_lost_position":                   "on_lost_position=snapshot write pause:1 write:1 purge write:1 pause:1 write:2 takeover write:3",
		"paused sink during a long snapshot":               "tables:2 pause:1 snapshot:6 check write",
		"added table right after a reload":                 "write:5 tables:5 write:7",
		"failover while switching tables":                  "gtids=true write:2 tables:7 failover:3",
		"failover at the start of a rewind":                "gtids=true sink:2 rewind:8 write:11 failover:11",
		"start of the binlog after a failover":             "gtids=true corrupt:0 failover:2 recover:6 write:9",
		"purge while a transaction is unreadable":          "unreadable:7 purge:2",
		"corrupt cursor of a rewinding sink":               "start=snapshot rewind:6 corrupt:8",
		"unreadable transaction and a paused sink":         "write pause:1 write:1 unreadable write:2 recover write:3",
		"rewind on a server with another order":            "gtids=true rewind:0 write:2 failover:4",
		"failover while reconciling after a skip":          "gtids=true cluster=true broker:1 large:3 write:11 recover:1 recover:11 failover:11",
		"unreadable transactions in another order":         "gtids=true unreadable:4 unreadable:0 check failover:2",
		"sink returns right after a snapshot chunk":        "gtids=true write:7 broker:10 write:6 snapshot:7 sink:10 write:3 broker:3 sink:7 sink:3",
		"catch-up reader passes the ring of a failed sink": "gtids=true cluster=true start=snapshot pause:1 client:6 snapshot:9 pause:0 large:11 write:4 write:7 write:3 client:11 mask:1",
		"failover while a new sink reconciles":             "gtids=true start=snapshot sink:3 write:7 sink:2 sink:6 kill:10 failover:7",
		"reconcile after a change of tables":               "gtids=true cluster=true tables:2 large:11 tables:7",
		"kill and failover without GTIDs":                  "write check write:1 broker:1 write:2 kill failover write:3",
		"three sinks fail on one snapshot":                 "gtids=true start=snapshot large:9 sink:8 large:4",
		"failover without GTIDs after a stop":              "unreadable:6 wait:11 failover:9",
		"absent client after a restore":                    "start=snapshot pause:1 pause:6 write:1 client:7 restore:1",
		"rewinding sink after a restore":                   "write:11 broker:1 tables:10 restore:8 crash:10 rewind:6 snapshot:1 write:3",
		"three sinks fail on their own snapshots":          "gtids=true on_lost_position=snapshot sink:5 large:6 sink:11 sink:3 sink:8 sink:9 restore:0",
		"table change after a failover without GTIDs":      "write:1 takeover:8 write:2 broker:7 wait:6 failover:1 takeover:1 tables:11",
		"lost position after a table change":               "gtids=true start=snapshot on_lost_position=earliest broker:5 large:3 sink:2 tables:1 restore:10",
		"corrupt cursor and a loaded dump":                 "gtids=true cluster=true write:9 corrupt:8 client:6 tables:10 sink:10 restore:4 recover:6",
		"binlog reset":                                     "write restore write:1 recover write:2",
		"loaded dump":                                      "gtids=true write restore write:1 recover write:2",
	} {
		if violation := parseSchedule(t, text).run(t); violation != "" {
			t.Errorf("%s: %s", name, violation)
		}
	}
}
