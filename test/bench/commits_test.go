//go:build bench

package bench

import (
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/bench/internal/rig"
	"github.com/binlogmq/binlogmq/test/bench/verdict"
)

// commits measures what waiting for commits costs. The backlog is compared with the last release when it does not wait.
func (s scenarios) commits(t *testing.T) {
	const warmUp = 2 * time.Second
	release := rig.Binlogmq{Binary: rig.ReleasedBinary(t), Source: "wait_for_commit: never"}
	t.Run("commits_backlog", func(t *testing.T) {
		if !rig.Modes.MatchString("always") {
			return
		}
		source := rig.Load(t, rig.WithGTIDs, rig.Single, rig.Rows/2)
		var c rig.Scenario
		c.Add("release_always", s.job(source, release).Drain)
		c.Add("always", s.job(source, rig.Binlogmq{Source: "wait_for_commit: always"}).Drain)
		results := c.Compare(t)
		results.NoRegression(t, "always", rig.Rate)
		verdict.Goal("commits_backlog_time", 1/results.Ratio(t, rig.Rate, "always", "release_always"), 1/0.97)
	})
	for _, server := range []struct {
		name, kind        string
		statements, delay float64
	}{
		{"gtids", rig.WithGTIDs, 300, 4},
		{"files", rig.Defaults, 800, 10},
		{"mariadb", "mariadb", 800, 10},
	} {
		t.Run("commits_"+server.name, func(t *testing.T) {
			if !rig.Modes.MatchString(server.name) {
				return
			}
			source := rig.SemiSync(t, server.kind, 2*time.Millisecond)
			var c rig.Scenario
			c.Add("never_"+server.name, s.job(source, rig.Binlogmq{Source: "wait_for_commit: never"}).Steady(warmUp))
			c.Add(server.name, s.job(source, rig.Binlogmq{}).Steady(warmUp))
			results := c.Compare(t)
			if statements := results.Median(server.name, rig.Statements); statements > server.statements {
				t.Errorf("%.0f statements per second; the limit is %.0f", statements, server.statements)
			}
			added := results.Median(server.name, rig.P50) - results.Median("never_"+server.name, rig.P50)
			rig.Figure("commits_"+server.name+"_added_p50", added, "ms")
			verdict.Goal("commits_"+server.name+"_added_ms", added, server.delay)
		})
	}
}
