package bridge

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
	"github.com/binlogmq/binlogmq/store"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

// runWithBudget publishes a history to out, and checks that the budget is released.
func runWithBudget(t *testing.T, h *history, out sink.Sink, budget *store.Budget) Status {
	st := runUntilIdle(t, h, func(o *Options) { o.Sink, o.Budget = out, budget })
	if budget.Used() != 0 {
		t.Errorf("%d bytes of the budget remain in use", budget.Used())
	}
	return st
}

// runUntilIdle publishes a history until the bridge has nothing to do. It needs a synctest bubble.
func runUntilIdle(t *testing.T, h *history, change func(*Options)) Status {
	r := newRig(t, h, new(meta.Memory), time.Hour, 0).run(func(o *Options) { o.DrainTimeout = time.Second; change(o) })
	time.Sleep(time.Second)
	st := r.bridge.Status()
	_ = r.stop() // a stalled sink cannot drain
	return st
}

// stalledSink confirms nothing.
type stalledSink struct {
	nullSink
	held []*sink.Message
	most int
}

func (s *stalledSink) Publish(_ context.Context, slab *sink.Slab) (int, error) {
	msgs := sinktest.Unpack(slab)
	for i := range msgs {
		s.held = append(s.held, &msgs[i])
	}
	s.most = max(s.most, len(s.held))
	return len(msgs), nil
}

func (s *stalledSink) Reset(context.Context) error {
	for _, m := range s.held {
		m.Owner.MessageDone(m, sink.ErrReset)
	}
	s.held = nil
	return nil
}

func TestBudgetShrinksTheWindow(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		h := randomHistory(t, rand.New(rand.NewPCG(1, 2)), 2000)
		ample, scarce := &stalledSink{nullSink: nullSink{3}}, &stalledSink{nullSink: nullSink{3}}
		runWithBudget(t, h, ample, store.NewBudget(64<<20))
		runWithBudget(t, h, scarce, store.NewBudget(1))
		// The smallest share is 1/128 of a window. Smaller batches alone would leave about a fifth in flight.
		if scarce.most == 0 || scarce.most > ample.most/50 {
			t.Errorf("%d messages were in flight with a small budget, and %d with a large one", scarce.most, ample.most)
		}
	})
}

func TestBudgetSplitsNoTransaction(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		h := randomHistory(t, rand.New(rand.NewPCG(3, 4)), 300)
		for _, e := range h.events {
			e.Size = 20 << 10 // two events fill the smallest share
		}
		out := &groupSink{nullSink: nullSink{3}, yielded: map[int64]bool{}}
		h.events, h.ends = h.events[:h.ends[40]], h.ends[:41] // within the ring and the window
		st := runWithBudget(t, h, out, store.NewBudget(1))
		if last := h.events[len(h.events)-1].Ordinal; st.Acked != last || len(out.yielded) > 0 {
			t.Errorf("acknowledged %d of %d changes, with %d in split transactions", st.Acked, last, len(out.yielded))
		}
	})
}
