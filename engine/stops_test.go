package engine

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/server"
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

func TestFailedSinksDoNotHideTheReadersStop(t *testing.T) {
	readerStop := &server.DestinationError{Err: errcode.SinkRuleUnmatched.New("a typo")}
	sinkStop := errors.Join(errcode.EngineDefaultChanged.New("tombstones"))
	for name, c := range map[string]struct {
		reader, sinks, ended error
		want                 bool
	}{
		"both":                   {readerStop, sinkStop, sinkStop, true},
		"only the sinks":         {nil, sinkStop, sinkStop, false},
		"the sinks repeat it":    {readerStop, readerStop, readerStop, false},
		"a later attempt failed": {readerStop, sinkStop, errors.New("no lease"), false},
	} {
		soft, stop := context.WithCancelCause(t.Context())
		stop(&allSinksFailed{c.sinks})
		p := &pipeline{soft: soft, final: &server.DestinationStatus{Err: c.reader}}
		if got := p.hasStopBesides(errcode.EngineFailed.Wrap(c.ended)); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
