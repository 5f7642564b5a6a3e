//go:build bench

package bench

import (
	"fmt"
	"path/filepath"
	"sync"
	"testing"

	"github.com/binlogmq/binlogmq/test/bench/internal/rig"
)

// scenarios holds what all comparisons share. Each server starts when it is first needed.
type scenarios struct {
	kafka        func() *rig.Kafka
	pulsarBroker func() *rig.Pulsar
	mixed        func() rig.Source
	oneRow       func() rig.Source
	large        map[string]func() rig.Source // by kind of row
	current      meter
}

func TestScenarios(t *testing.T) {
	s := scenarios{
		kafka:        sync.OnceValue(func() *rig.Kafka { return rig.NewKafka(t) }),
		pulsarBroker: sync.OnceValue(func() *rig.Pulsar { return rig.NewPulsar(t) }),
		mixed:        lazySource(t, rig.WithGTIDs, rig.Mixed, rig.Rows),
		oneRow:       lazyKind(t, rig.KindNamed("mixed"), 0),
		large:        map[string]func() rig.Source{},
	}
	for _, kind := range rig.Kinds {
		s.large[kind.Name] = lazyKind(t, kind, kindSize)
	}
	s.current = s.meter(rig.Current())
	t.Run("kinds", s.kinds)
	t.Run("goals", s.goals)
	t.Run("instructions", s.instructions)
	t.Run("regression", s.regression)
	t.Run("steady", s.steady)
	t.Run("commits", s.commits)
	t.Run("memory", s.memory)
	t.Run("features", s.features)
	t.Run("production", s.production)
	t.Run("distance", s.distance)
	t.Run("compression", s.compression)
	t.Run("destinations", s.destinations)
	t.Run("pulsar", s.pulsar)
	t.Run("growth", s.growth)
	t.Run("state", s.state)
	t.Run("tenants", s.tenants)
	t.Run("profile", s.profile)
}

// runMode runs a subtest, unless BINLOGMQ_BENCH_MODES excludes it.
func runMode(t *testing.T, mode string, run func(*testing.T)) {
	if rig.Modes.MatchString(mode) {
		t.Run(mode, run)
	}
}

// lazySource loads a data set when it is first needed, and keeps it until t ends.
func lazySource(t *testing.T, kind string, w rig.Workload, rows int) func() rig.Source {
	var source rig.Source
	return func() rig.Source {
		if source.Addr == "" {
			source = rig.Load(t, kind, w, rows)
		}
		return source
	}
}

func (s scenarios) job(source rig.Source, b rig.Binlogmq) rig.Job {
	return rig.Job{Program: b.Command, Source: source, Kafka: s.kafka()}
}

// regression compares the CPU time with that of the last release.
func (s scenarios) regression(t *testing.T) {
	release := rig.Binlogmq{Binary: rig.ReleasedBinary(t)}
	compare := func(t *testing.T, source rig.Source, snapshot bool) {
		current, released := s.job(source, rig.Binlogmq{}), s.job(source, release)
		current.Snapshot, released.Snapshot = snapshot, snapshot
		rig.BesideRelease(t, current.Drain, released.Drain)
	}
	t.Run("backlog", func(t *testing.T) { compare(t, s.mixed(), false) })
	t.Run("single", func(t *testing.T) { compare(t, rig.Load(t, rig.WithGTIDs, rig.Single, rig.Rows/2), false) })
	t.Run("snapshot", func(t *testing.T) { compare(t, s.mixed(), true) })
}

// memory compares the peak RSS and the rate with those of the last release.
func (s scenarios) memory(t *testing.T) {
	inTurnWithRelease(t, "backlog", func(b rig.Binlogmq) rig.Job { return s.job(s.mixed(), b) })
	inTurnWithRelease(t, "snapshot", func(b rig.Binlogmq) rig.Job {
		job := s.job(s.mixed(), b)
		job.Snapshot = true
		return job
	})
}

