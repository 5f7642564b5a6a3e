//go:build bench

package bench

import (
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/bench/internal/rig"
)

// steady compares the cost and latency of a transaction with those of the last release.
func (s scenarios) steady(t *testing.T) {
	const warmUp = 2 * time.Second
	source := rig.Load(t, rig.WithGTIDs, rig.Mixed, 0)
	current := s.job(source, rig.Binlogmq{})
	release := s.job(source, rig.Binlogmq{Binary: rig.ReleasedBinary(t)})

	// Lingering trades latency for CPU time, and would hide a slower path.
	t.Run("steady_latency", func(t *testing.T) {
		var c rig.Scenario
		c.Add("release_linger_0", s.job(source, rig.Binlogmq{Binary: rig.ReleasedBinary(t), Linger: "0"}).Steady(warmUp))
		c.Add("linger_0", s.job(source, rig.Binlogmq{Linger: "0"}).Steady(warmUp))
		for _, v := range versions(t) {
			quiet := s.job(source, rig.Binlogmq{Binary: v.binary})
			quiet.Period = 100 * time.Millisecond
			c.Add(v.prefix+"quiet", quiet.Steady(warmUp))
		}
		results := c.Compare(t)
		results.NoRegression(t, "linger_0", rig.P50, rig.Switches, rig.Reads, rig.Writes)
		results.NoRegression(t, "quiet", rig.P50)
	})
	if !rig.Modes.MatchString("shared_load") {
		return
	}
	current.InsertSteadily(t)
	rig.BesideRelease(t,
		func(t *testing.T) rig.Result { return current.Follow(t, warmUp) },
		func(t *testing.T) rig.Result { return release.Follow(t, warmUp) })
}
