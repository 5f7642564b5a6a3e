//go:build bench

package peers

import (
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/bench/internal/rig"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// scenarios holds what all comparisons share.
type scenarios struct {
	kafka *rig.Kafka
	mixed rig.Source
}

func TestPeers(t *testing.T) {
	t.Chdir(testenv.Root())
	s := scenarios{rig.NewKafka(t), rig.Load(t, rig.WithGTIDs, rig.Mixed, rig.Rows)}
	t.Run("backlog", s.backlog)
	t.Run("single", s.single)
	t.Run("snapshot", s.snapshot)
	t.Run("tables", s.tables)
	t.Run("steady", s.steady)
	t.Run("steady_200", s.steadyOn200Partitions)
	t.Run("steady_pulsar", steadyOnPulsar)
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
	return rig.Job{Program: p, Source: source, Kafka: s.kafka}
}

func (s scenarios) copy(p rig.Program, source rig.Source) rig.Job {
	return rig.Job{Program: p, Source: source, Kafka: s.kafka, Snapshot: true}
}

func (s scenarios) backlog(t *testing.T) {
	var c rig.Scenario
	c.Add("binlogmq", s.stream(binlogmq, s.mixed).Drain)
	c.Add("clear_text", s.stream(clearText, s.mixed).Drain)
	c.Add("release", s.stream(released, s.mixed).Drain)
	c.Add("maxwell", s.stream(maxwell, s.mixed).Drain)
	c.Add("debezium", s.stream(debezium, s.mixed).Drain)
	c.Add("zstd", s.stream(rig.Binlogmq{DefaultTLS: true, Kafka: "compression: zstd"}.Command, s.mixed).Drain)
	c.Add("stdout", rig.Job{Program: rig.Binlogmq{DefaultTLS: true, Output: `file: {path: "-"}`}.Command, Source: s.mixed}.Drain)
	c.Compare(t)
}

func (s scenarios) single(t *testing.T) {
	source := rig.Load(t, rig.WithGTIDs, rig.Single, rig.Rows/2)
	var c rig.Scenario
	c.Add("binlogmq", s.stream(binlogmq, source).Drain)
	c.Add("release", s.stream(released, source).Drain)
	c.Compare(t)
}

func (s scenarios) snapshot(t *testing.T) {
	gtids, noGTIDs := s.copy(binlogmq, s.mixed), s.copy(binlogmq, rig.Load(t, rig.Defaults, rig.Mixed, rig.Rows))
	for _, j := range []rig.Job{gtids, noGTIDs} {
		j.Source.Connect(t).Exec("SELECT SUM(price) FROM bench.orders") // fill the buffer pool
	}
	var c rig.Scenario
	c.Add("binlogmq", gtids.Drain)
	c.Add("release", s.copy(released, s.mixed).Drain)
	c.Add("select", func(t *testing.T) rig.Result { return selectAll(t, s.mixed) })
	c.Add("no_gtids", noGTIDs.Drain)
	c.Add("streaming", s.stream(binlogmq, s.mixed).Drain)
	c.Add("debezium_initial", s.copy(debezium, s.mixed).Drain)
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
	source := rig.Load(t, rig.WithGTIDs, rig.Mixed, 0)
	var c rig.Scenario
	// Maxwell needs time for its JIT compiler. It goes first to warm up the broker's too.
	c.Add("maxwell", s.stream(maxwell, source).Steady(20*time.Second))
	c.Add("binlogmq", s.stream(binlogmq, source).Steady(2*time.Second))
	c.Add("clear_text", s.stream(clearText, source).Steady(2*time.Second))
	c.Add("release", s.stream(released, source).Steady(2*time.Second))
	c.Compare(t)
}

// steadyOn200Partitions gives nearly every row a batch of its own, as many tables would.
func (s scenarios) steadyOn200Partitions(t *testing.T) {
	source := rig.Load(t, rig.WithGTIDs, rig.Mixed, 0)
	job := func(p rig.Program) rig.Job {
		j := s.stream(p, source)
		j.Partitions = 200
		return j
	}
	lingering := rig.Binlogmq{DefaultTLS: true, Kafka: "compression: " + compression, Linger: "50ms"}
	var c rig.Scenario
	c.Add("maxwell", job(maxwell).Steady(20*time.Second))
	c.Add("binlogmq", job(binlogmq).Steady(2*time.Second))
	c.Add("linger", job(lingering.Command).Steady(2*time.Second))
	c.Compare(t)
}

func steadyOnPulsar(t *testing.T) {
	source := rig.Load(t, rig.WithGTIDs, rig.Mixed, 0)
	broker := rig.NewPulsar(t)
	var c rig.Scenario
	c.Add("release", broker.Job(source, rig.Binlogmq{DefaultTLS: true, Binary: rig.ReleasedBinary(t)}, rig.PulsarAsInit).Steady(5*time.Second))
	c.Add("binlogmq", broker.Job(source, rig.Binlogmq{DefaultTLS: true}, rig.PulsarAsInit).Steady(5*time.Second))
	c.Compare(t)
}