// inTurnWithRelease compares the rate and the peak RSS of a job with those of the last release.
func inTurnWithRelease(t *testing.T, mode string, job func(rig.Binlogmq) rig.Job) {
	if !rig.Modes.MatchString(mode) {
		return
	}
	// The subtest's name keeps these results from replacing the peers' saved ones.
	t.Run("rate_"+mode, func(t *testing.T) {
		var c rig.Scenario
		for _, v := range versions(t) {
			c.Add(v.prefix+mode, job(rig.Binlogmq{Binary: v.binary}).Drain)
		}
		c.Compare(t).NoRegression(t, mode, rig.Rate, rig.RSS)
	})
}

// production varies what differs between a benchmark and a real deployment.
func (s scenarios) production(t *testing.T) {
	defaults := lazySource(t, rig.Defaults, rig.Mixed, rig.Rows)
	wide := lazySource(t, rig.WithGTIDs, rig.Wide, rig.Rows/10)
	inTurnWithRelease(t, "mysql80", func(b rig.Binlogmq) rig.Job { return s.job(defaults(), b) })
	inTurnWithRelease(t, "tls", func(b rig.Binlogmq) rig.Job {
		b.Source = fmt.Sprintf("tls: {ca: %q, verify: ca}", filepath.Join(s.mixed().Dir, "data", "ca.pem"))
		b.Broker = s.kafka().TLS
		b.Kafka = fmt.Sprintf("tls: {ca: %q}", s.kafka().CA)
		return s.job(s.mixed(), b)
	})
	inTurnWithRelease(t, "partitions_128", func(b rig.Binlogmq) rig.Job {
		job := s.job(s.mixed(), b)
		job.Partitions = 128
		return job
	})
	inTurnWithRelease(t, "columns_200", func(b rig.Binlogmq) rig.Job { return s.job(wide(), b) })
}

// distance adds 10 ms to each round trip, to the source and to the broker.
func (s scenarios) distance(t *testing.T) {
	distant := s.mixed()
	distant.Addr = rig.Delay(t, distant.Addr)
	for _, mode := range []string{"distant_backlog", "distant_snapshot"} {
		inTurnWithRelease(t, mode, func(b rig.Binlogmq) rig.Job {
			b.Broker = s.kafka().Distant
			job := s.job(distant, b)
			job.Snapshot = mode == "distant_snapshot"
			return job
		})
	}
}

// compression sends the default codec to a distant broker, to choose what init writes.
func (s scenarios) compression(t *testing.T) {
	var c rig.Scenario
	for _, name := range []string{"none", "snappy", "lz4", "zstd"} {
		c.Add(name, s.job(s.mixed(), rig.Binlogmq{Codec: "canal-json", Broker: s.kafka().Distant, Kafka: "compression: " + name}).Drain)
	}
	c.Compare(t)
}

// destinations gives 100 destinations a backlog each.
func (s scenarios) destinations(t *testing.T) {
	source := rig.Load(t, rig.WithGTIDs, rig.Mixed, rig.Rows/100)
	inTurnWithRelease(t, "destinations_100", func(b rig.Binlogmq) rig.Job {
		job := s.job(source, b)
		job.Copies = 100
		job.Partitions = 1
		return job
	})
}

// version is a binary to measure, and the prefix of its modes.
type version struct{ prefix, binary string }

func versions(t *testing.T) []version {
	return []version{{}, {"release_", rig.ReleasedBinary(t)}}
}

func (s scenarios) pulsar(t *testing.T) {
	compare := func(mode, keys string) {
		inTurnWithRelease(t, mode, func(b rig.Binlogmq) rig.Job {
			job := s.pulsarBroker().Job(s.mixed(), b, keys)
			job.Limit = s.mixed().Changes / 2
			return job
		})
	}
	compare("pulsar_unbatched", "batching: false")
	compare("pulsar_init", rig.PulsarAsInit)
}

// growth shows whether the cost per row and the memory depend on the backlog's size.
func (s scenarios) growth(t *testing.T) {
	all := s.job(rig.Load(t, rig.WithGTIDs, rig.Bulk, 10*rig.Rows), rig.Binlogmq{})
	tenth := all
	tenth.Limit = rig.Rows
	var c rig.Scenario
	c.Add("1x", tenth.Drain)
	c.Add("10x", all.Drain)
	c.Compare(t)
}
