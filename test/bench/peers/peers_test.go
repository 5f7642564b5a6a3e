//go:build bench

package peers

import (
	"fmt"
	"path"
	"sort"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/bench/internal/rig"
	"github.com/binlogmq/binlogmq/test/bench/verdict"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// The goals say how many times as much CPU time a peer should need as binlogmq.
const (
	backlogGoal = 15
	steadyGoal  = 3 // each with its broker's
)

// scenarios holds what all comparisons share. Each server starts when it is first needed.
type scenarios struct {
	kafka  func() *rig.Kafka
	pulsar func() *rig.Pulsar
	mixed  func() rig.Source
	empty  func() rig.Source // for the steady load
}

func TestPeers(t *testing.T) {
	t.Chdir(testenv.Root())
	s := scenarios{
		kafka:  sync.OnceValue(func() *rig.Kafka { return rig.NewKafka(t) }),
		pulsar: sync.OnceValue(func() *rig.Pulsar { return rig.NewPulsar(t) }),
		mixed:  sync.OnceValue(func() rig.Source { return rig.Load(t, rig.WithGTIDs, rig.Mixed, rig.Rows) }),
		empty:  sync.OnceValue(func() rig.Source { return rig.Load(t, rig.WithGTIDs, rig.Mixed, 0) }),
	}
	t.Run("backlog", s.backlog)
	t.Run("single", s.single)
	t.Run("snapshot", s.snapshot)
	t.Run("tables", s.tables)
	t.Run("steady", s.steady)
	t.Run("steady_200", s.steadyOn200Partitions)
	t.Run("backlog_pulsar", s.backlogOnPulsar)
	t.Run("steady_pulsar", s.steadyOnPulsar)
}

// printGoal prints a peer's cost relative to that of one of our modes, if both have run.
func printGoal(t *testing.T, r rig.Results, m rig.Metric, peer, ours string, goal float64) {
	if ratio := r.Ratio(t, m, peer, ours); ratio > 0 {
		verdict.GoalAtLeast(fmt.Sprintf("%s_%s_over_%s", path.Base(t.Name()), peer, ours), ratio, goal)
	}
}

// compression is what init writes. The peers use it too.
const compression = "snappy"

// Each program keeps its default for TLS to the source. binlogmq and Debezium use it,
// while Maxwell does not. clearText shows what that costs binlogmq.
var (
	binlogmq  = rig.Binlogmq{DefaultTLS: true, Kafka: "compression: " + compression}.Command
	clearText = rig.Binlogmq{Kafka: "compression: " + compression}.Command
)

func released(t *testing.T, j *rig.Job) []string {
	return rig.Binlogmq{DefaultTLS: true, Binary: rig.ReleasedBinary(t), Kafka: "compression: " + compression}.Command(t, j)
}

func (s scenarios) stream(p rig.Program, source rig.Source) rig.Job {
	return rig.Job{Program: p, Source: source, Kafka: s.kafka()}
}

func (s scenarios) copy(p rig.Program, source rig.Source) rig.Job {
	return rig.Job{Program: p, Source: source, Kafka: s.kafka(), Snapshot: true}
}

func (s scenarios) backlog(t *testing.T) {
	var c rig.Scenario
	c.Add("binlogmq", s.stream(binlogmq, s.mixed()).Drain)
	c.Add("clear_text", s.stream(clearText, s.mixed()).Drain)
	c.Add("release", s.stream(released, s.mixed()).Drain)
	c.Add("maxwell", s.stream(maxwell, s.mixed()).Drain)
	c.Add("debezium", s.stream(debezium, s.mixed()).Drain)
	c.Add("zstd", s.stream(rig.Binlogmq{DefaultTLS: true, Kafka: "compression: zstd"}.Command, s.mixed()).Drain)
	c.Add("stdout", rig.Job{Program: rig.Binlogmq{DefaultTLS: true, Output: `file: {path: "-"}`}.Command, Source: s.mixed()}.Drain)
	results := c.Compare(t)
	printGoal(t, results, rig.CPU, "maxwell", "binlogmq", backlogGoal)
	printGoal(t, results, rig.CPU, "debezium", "binlogmq", backlogGoal)
}

// backlogOnPulsar publishes to one partition, with batching and without compression.
func (s scenarios) backlogOnPulsar(t *testing.T) {
	var c rig.Scenario
	c.Add("binlogmq", s.pulsar().Job(s.mixed(), rig.Binlogmq{DefaultTLS: true}, rig.PulsarAsInit).Drain)
	c.Add("canal", rig.Job{Program: canal, Source: s.mixed(), Pulsar: s.pulsar()}.Drain)
	printGoal(t, c.Compare(t), rig.CPU, "canal", "binlogmq", backlogGoal)
}

func (s scenarios) single(t *testing.T) {
	source := rig.Load(t, rig.WithGTIDs, rig.Single, rig.Rows/2)
	var c rig.Scenario
	c.Add("binlogmq", s.stream(binlogmq, source).Drain)
	c.Add("release", s.stream(released, source).Drain)
	c.Compare(t)
}

func (s scenarios) snapshot(t *testing.T) {
	cached := func(source rig.Source) rig.Job {
		source.Connect(t).Exec("SELECT SUM(price) FROM bench.orders") // fill the buffer pool
		return s.copy(binlogmq, source)
	}
	gtids := cached(s.mixed())
	var noGTIDs rig.Job
	if rig.Modes.MatchString("no_gtids") || rig.Modes.MatchString("writes_no_gtids") {
		noGTIDs = cached(rig.Load(t, rig.Defaults, rig.Mixed, rig.Rows))
	}
	var c rig.Scenario
	c.Add("binlogmq", gtids.Drain)
	c.Add("release", s.copy(released, s.mixed()).Drain)
	c.Add("select", func(t *testing.T) rig.Result { return selectAll(t, s.mixed()) })
	c.Add("no_gtids", noGTIDs.Drain)
	c.Add("streaming", s.stream(binlogmq, s.mixed()).Drain)
	c.Add("debezium_initial", s.copy(debezium, s.mixed()).Drain)
	gtids.Alongside, noGTIDs.Alongside = rig.UpdateRows, rig.UpdateRows
	c.Add("writes", gtids.Drain)
	c.Add("writes_no_gtids", noGTIDs.Drain)
	c.Compare(t)
}

func (s scenarios) tables(t *testing.T) {
	source := rig.Load(t, rig.Defaults, rig.SmallTables, max(rig.Rows/1000, 10)*rig.SmallTableRows)
	var c rig.Scenario
	c.Add("binlogmq", s.copy(binlogmq, source).Drain)
	c.Add("release", s.copy(released, source).Drain)
	c.Compare(t)
}

func (s scenarios) steady(t *testing.T) {
	source := s.empty()
	var c rig.Scenario
	// Maxwell needs time for its JIT compiler. It goes first to warm up the broker's too.
	var peerLatency float64
	c.Add("maxwell", func(t *testing.T) rig.Result {
		result := s.stream(maxwell, source).Steady(20 * time.Second)(t)
		peerLatency = result[rig.P50]
		return result
	})
	c.Add("binlogmq", s.stream(binlogmq, source).Steady(2*time.Second))
	c.Add("clear_text", s.stream(clearText, source).Steady(2*time.Second))
	c.Add("release", s.stream(released, source).Steady(2*time.Second))
	c.Add("equal_latency", func(t *testing.T) rig.Result {
		if peerLatency == 0 {
			t.Fatal("this mode needs the mode maxwell")
		}
		linger := s.lingerFor(t, peerLatency)
		result := s.lingering(linger).Steady(2 * time.Second)(t)
		result[rig.Linger] = float64(linger.Milliseconds())
		return result
	})
	results := c.Compare(t)
	printGoal(t, results, rig.TotalCPU, "maxwell", "binlogmq", steadyGoal)
	printGoal(t, results, rig.TotalCPU, "maxwell", "equal_latency", steadyGoal)
}

// lingering returns a job for the steady load.
func (s scenarios) lingering(linger time.Duration) rig.Job {
	return s.stream(rig.Binlogmq{DefaultTLS: true, Kafka: "compression: " + compression, Linger: linger.String()}.Command, s.empty())
}

// lingerFor returns the longest linger, up to the default, that gives at most a median latency in ms.
// It bisects with short runs, and returns 0 if no linger is short enough.
func (s scenarios) lingerFor(t *testing.T, latency float64) time.Duration {
	const defaultMillis = 10
	millis := sort.Search(defaultMillis, func(shorter int) (tooSlow bool) {
		trial := s.lingering(time.Duration(shorter+1) * time.Millisecond)
		trial.Seconds = 2
		t.Run("trial", func(t *testing.T) { tooSlow = trial.Steady(time.Second)(t)[rig.P50] > latency })
		return tooSlow
	})
	return time.Duration(millis) * time.Millisecond
}

// steadyOn200Partitions gives nearly every row a batch of its own, as many tables would.
func (s scenarios) steadyOn200Partitions(t *testing.T) {
	spread := func(j rig.Job) rig.Job {
		j.Partitions = 200
		return j
	}
	var c rig.Scenario
	c.Add("maxwell", spread(s.stream(maxwell, s.empty())).Steady(20*time.Second))
	c.Add("binlogmq", spread(s.stream(binlogmq, s.empty())).Steady(2*time.Second))
	c.Add("linger", spread(s.lingering(50*time.Millisecond)).Steady(2*time.Second))
	printGoal(t, c.Compare(t), rig.TotalCPU, "maxwell", "binlogmq", steadyGoal)
}

func (s scenarios) steadyOnPulsar(t *testing.T) {
	source := s.empty()
	broker := s.pulsar()
	var c rig.Scenario
	c.Add("release", broker.Job(source, rig.Binlogmq{DefaultTLS: true, Binary: rig.ReleasedBinary(t)}, rig.PulsarAsInit).Steady(5*time.Second))
	c.Add("binlogmq", broker.Job(source, rig.Binlogmq{DefaultTLS: true}, rig.PulsarAsInit).Steady(5*time.Second))
	c.Compare(t)
}
