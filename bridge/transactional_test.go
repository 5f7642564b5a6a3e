package bridge

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/sinktest"
)

// groupSink confirms the messages of a source transaction when it has ended, or when it must.
type groupSink struct {
	nullSink
	sinktest.Inert
	mu       sync.Mutex
	held     []*sink.Message // of the open transaction
	ended    []*sink.Message // of complete transactions
	delay    int64           // transactions that end before this ordinal are confirmed only at a yield
	groups   [][]int64       // ordinals confirmed together
	yielded  map[int64]bool
	finished int
}

var _ sink.Transactional = (*groupSink)(nil)

func (s *groupSink) Traits() sink.Traits { return sink.Traits{Transactional: true} }

func (s *groupSink) release(err error) {
	for _, m := range s.held {
		m.Owner.MessageDone(m, err)
	}
	s.held = nil
}

func (s *groupSink) commit() {
	for _, m := range s.ended {
		m.Owner.MessageDone(m, nil)
	}
	s.ended = nil
}

func (s *groupSink) end() {
	if len(s.held) == 0 {
		return
	}
	var ordinals []int64
	for _, m := range s.held {
		ordinals = append(ordinals, m.Sequence)
	}
	s.groups = append(s.groups, ordinals)
	s.ended, s.held = append(s.ended, s.held...), nil
	if ordinals[len(ordinals)-1] >= s.delay {
		s.commit()
	}
}

func (s *groupSink) Publish(_ context.Context, slab *sink.Slab) (int, error) {
	msgs := sinktest.Unpack(slab)
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(msgs)
	for i := range n {
		more := msgs[i].More // the slab may be reused after the last one
		if s.held = append(s.held, &msgs[i]); !more {
			s.end()
		}
	}
	return n, nil
}

func (s *groupSink) EndTransaction() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end()
}

func (s *groupSink) Settled(context.Context, []byte) error { return nil }

// YieldIf first completes a delayed commit, as if that had just overtaken the call.
func (s *groupSink) YieldIf(full func() bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.commit()
	if !full() {
		return
	}
	for _, m := range s.held {
		s.yielded[m.Sequence] = true
	}
	s.release(nil)
}

func (s *groupSink) Finish(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.finished++
	s.release(sink.ErrReset)
	return nil
}

func (s *groupSink) Reset(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.release(sink.ErrReset)
	return nil
}

// A sink that keeps source transactions learns where each ends; only one that does not fit into ring or window is cut.
func TestSourceTransactionsAreDistinguished(t *testing.T) {
	for seed := range uint64(10) {
		h := randomHistory(t, rand.New(rand.NewPCG(seed, 11)), 120)
		transaction, events := map[int64]int{}, map[int]int{} // of an ordinal; of a transaction
		begin := 0
		for i, end := range h.ends {
			for _, e := range h.events[begin:end] {
				for o := e.Ordinal; e.Kind == event.Rows && o < e.Ordinal+int64(e.Rows); o++ {
					transaction[o] = i
				}
			}
			events[i], begin = end-begin, end
		}
		s := &groupSink{nullSink: nullSink{3}, yielded: map[int64]bool{}}
		if seed >= 6 {
			s.delay = h.want[len(h.want)-1].ordinal
		}
		// The ring stalls some runs, the window others.
		r := newRig(t, h, new(meta.Memory), time.Hour, 40+30*int(seed%2))
		r.run(func(o *Options) { o.Sink, o.BatchEvents, o.WindowBatches = s, 7, 8 })
		r.wait(h.want[len(h.want)-1].ordinal)
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		left, small := map[int]int64{}, 0
		for o, i := range transaction {
			left[i]++
			if s.yielded[o] && events[i] < 24 {
				small++
			}
		}
		if small > 0 {
			t.Errorf("seed %d: %d row changes of small transactions were cut off", seed, small)
		}
		if len(s.yielded) == 0 {
			t.Errorf("seed %d: no transaction was too large", seed)
		}
		for _, g := range s.groups {
			seen := map[int64]bool{}
			for _, o := range g {
				seen[o] = true
				if transaction[o] != transaction[g[0]] {
					t.Fatalf("seed %d: ordinals %d and %d of different transactions are confirmed together", seed, g[0], o)
				}
			}
			if i := transaction[g[0]]; int64(len(seen)) != left[i] && events[i] < 24 {
				if _, row := transaction[g[0]]; row {
					t.Fatalf("seed %d: %d of %d row changes of transaction %d are confirmed together", seed, len(seen), left[i], i)
				}
			}
		}
		if s.finished != 1 {
			t.Errorf("seed %d: finished %d times", seed, s.finished)
		}
	}
}
