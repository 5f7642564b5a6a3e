package dump

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
)

func TestPausesAfterEvictions(t *testing.T) {
	for name, c := range map[string]struct {
		streams []time.Duration // how long each lasts
		want    string
	}{
		"newcomer":             {make([]time.Duration, 10), "[0s 0s 10s 20s 40s 1m20s 2m40s 5m0s 5m0s 5m0s]"},
		"established":          {[]time.Duration{time.Minute, 0, 0, 0}, "[0s 0s 0s 10s]"},
		"overlapping restarts": {[]time.Duration{0, time.Hour, time.Hour, time.Hour}, "[0s 0s 0s 0s]"},
		"an old conflict":      {[]time.Duration{0, 0, 0, time.Hour}, "[0s 0s 10s 0s]"},
	} {
		claim, pauses := &Claim{}, make([]time.Duration, len(c.streams))
		for i, lasts := range c.streams {
			now := claim.admitted.Add(lasts)
			if conflict, ok := errors.AsType[*Conflict](claim.Ended(&binlog.ServerError{Code: diagnose.SameID}, now)); ok {
				pauses[i] = conflict.Pause
			}
			claim.admitted = now.Add(pauses[i])
		}
		if got := fmt.Sprint(pauses); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
