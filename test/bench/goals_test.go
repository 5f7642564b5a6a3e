//go:build bench

package bench

import (
	"fmt"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/test/bench/internal/rig"
	"github.com/binlogmq/binlogmq/test/bench/verdict"
)

// These goals are CPU times relative to the last release.
const (
	pulsarGoal = 0.7
	wideGoal   = 0.7
	kafkaGoal  = 0.85
)

// optionGoals are CPU times relative to the same sink without the option.
var optionGoals = []struct {
	mode, keys string
	goal       float64
}{
	{"renamed_column", renamedColumn, 1.03},
	{"computed_column", computedColumn, 1.3},
}

// goalTables collects the rows of two Markdown tables.
type goalTables struct{ ratios, requests strings.Builder }

// add adds a CPU time relative to the last release, and fails t for a regression.
func (g *goalTables) add(t *testing.T, mode string, goal, ratio float64) {
	g.addRelativeTo(t, verdict.BaselineVersion, mode, goal, ratio)
	verdict.NoRegression(t, mode, ratio, verdict.SideBySide)
}

func (g *goalTables) addRelativeTo(t *testing.T, reference, mode string, goal, ratio float64) {
	if !t.Failed() {
		fmt.Fprintf(&g.ratios, "| `%s` | %s | %.2f | %.2f | %s |\n", mode, reference, ratio, goal, verdict.Goal(mode, ratio, goal))
	}
}

// goals prints ratios of CPU time, each beside its goal. The two programs of a ratio run
// concurrently, and neither uses TLS.
func (s scenarios) goals(t *testing.T) {
	var g goalTables
	s.repairGoals(t, &g)
	s.brokerGoals(t, &g)
	s.wideGoals(t, &g)
	s.optionGoals(t, &g)
	s.produceRequests(t, &g)
	text := fmt.Sprintf(`
| Mode | Relative to | CPU time | Goal | Outcome |
|---|---|---|---|---|
%s
| Mode | Produce requests per 1,000 rows | In %s |
|---|---|---|
%s`, &g.ratios, verdict.BaselineVersion, &g.requests)
	fmt.Println(text)
	rig.Check(t, rig.Save("goals.md", []byte(text)))
}

// brokerGoals publishes the backlog, or a snapshot of its table.
func (s scenarios) brokerGoals(t *testing.T, g *goalTables) {
	toPulsar := func(source rig.Source, b rig.Binlogmq) rig.Job {
		return s.pulsarBroker().Job(source, b, rig.PulsarAsInit)
	}
	for _, c := range []struct {
		mode     string
		goal     float64
		job      func(rig.Source, rig.Binlogmq) rig.Job
		snapshot bool
	}{
		{"pulsar_backlog", pulsarGoal, toPulsar, false},
		{"pulsar_snapshot", pulsarGoal, toPulsar, true},
		{"kafka_backlog", kafkaGoal, s.job, false},
	} {
		runMode(t, c.mode, func(t *testing.T) {
			current := c.job(s.mixed(), rig.Binlogmq{})
			release := c.job(s.mixed(), rig.Binlogmq{Binary: rig.ReleasedBinary(t)})
			current.Snapshot = c.snapshot
			release.Snapshot = c.snapshot
			g.add(t, c.mode, c.goal, rig.SideBySideFor(t, rig.Rounds, current.Drain, release.Drain))
		})
	}
}

// wideGoals measures two cells of kinds.
func (s scenarios) wideGoals(t *testing.T, g *goalTables) {
	for _, p := range s.paths() {
		if p.name != "scan" && p.name != "client" {
			continue
		}
		mode := "wide_" + p.name
		runMode(t, mode, func(t *testing.T) {
			source := s.large["wide"]()
			run := func(m meter) func(*testing.T) rig.Result {
				m.calibrate(t, p)
				return func(t *testing.T) rig.Result {
					return rig.Result{rig.CPU: m.measure(t, p, source).Seconds * 1e6 / float64(source.Rows)}
				}
			}
			g.add(t, mode, wideGoal, rig.SideBySideFor(t, rig.Rounds, run(s.current), run(s.meter(rig.Release(t)))))
		})
	}
}

// optionGoals publishes the backlog to Kafka.
func (s scenarios) optionGoals(t *testing.T, g *goalTables) {
	for _, o := range optionGoals {
		runMode(t, o.mode, func(t *testing.T) {
			with := s.job(s.mixed(), rig.Binlogmq{Sink: o.keys})
			without := s.job(s.mixed(), rig.Binlogmq{})
			g.addRelativeTo(t, "the sink without it", o.mode, o.goal, rig.SideBySideFor(t, rig.Rounds, with.Drain, without.Drain))
		})
	}
}

// produceRequests checks that no gain in CPU time is paid for with more requests to Kafka.
func (s scenarios) produceRequests(t *testing.T, g *goalTables) {
	runMode(t, "requests_backlog", func(t *testing.T) {
		g.countRequests(t, "backlog", s.kafka().RequestCounter(t).Backlog, s.job(s.mixed(), rig.Binlogmq{}))
	})
	runMode(t, "requests_steady", func(t *testing.T) {
		job := s.job(rig.Load(t, rig.WithGTIDs, rig.Mixed, 0), rig.Binlogmq{})
		job.Seconds = max(1, rig.Seconds/15) // counts vary less than times
		job.InsertSteadily(t)
		g.countRequests(t, "steady", s.kafka().RequestCounter(t).Steady, job)
	})
}

// countRequests runs a job and the last release in turn, and fails if the broker's requests per row have risen.
func (g *goalTables) countRequests(t *testing.T, mode string, count func(*testing.T, rig.Job) float64, current rig.Job) {
	release := current
	release.Program = rig.Binlogmq{Binary: rig.ReleasedBinary(t)}.Command
	var counts, released []float64
	for range rig.Rounds {
		t.Run("requests", func(t *testing.T) { counts = append(counts, count(t, current)) })
		t.Run("release_requests", func(t *testing.T) { released = append(released, count(t, release)) })
	}
	now, then := rig.Median(counts), rig.Median(released)
	rig.Figure("goals_"+mode+"_requests", now, "per-1000-rows")
	rig.Figure("goals_release_"+mode+"_requests", then, "per-1000-rows")
	fmt.Fprintf(&g.requests, "| `requests_%s` | %.3g | %.3g |\n", mode, now, then)
	verdict.NoRegression(t, mode+" requests", now/then, verdict.Counted)
}
