package pulsar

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

// byRace returns small under the race detector in the quick tier, and otherwise normal.
// make test-unit has run the normal size by then.
func byRace[T any](small, normal T) T {
	if testenv.RaceFlags() != nil {
		return testenv.ByTier(small, normal)
	}
	return normal
}
