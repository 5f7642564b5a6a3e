package bridge

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/stuck"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

// holdingSink confirms nothing, and reports a fixed status.
type holdingSink struct {
	groupSink
	status        sink.Status
	transactional bool
	lookup        time.Duration // of a topic
}

func (s *holdingSink) Traits() sink.Traits { return sink.Traits{Transactional: s.transactional} }
func (s *holdingSink) EndTransaction()     {}
func (s *holdingSink) Status() sink.Status { return s.status }

func (s *holdingSink) Partitions(ctx context.Context, _ string) (int32, error) {
	select {
	case <-time.After(s.lookup):
	case <-ctx.Done():
	}
	return 1, ctx.Err()
}

func (s *holdingSink) Publish(_ context.Context, slab *sink.Slab) (int, error) {
	messages := sinktest.Unpack(slab)
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range messages {
		s.held = append(s.held, &messages[i])
	}
	return len(messages), nil
}

// I13: a sink with unconfirmed messages is stuck, unless it can name what it waits for.
func TestStuckUnlessWaiting(t *testing.T) {
	for name, c := range map[string]struct {
		sink             *holdingSink
		committed, stuck bool
	}{
		"no cause":                {sink: &holdingSink{}, committed: true, stuck: true},
		"no cause, and no commit": {sink: &holdingSink{}, stuck: true},
		"outage":                  {sink: &holdingSink{status: sink.Status{Err: errors.New("unreachable")}}, committed: true},
		"quota":                   {sink: &holdingSink{status: sink.Status{Throttled: true}}, committed: true},
		"search or pipe":          {sink: &holdingSink{status: sink.Status{Waiting: true}}, committed: true},
		"topic lookup":            {sink: &holdingSink{lookup: time.Hour}, committed: true},
		"rest of a transaction":   {sink: &holdingSink{transactional: true}},
		"whole transaction":       {sink: &holdingSink{transactional: true}, committed: true, stuck: true},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				h := new(history)
				h.begin()
				h.rows(testTable(t, "orders", true), change{after: &testRow{id: 1}})
				if c.committed {
					h.end()
				}
				r := newRig(t, h, new(meta.Memory), time.Hour, 64)
				b := testBridge(t, func(o *Options) { o.Client, o.Sink, o.DrainTimeout = r.server.Client(testID), c.sink, time.Second })
				monitor := &stuck.Monitor{Log: slog.New(slog.DiscardHandler)}
				ctx, cancel := context.WithCancel(stuck.Scope{Monitor: monitor}.Attach(t.Context()))
				go func() {
					defer close(r.done)
					_ = b.Run(ctx) // the drain cannot succeed
				}()
				time.Sleep(2 * time.Minute)
				if incidents := monitor.Incidents(); len(incidents) > 0 != c.stuck || b.Status().Batches == 0 {
					t.Errorf("%d incidents, with status %+v", len(incidents), b.Status())
				}
				cancel()
				<-r.done
				if err := r.server.Stop(t.Context()); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
