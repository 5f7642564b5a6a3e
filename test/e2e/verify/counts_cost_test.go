//go:build integration && bench

package verify

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/bench/verdict"
	"github.com/binlogmq/binlogmq/test/process"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// TestRepairCostInRequests prints what the merge gate counts, for the last release too.
func TestRepairCostInRequests(t *testing.T) {
	countBoth(t, "small_tables", "mysql84", (*countedMirror).countSmallTables)
	countBoth(t, "small_tables_mariadb", "mariadb", (*countedMirror).countSmallTables)
	countBoth(t, "small_tables_pulsar", "mysql84", func(m *countedMirror) {
		m.onPulsar = true
		m.countSmallTables()
	})
	countBoth(t, "chunks", "mysql84", func(m *countedMirror) {
		m.countChunks(40_000, 250*time.Millisecond)
	})
	countBoth(t, "dropped_tenants", "mysql84", (*countedMirror).countTopicReads)
	countBoth(t, "idle_requests", "mysql84", new(idleCounts).compare)
}

// countBoth runs a scenario with the last release, which has no limits, and then with the binary.
func countBoth(t *testing.T, scenario, kind string, count func(*countedMirror)) {
	t.Run(scenario, func(t *testing.T) {
		for _, version := range []string{"release", "current"} {
			if !regexp.MustCompile(os.Getenv("BINLOGMQ_BENCH_MODES")).MatchString(version) {
				continue
			}
			t.Run(version, func(t *testing.T) {
				m := newCountedMirror(t, testenv.NewMySQL(t, kind))
				m.figure = figuresOf(scenario + "." + version)
				if version == "release" {
					_, binary := testenv.Release(t, verdict.Baseline)
					t.Setenv("BINLOGMQ_TEST_BINARY", binary)
					m.unlimited = true
				}
				count(m)
			})
		}
	})
}

// idleCounts is what a mirror with default settings asks for in two idle minutes, apart from the rounds of erasure.
type idleCounts struct{ statements, connections int }

func (released *idleCounts) compare(m *countedMirror) {
	m.exec(threeRows("t")...)
	config := m.configure("snapshot", m.comparingSink("every: 24h"))
	m.child = process.Start(m.t, strings.NewReplacer("save_interval: 20ms, ", "", "heartbeat: 1s, ", "").Replace(config))
	m.child.AwaitReady()
	m.awaitProofs()
	time.Sleep(20 * time.Second) // for the first round of observations
	m.reset()
	time.Sleep(2 * time.Minute)
	traffic := m.source.Traffic()
	got := idleCounts{len(traffic.Commands), traffic.Connections + int(m.broker.Connections.Load())}
	m.figure("statements", float64(got.statements), "count")
	m.figure("connections", float64(got.connections), "count")
	if m.unlimited || released.statements == 0 { // the release has not run
		*released = got
		return
	}
	verdict.NoRegression(m.t, "statements", float64(got.statements)/float64(released.statements), verdict.Counted)
	m.limit("connections", got.connections, 1, float64(released.connections+1)) // a periodic one may fall into either run
}
