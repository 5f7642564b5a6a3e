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

	"github.com/binlogmq/binlogmq/engine/internal/simulated"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

// schedule is a deployment and what happens to it.
type schedule struct {
	gtids, cluster bool
	start, onLost  string
	kafka          string // the sinks that publish to Kafka, such as "ac"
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
	return fmt.Sprintf("gtids=%t cluster=%t start=%s on_lost_position=%s kafka=%s %s", s.gtids, s.cluster, s.start, s.onLost, s.kafka, strings.Join(steps, " "))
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
		case "kafka":
			s.kafka = value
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
		start: pick("latest", "latest", "snapshot"), onLost: pick("stop", "stop", "earliest", "latest", "snapshot"),
		kafka: pick("", "a", "b", "ac", "abc"),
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
func (s schedule) run(t *testing.T, counts *coverage) (violation string) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, s, counts)
		defer w.close()
		w.apply(s.steps)
		w.finish()
		violation = w.violation
	})
	return violation
}

// apply performs steps until one violates an invariant.
func (w *world) apply(steps []step) {
	for _, step := range steps {
		if w.violation == "" {
			w.log.Info("STEP", "action", step.action, "arg", step.arg)
			w.expectInitialSnapshots()
			actions[step.action].apply(w, step.arg)
			w.observe()
		}
	}
}

// shrink removes the steps without which the same invariant fails, several at a time at first.
func (s schedule) shrink(t *testing.T, violation string) (schedule, string) {
	rule, _, _ := strings.Cut(violation, ",")
	for _, size := range []int{8, 3, 1, 1} {
		for end := len(s.steps); end > 0; end -= size {
			shorter := s
			shorter.steps = slices.Delete(slices.Clone(s.steps), max(0, end-size), end)
			if got := shorter.run(t, new(coverage)); strings.HasPrefix(got, rule) {
				s, violation = shorter, got
			}
		}
	}
	return s, violation
}

// TestSimulation runs the real engine and commands through random schedules.
//
// The bridge, server and snapshot log are real too, and run in simulated time. The source and the
// state store are in memory. The source describes its tables, so the safeguards of a start run too.
// A sink is either the real sequenced Kafka sink on kfake, or a fake that deduplicates like Pulsar.
//
// Each random schedule mixes row changes, DDL, and uncommitted and errant transactions with faults
// and operator actions. The test checks loss, duplicates, order, sequences, masks, fencing, health,
// the independence of sinks, and bounds on rings and readers. Nothing may be reported as stuck. The
// test does not cover decoding, memory use, transactional delivery, repair, or the snapshot rows of
// clients. make test-unit runs 150 schedules, and fails if a rule was never checked.
//
// A missing change needs a drift record, or must be the announced effect of a choice. A snapshot
// row may repeat only if its chunk was pending when a cursor moved or became corrupt, or its
// unfinished snapshot started over.
//
// BINLOGMQ_SIM_SCHEDULES sets their number; see testenv.Seeds.
// BINLOGMQ_SIM_SCHEDULE runs one printed schedule, and shows its log.
func TestSimulation(t *testing.T) {
	if err := simulated.Prepare(t.Context()); err != nil {
		t.Fatal(err)
	}
	counts := new(coverage)
	t.Cleanup(func() { t.Log(counts) })
	if text := os.Getenv("BINLOGMQ_SIM_SCHEDULE"); text != "" {
		if violation := parseSchedule(t, text).run(t, counts); violation != "" {
			t.Fatal(violation)
		}
		return
	}
	count := testenv.ByTier[uint64](150, 2000)
	if testenv.RaceFlags() != nil {
		count = testenv.ByTier[uint64](20, schedulesForCoverage) // the race detector makes a schedule ten times as slow
	}
	first, count := testenv.Seeds(t, "BINLOGMQ_SIM_SCHEDULES", count)
	t.Cleanup(func() {
		if unchecked := counts.unchecked(); len(unchecked) > 0 && count >= schedulesForCoverage && !t.Failed() {
			t.Errorf("%d schedules never checked %q", count, unchecked)
		}
	})
	var next, failures atomic.Uint64
	for range runtime.GOMAXPROCS(0) {
		t.Run("worker", func(t *testing.T) {
			t.Parallel()
			for n := next.Add(1); n <= count && failures.Load() < 6; n = next.Add(1) {
				s := randomSchedule(first + n - 1)
				if violation := s.run(t, counts); violation != "" {
					failures.Add(1)
					s, violation = s.shrink(t, violation)
					defer t.Fail() // synctest ends a test that has failed
					t.Logf("seed %d: %s\nBINLOGMQ_SIM_SCHEDULE='%s'", first+n-1, violation, s)
				}
			}
		})
	}
}
