package bridge

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
)

// driftLog is an event.DriftRecorder.
type driftLog struct {
	mu             sync.Mutex
	unsaved, saved []event.Drift
}

func (l *driftLog) Record(d event.Drift) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unsaved = append(l.unsaved, d)
}

func (l *driftLog) Save(context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.saved, l.unsaved = append(l.saved, l.unsaved...), nil
	return nil
}

// chunkWithLargeRows has five snapshot rows. Rows 2 and 5 exceed smallLimit.
func chunkWithLargeRows(t *testing.T, reason string) *history {
	h, large := &history{offset: 4}, strings.Repeat("z", 200)
	h.chunk(testTable(t, "a", true), &testRow{1, "", 0}, &testRow{2, large, 0}, &testRow{3, "", 0}, &testRow{4, "", 0}, &testRow{5, large, 0})
	h.events[0].Txn.Snapshot.Reason = reason
	h.want = slices.DeleteFunc(h.want, func(w want) bool { return strings.Contains(w.value, large) })
	return h
}

const smallLimit = 350

func (s *faultSink) storedKeys() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var keys []string
	for _, r := range s.log {
		keys = append(keys, string(r.key))
	}
	slices.Sort(keys)
	return strings.Join(slices.Compact(keys), " ")
}

func TestOptionalRowsDoNotStopTheSink(t *testing.T) {
	failLarge := &textCodec{fail: func(r *event.Row) error {
		if r.Index == 1 || r.Index == 4 {
			return errors.New("zzz is invalid")
		}
		return nil
	}}
	for name, c := range map[string]struct {
		reason      string
		brokerLimit int64
		change      func(*Options)
		cause       event.DriftCause // "" for a stop
	}{
		"configured limit": {"audit", 0, oversize(encode.StopOversize, smallLimit), event.DriftOversized},
		"broker's limit":   {"audit", smallLimit, oversize(encode.StopOversize, 0), event.DriftOversized},
		"lowered limit":    {"audit", smallLimit, oversize(encode.StubOversize, 1000), event.DriftOversized},
		"no room for stub": {"audit", 0, oversize(encode.StubOversize, 250), event.DriftOversized},
		"encoding error":   {"audit", 0, func(o *Options) { o.Codec = failLarge }, event.DriftSkipped},
		"fill":             {"", smallLimit, func(o *Options) { o.Mirror = true }, event.DriftOversized},
		"other snapshot":   {"", smallLimit, oversize(encode.StopOversize, 0), ""},
	} {
		t.Run(name, func(t *testing.T) {
			h, s, drift := chunkWithLargeRows(t, c.reason), &limitSink{faultSink: newFaultSink(1, 0)}, new(driftLog)
			defer s.Close(context.Background())
			s.large.Store(c.brokerLimit)
			r := start(t, h, &meta.Memory{}, s.faultSink, 0, func(o *Options) { c.change(o); o.Sink, o.Drift = s, drift })
			if c.cause == "" {
				if err := r.exit(); !errors.As(err, new(*encode.StopError)) || s.storedKeys() != "a/1" {
					t.Errorf("stored %s, then: %v", s.storedKeys(), err)
				}
				if err := r.stop(); err != nil {
					t.Error(err)
				}
				return
			}
			r.wait(h.ord)
			if err := r.stop(); err != nil || s.storedKeys() != "a/1 a/3 a/4" {
				t.Errorf("stored %s, then: %v", s.storedKeys(), err)
			}
			wrong := func(d event.Drift) bool {
				return d.Table != "a" || d.Cause != c.cause || strings.Contains(d.Detail, "zzz")
			}
			if len(drift.saved) < 2 || len(drift.unsaved) > 0 || slices.ContainsFunc(drift.saved, wrong) {
				t.Errorf("saved %+v, unsaved %+v", drift.saved, drift.unsaved)
			}
			if left := r.bridge.saved.state.Omitted; len(left) > 0 {
				t.Errorf("acknowledged omissions remain: %v", left)
			}
		})
	}
}

// rejectingSink accepts a message, which its broker then finds too large.
type rejectingSink struct{ *countSink }

func (s rejectingSink) Publish(_ context.Context, slab *sink.Slab) (int, error) {
	messages := sinktest.Unpack(slab)
	if len(messages) == 0 {
		return 0, nil
	}
	s.mu.Lock()
	s.total++
	s.mu.Unlock()
	s.set(func() {
		s.queue = append(s.queue, &messages[0])
		s.abort(sink.TooLarge(&messages[0], errors.New("too large for the topic")))
	})
	return 1, nil
}

// The session that leaves the row out publishes nothing, so the sink's mark still covers the rejected message.
func TestRejectedRowIsNotAcknowledgedI1(t *testing.T) {
	h, s := &history{offset: 4}, rejectingSink{&countSink{faultSink: newFaultSink(1, 0)}}
	defer s.Close(context.Background())
	h.chunk(testTable(t, "a", true), &testRow{1, "", 0})
	r := start(t, h, &meta.Memory{}, s.faultSink, 0, func(o *Options) { o.Sink, o.Mirror, o.Drift = s, true, new(driftLog) })
	r.wait(h.ord)
	if err := r.stop(); err != nil || s.total != 1 || s.acked != 0 {
		t.Errorf("%d messages were rejected and %d acknowledged, want 1 and 0: %v", s.total, s.acked, err)
	}
}

// unacknowledging is a client whose cursor never moves.
type unacknowledging struct {
	Client
	reached func()
}

func (c unacknowledging) Ack(context.Context, int64, []byte) error {
	c.reached()
	return errors.New("the process is about to crash")
}

// A replay sends the same rows as the crashed run, although the limits have changed.
func TestOmissionsAreReplayedI5(t *testing.T) {
	type run struct {
		configured, broker int
		mirror             bool
	}
	for name, c := range map[string]struct {
		crashed, replay run
		want            string
	}{
		"raised at the broker": {run{0, smallLimit, true}, run{0, 0, true}, "a/1 a/3 a/4"},
		"raised":               {run{smallLimit, 0, true}, run{1000, 0, true}, "a/1 a/3 a/4"},
		"no longer a mirror":   {run{smallLimit, 0, true}, run{smallLimit, 0, false}, "a/1 a/3 a/4"},
		"lowered":              {run{1000, 0, true}, run{smallLimit, 0, true}, "a/1 a/2 a/3 a/4 a/5"},
		"introduced":           {run{0, 0, true}, run{smallLimit, 0, true}, "a/1 a/2 a/3 a/4 a/5"},
	} {
		t.Run(name, func(t *testing.T) {
			h, memory := chunkWithLargeRows(t, ""), &meta.Memory{}
			for i, settings := range []run{c.crashed, c.replay} {
				s, store := &limitSink{faultSink: newFaultSink(1, 0)}, &killableStore{Memory: memory}
				s.large.Store(int64(settings.broker))
				confirmed, reached := context.WithCancel(t.Context())
				r := start(t, h, store, s.faultSink, 0, func(o *Options) {
					o.Sink, o.MaxMessageBytes, o.Mirror = s, settings.configured, settings.mirror
					o.Client, o.BatchEvents, o.BatchBytes = unacknowledging{o.Client, reached}, 100, 1<<20
				})
				<-confirmed.Done()
				r.kill(store)
				if err := s.Close(t.Context()); err != nil || s.storedKeys() != c.want {
					t.Errorf("run %d stored %s, want %s: %v", i, s.storedKeys(), c.want, err)
				}
			}
		})
	}
}
