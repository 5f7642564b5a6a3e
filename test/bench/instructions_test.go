//go:build bench

package bench

import (
	"testing"

	"github.com/binlogmq/binlogmq/test/bench/internal/rig"
	"github.com/binlogmq/binlogmq/test/bench/verdict"
)

// instructions compares the instructions per row with those of the last release.
// Unlike times, they hardly depend on what else the machine does.
func (s scenarios) instructions(t *testing.T) {
	single := lazySource(t, rig.Defaults, rig.Inserts(1), rig.Rows/20)
	backlog := lazySource(t, rig.Defaults, rig.Inserts(100), rig.Rows/10)
	for _, codec := range []string{"maxwell", "canal-json", "debezium"} {
		s.compareInstructions(t, "single_"+codec, single, codec)
		s.compareInstructions(t, "backlog_"+codec, backlog, codec)
	}
}

func (s scenarios) compareInstructions(t *testing.T, mode string, source func() rig.Source, codec string) {
	if !rig.Modes.MatchString(mode) {
		return
	}
	count := func(name, binary string) float64 {
		job := s.job(source(), rig.Binlogmq{Binary: binary, Codec: codec})
		var counts []float64
		for range rig.Rounds {
			t.Run(name, func(t *testing.T) { counts = append(counts, job.InstructionsPerRow(t, name)) })
		}
		rig.Figure("instructions_"+name, rig.Median(counts), "instructions/row")
		return rig.Median(counts)
	}
	current, release := count(mode, ""), count("release_"+mode, rig.ReleasedBinary(t))
	rig.Figure("instructions_"+mode+"_over_release", current/release, "times")
	verdict.NoRegression(t, mode, current/release, verdict.Counted)
}
