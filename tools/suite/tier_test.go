package main

import (
	"testing"

	"github.com/binlogmq/binlogmq/test/testenv"
)

// skipRaceInQuickTier is for a test that spends its time in the go command.
// make test-unit runs it without the race detector, and the full tier with it.
func skipRaceInQuickTier(t *testing.T) {
	t.Helper()
	if testenv.RaceFlags() != nil {
		testenv.FullOnly(t)
	}
}
