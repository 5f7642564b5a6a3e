package pulsar

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
	"github.com/binlogmq/binlogmq/sink/sinktest"
)

func awaitCode(t testing.TB, s *Sink, code errcode.Code) {
	t.Helper()
	eventually(t, string(code), func() bool { return errcode.Of(s.Status().Err) == code })
}

func TestUnreachableAtFirstStart(t *testing.T) {
	t.Parallel()
	for _, producer := range []string{ProducerWire, ProducerClient} {
		s, err := New(Options{
			URL: deadBroker(t), Producer: producer,
			Deployment: "a", Destination: "b", Sink: "c", Logger: discard,
		})
		must(t, err)
		restore(t, s, nil, false)
		awaitCode(t, s, errcode.PulsarUnreachable)
		if _, err := s.ReadMarker(limit(t)); err == nil || errors.Is(err, sink.ErrMarkerUnavailable) {
			t.Errorf("want a temporary error, got %v", err)
		}
		must(t, s.Close(limit(t)))
	}
}

func TestOneOutageForAllPartitions(t *testing.T) {
	const partitions = 20
	for name, c := range map[string]struct {
		lasts          time.Duration
		warnings, ends int
	}{
		"brief": {time.Second, 0, 0},
		"long":  {100 * time.Second, 2, 1},
	} {
		inVirtualTime(t, name, func(t *testing.T) {
			var log strings.Builder
			cl := newCluster()
			cl.partitioned = map[string]int{topic: partitions}
			cl.unreachable = errors.New("connection refused")
			s := newFake(t, cl, func(o *Options) { o.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
			restore(t, s, nil, false)
			for i := range int32(partitions) {
				_, err := s.Publish(limit(t), sink.NewSlab(sinktest.Messages(sinktest.NewRecorder(nil), topic, i, int64(i)+1, 1)...))
				must(t, err)
			}
			time.Sleep(c.lasts)
			cl.set(func() { cl.unreachable = nil })
			must(t, s.Flush(limit(t)))
			time.Sleep(2 * probeInterval)
			must(t, s.Close(limit(t)))
			text := log.String()
			if strings.Count(text, `WARN msg="pulsar: sink unhealthy"`) != c.warnings || strings.Count(text, "outage ended") != c.ends {
				t.Errorf("want %d warnings and %d ends:\n%s", c.warnings, c.ends, text)
			}
		})
	}
}

// The first failed read is reported while wider reads are still running.
func TestFailedScanNamesItsCause(t *testing.T) {
	cl, from := unclean(t, 0)
	cause := errors.New("ledger 7 is unreadable")
	cl.sees = func(ctx context.Context, scans int, _ wire.From, _ []int64) ([]int64, error) {
		if scans > 1 {
			<-ctx.Done()
		}
		return nil, cause
	}
	crashed := newTracker()
	crashed.restore(from, origin{})
	s := next(t, cl, crashed.append(nil, false), sink.Same, nil)
	_, err := s.Publish(limit(t), sink.NewSlab(sinktest.Messages(sinktest.NewRecorder(nil), topic, 0, 40, 1)...))
	must(t, err)
	awaitCode(t, s, errcode.PulsarReadFailed)
	if err := s.Status().Err; !errors.Is(err, cause) || !strings.Contains(err.Error(), topic) {
		t.Errorf("got %v", err)
	}
}
