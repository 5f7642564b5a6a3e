package kafka

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink"
)

func TestStatusShowsASearch(t *testing.T) {
	t.Parallel()
	cl := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "shop"))
	s, ctx := newSequenced(t, Options{Brokers: cl.ListenAddrs(), RequestTimeout: config.Duration(time.Hour)}, nil, sink.Same), ctxFor(t, patience)
	if _, err := s.Partitions(ctx, "shop"); err != nil {
		t.Fatal(err)
	}
	var searching atomic.Bool
	frozen := freeze(cl, kmsg.ListOffsets, searching.Load)
	if s.Status().Waiting {
		t.Error("an idle sink is waiting")
	}
	searching.Store(true)
	if _, err := s.Publish(ctx, sink.NewSlab(numbered(new(fates), "shop", 1, 0, 1)...)); err != nil {
		t.Fatal(err)
	}
	select {
	case <-frozen:
	case <-ctx.Done():
		t.Fatal("the sink did not search the partition")
	}
	if status := s.Status(); !status.Waiting || status.Err != nil {
		t.Errorf("during a search: %+v", status)
	}
}
