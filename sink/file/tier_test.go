package file

import "github.com/binlogmq/binlogmq/test/testenv"

// byRace returns small under the race detector in the quick tier, and otherwise normal.
// make test-unit has run the normal size by then.
func byRace[T any](small, normal T) T {
	if testenv.RaceFlags() != nil {
		return testenv.ByTier(small, normal)
	}
	return normal
}
