package kafka

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// crashDuringStall returns a cluster whose topic shop has 14 messages, and a state that covers 10.
// Until replicate is called, the high watermark hides the other four.
func crashDuringStall(t *testing.T) (cl *kfake.Cluster, state []byte, replicate func()) {
	t.Parallel()
	cl = fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "shop"))
	s := newSequenced(t, at(cl.ListenAddrs()), nil, sink.Same)
	publishAll(t, s, numbered(nil, "shop", 1, 0, 10))
	s.Acknowledge(s.Mark())
	state = s.AppendState(nil)
	publishAll(t, s, numbered(nil, "shop", 1, 10, 4))
	must(t, s.Close(ctxFor(t, patience)))

	var replicated atomic.Bool
	cl.ControlKey(int16(kmsg.ListOffsets), func(r kmsg.Request) (kmsg.Response, error, bool) {
		cl.KeepControl()
		request := r.(*kmsg.ListOffsetsRequest)
		asksForWatermark := request.ReplicaID == -1 && request.Topics[0].Partitions[0].Timestamp == wire.LatestOffset
		if replicated.Load() || !asksForWatermark {
			return nil, nil, false
		}
		response := r.ResponseKind().(*kmsg.ListOffsetsResponse)
		response.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "shop", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: 10}}}}
		return response, nil, true
	})
	return cl, state, func() { replicated.Store(true) }
}

// waitsForReplicas runs work, and requires that the sink says that it waits, for longer than
// a disagreement may last. It then calls replicate, after which work must succeed.
func waitsForReplicas(t *testing.T, s *Sink, replicate func(), work func() error) {
	t.Helper()
	done := make(chan error, 1)
	go func() { done <- work() }()
	var since time.Time
	for since.IsZero() || time.Since(since) < 3*s.o.disagreeAfter {
		select {
		case err := <-done:
			t.Fatalf("it has ended during the stall: %v", err)
		case <-time.After(time.Millisecond):
		}
		if since.IsZero() && errcode.Of(s.Status().Err) == errcode.KafkaReplicasUnavailable {
			since = time.Now()
		}
	}
	replicate()
	must(t, <-done)
}

func impatient(brokers []string) Options {
	return Options{Brokers: brokers, disagreeAfter: 200 * time.Millisecond}
}

// I7, I12: a restart during a stall duplicates nothing, and needs no operator.
func TestRestartWaitsForReplicas(t *testing.T) {
	cl, state, replicate := crashDuringStall(t)
	s := newSequenced(t, impatient(cl.ListenAddrs()), state, sink.Same)
	waitsForReplicas(t, s, replicate, func() error { return firstError(t, s, "shop", 1, 10, 10) })
	verify(t, stored(t, cl, "shop", 1), 20)
	healed(t, s)
}

func TestReadBackWaitsForReplicas(t *testing.T) {
	cl, state, replicate := crashDuringStall(t)
	s := newSequenced(t, impatient(cl.ListenAddrs()), state, sink.Moved)
	found := 0
	waitsForReplicas(t, s, replicate, func() error {
		return s.ReadBack(ctxFor(t, patience), "shop", 0, sink.From{State: state}, func(*sink.Stored) error {
			found++
			return nil
		})
	})
	if found != 4 {
		t.Errorf("a reconciliation would omit %d messages, want 4", found)
	}
}

func TestCountWaitsForReplicas(t *testing.T) {
	cl, state, replicate := crashDuringStall(t)
	s := newSequenced(t, impatient(cl.ListenAddrs()), state, sink.Same)
	var counts map[string][]int64
	waitsForReplicas(t, s, replicate, func() (err error) {
		counts, err = s.StoredCounts(ctxFor(t, patience))
		return err
	})
	if got := counts["shop"]; len(got) != 1 || got[0] != 14 {
		t.Errorf("counted %v, want 14", got)
	}
}
