//go:build bench

package bench

import (
	"testing"

	"github.com/binlogmq/binlogmq/test/bench/internal/rig"
	"github.com/binlogmq/binlogmq/test/process"
)

// comparison compares the CPU time of a full verify with that of the last release.
// The release publishes, because both can read its state.
func (s scenarios) comparison(t *testing.T) {
	source, release := lazySource(t, rig.Defaults, rig.Inserts(100), rig.Rows/2), rig.ReleasedBinary(t)
	for _, codec := range []string{"maxwell", "canal-json", "debezium"} {
		if mode := "verify_" + codec; rig.Modes.MatchString(mode) {
			t.Run(mode, func(t *testing.T) {
				topic := s.job(source(), rig.Binlogmq{Binary: release, Codec: codec}).Publish(t)
				rig.BesideRelease(t, topic.Verify(process.Binary(t)), topic.Verify(release))
			})
		}
	}
}
