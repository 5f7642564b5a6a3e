package servers

import (
	"context"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

func TestPrimaryIsSeenAfterItsStart(t *testing.T) {
	for uptime, wait := range map[int64]time.Duration{0: 2 * time.Second, 1: 2 * time.Second, 2: 0, 3600: 0} {
		bubble.Test(t, func(t *testing.T) {
			began := time.Now()
			start := began.Unix() - uptime
			_, seen, err := afterStart(t.Context(), func(context.Context) (int64, int64, error) { return start, time.Now().Unix(), nil })
			if err != nil {
				t.Fatal(err)
			}
			if lateEstimate := start + 1; lateEstimate >= seen {
				t.Errorf("uptime %d: a server that is seen %d s after its start counts as restarted", uptime, seen-start)
			}
			if waited := time.Since(began); waited != wait {
				t.Errorf("uptime %d: waited %s, want %s", uptime, waited, wait)
			}
		})
	}
}
