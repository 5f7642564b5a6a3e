package engine

import (
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

func TestShowStopWaitsForTheRecord(t *testing.T) {
	for delay, advised := range map[time.Duration]bool{statusPatience / 2: true, 2 * statusPatience: false} {
		bubble.Test(t, func(t *testing.T) {
			p := &pipeline{failures: newFailures(), soft: t.Context(), hard: t.Context()}
			stop := errcode.SourceBinlogPurged.New("purged")
			time.AfterFunc(delay, func() {
				p.failures.add(failure{state.Failure{Error: "purged"}, errcode.Advice{Command: "COMMAND"}}, stop)
			})
			got := errcode.Text(p.showStop("", stop, statusPatience))
			if !strings.Contains(got, "purged") || strings.Contains(got, "COMMAND") != advised {
				t.Errorf("recorded after %v: %s", delay, got)
			}
			time.Sleep(delay)
		})
	}
}
