package bridge

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/server"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/test/testenv/bubble"
)

// ownedSink fails the test when messages come after the lease is lost, but for one call that had asked just before.
type ownedSink struct {
	*faultSink
	t    *testing.T
	lost *atomic.Bool
	late *atomic.Int64
}

func (s ownedSink) Publish(ctx context.Context, slab *sink.Slab) (int, error) {
	if s.lost.Load() && s.late.Add(1) > 1 {
		s.t.Error("messages are sent after the lease was lost")
	}
	return s.faultSink.Publish(ctx, slab)
}

func (s ownedSink) Flush(ctx context.Context) error {
	if s.lost.Load() {
		s.t.Error("waited for messages in flight after the lease was lost")
	}
	return s.faultSink.Flush(ctx)
}

type ownedClient struct {
	Client
	t    *testing.T
	lost *atomic.Bool
	late *atomic.Int64
}

func (c ownedClient) Ack(ctx context.Context, id int64, state []byte) error {
	if c.lost.Load() && c.late.Add(1) > 1 {
		c.t.Error("a batch is acknowledged after the lease was lost")
	}
	return c.Client.Ack(ctx, id, state)
}

// TestOwnerI8: whenever the lease is lost, nothing more is sent or acknowledged, and Run ends. The
// next owner resumes without a gap.
func TestOwnerI8(t *testing.T) {
	for _, at := range []int64{1, 2, 3, 5, 8, 13, 30} {
		t.Run(fmt.Sprint(at), func(t *testing.T) {
			h := randomHistory(t, rand.New(rand.NewPCG(uint64(at), 3)), 40)
			m := &meta.Memory{}
			s := newFaultSink(uint64(at), 0)
			var lost atomic.Bool
			var asked, sent, acked atomic.Int64
			r := start(t, h, m, s, 0, func(o *Options) {
				o.Sink = ownedSink{s, t, &lost, &sent}
				o.Client = ownedClient{o.Client, t, &lost, &acked}
				o.Workers = -1 // one goroutine asks at a time, but for acknowledgements
				o.Owner = func() error {
					if asked.Add(1) < at {
						return nil
					}
					lost.Store(true)
					return fmt.Errorf("the lease is over: %w", meta.ErrFenced)
				}
			})
			var stop *encode.StopError
			if err := r.exit(); !errors.As(err, &stop) || !errors.Is(err, server.ErrFenced) {
				t.Fatalf("Run: %v", err)
			}
			_ = r.stop() // the lost one's own end
			r = start(t, h, m, s, 0, nil)
			r.wait(h.ord)
			if err := r.stop(); err != nil {
				t.Fatal(err)
			}
			checkLog(t, h, s, 3)
			if err := s.Close(context.Background()); err != nil {
				t.Error(err)
			}
		})
	}
}

// leaseLosingSink confirms nothing, and the lease expires during its first Publish.
type leaseLosingSink struct {
	stalledSink
	calls atomic.Int64
}

func (s *leaseLosingSink) Publish(ctx context.Context, slab *sink.Slab) (int, error) {
	s.calls.Add(1)
	return s.stalledSink.Publish(ctx, slab)
}

// With a stalled broker there is no acknowledgement, so only the check before
// each send can notice that the lease has expired.
func TestNothingIsSentAfterTheLeaseExpires(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		out := &leaseLosingSink{nullSink: nullSink{3}}
		runUntilIdle(t, randomHistory(t, rand.New(rand.NewPCG(1, 2)), 200), func(o *Options) {
			o.Sink, o.BatchBytes = out, 4<<10
			o.Owner = func() error {
				if out.calls.Load() > 0 {
					return meta.ErrFenced
				}
				return nil
			}
		})
		if n := out.calls.Load(); n != 1 {
			t.Errorf("Publish was called %d times, want only the call during which the lease expired", n)
		}
	})
}
