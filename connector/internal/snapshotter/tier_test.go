package snapshotter

import (
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

// skipRaceInQuickTier is for a test that the race detector slows too much.
// make test-unit runs it without the detector, and the full tier with it.
func skipRaceInQuickTier(t *testing.T) {
	t.Helper()
	if testenv.RaceFlags() != nil {
		testenv.FullOnly(t)
	}
}
