package pulsar

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
	"github.com/binlogmq/binlogmq/sink/sinktest"
)

// checkpoints stands in for the cursor store.
type checkpoints struct {
	mu    sync.Mutex
	state []byte
	err   error
}

// restore restores s from state and keeps its checkpoints.
func restore(t testing.TB, s *Sink, state []byte, drained bool) *checkpoints {
	t.Helper()
	c := &checkpoints{state: state}
	s.SetCheckpoint(func(context.Context) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.err == nil {
			c.state = s.AppendState(nil)
		}
		return c.err
	}, drained)
	_, err := s.Restore(limit(t), state, sink.Same)
	must(t, err)
	return c
}

func (c *checkpoints) saved() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state
}

func (c *checkpoints) setError(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.err = err
}

func isSavedIdle(state []byte, topic string) bool {
	from, _ := parseState(state)
	value, listed := from.phases[topic]
	return listed && value == savedIdle
}

// publishAt returns the result of one message with the given commit time.
func publishAt(t testing.TB, s *Sink, topic string, sequence int64, committed time.Time) error {
	t.Helper()
	r := sinktest.NewRecorder(nil)
	msgs := sinktest.Messages(r, topic, 0, sequence, 1)
	msgs[0].Time = committed.UnixMilli()
	if _, err := s.Publish(limit(t), sink.NewSlab(msgs...)); err != nil {
		return err
	}
	if err := s.Flush(limit(t)); err != nil {
		t.Fatalf("%v; status: %v", err, s.Status().Err)
	}
	_, err := r.Result(&msgs[0])
	return err
}

func TestIdleMarkIsWithdrawnBeforeSending(t *testing.T) {
	t.Parallel()
	cl := newCluster()
	s := opened(t, cl, nil)
	store := restore(t, s, nil, false)
	cl.fate = func(*entry) fate {
		if isSavedIdle(store.saved(), topic) {
			t.Error("a message was sent while the saved state says idle")
		}
		return normal
	}
	must(t, publish(t, s, 1, 10))
	eventually(t, "the idle mark", func() bool { return isSavedIdle(store.saved(), topic) })
	store.setError(errors.New("disk full"))
	if err := publish(t, s, 11, 20); errcode.Of(err) != errcode.PulsarCheckpointFailed {
		t.Fatalf("got %v", err)
	}
	store.setError(nil)
	must(t, s.Reset(limit(t)))
	must(t, publish(t, s, 11, 20))
	sinktest.CheckExact(t, "stored", cl.read(topic), seqRange(1, 20))
}

func TestPartitionIsNotIdleDuringReplay(t *testing.T) {
	cl, from := unclean(t, 0)
	crashed := newTracker()
	crashed.restore(from, origin{})
	s := opened(t, cl, nil)
	restore(t, s, crashed.append(nil, false), false)
	for _, last := range []int64{50, 99} {
		must(t, publish(t, s, 40, last))
		must(t, s.Reset(limit(t)))
		restarted := opened(t, cl, nil)
		restore(t, restarted, s.AppendState(nil), true)
		if got := isSavedIdle(restarted.AppendState(nil), topic); got != (last == 99) {
			t.Errorf("after replaying up to %d of 99, idle is %t", last, got)
		}
	}
}

// The first message after the broker's state expired may never arrive. The state
// is then still empty, which is no reason to stop.
func TestInterruptedFirstMessageAfterExpiry(t *testing.T) {
	for _, crash := range []bool{false, true} {
		cl := newCluster()
		cl.fate = on(11, denied)
		stopped := newTracker()
		stopped.confirm(stopped.partition(topic), 10<<subIndexBits)
		s := opened(t, cl, nil)
		store := restore(t, s, stopped.append(nil, false), true)
		if publish(t, s, 11, 11) == nil {
			t.Fatal("the message was not rejected")
		}
		state := store.saved()
		must(t, s.Reset(limit(t)))
		if crash {
			s = opened(t, cl, nil)
			restore(t, s, state, false)
		}
		cl.set(func() { cl.fate = nil })
		must(t, publish(t, s, 11, 20))
		sinktest.CheckExact(t, "stored", cl.read(topic), seqRange(11, 10))
	}
}

// The states are in the released formats, which have no phases.
func TestRecoveryWithoutEvidence(t *testing.T) {
	const body = "\x01\x01\x00\x1d" + topic + "\x81\x50" // sequence 10 is confirmed
	denied := &wire.Error{Code: wire.CodeAuthorization}
	for name, c := range map[string]struct {
		drained bool
		age     time.Duration // of the next change
		read    error
		want    errcode.Code
	}{
		"graceful stop":               {true, time.Hour, nil, ""},
		"graceful stop, produce only": {true, time.Hour, denied, ""},
		"crash, new change":           {false, 0, nil, ""},
		"crash, old change":           {false, time.Hour, nil, errcode.PulsarDeliveryUnknown},
		"crash, wrong source clock":   {false, -time.Hour, nil, errcode.PulsarDeliveryUnknown},
		"crash, produce only":         {false, time.Hour, denied, errcode.PulsarReadFailed},
	} {
		for _, state := range []string{"\x01" + body, "\x02" + body + "\x01\x00\x01u\x07"} {
			t.Run(name, func(t *testing.T) {
				cl := newCluster()
				cl.scan = c.read
				first := opened(t, cl, nil)
				restore(t, first, []byte(state), c.drained)
				must(t, publish(t, first, 5, 10))
				must(t, first.Close(limit(t)))

				// A graceful stop does not resolve an earlier crash.
				s := opened(t, cl, nil)
				restore(t, s, first.AppendState(nil), true)
				if err := publishAt(t, s, topic, 11, time.Now().Add(-c.age)); errcode.Of(err) != c.want {
					t.Fatalf("got %v, want %q", err, c.want)
				}
				var want []int64
				if c.want == "" {
					want = []int64{11}
				}
				sinktest.CheckExact(t, name, cl.read(topic), want)
			})
		}
	}
}
