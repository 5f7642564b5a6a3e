package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// While the broker does not answer, a backlog fills the pipeline and a trickle waits.
func TestOnlyABacklogIsPipelined(t *testing.T) {
	cl := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "shop"))
	s := newSink(t, Options{Brokers: cl.ListenAddrs(), BatchBytes: 4096, RequestTimeout: config.Duration(patience)})
	ctx, next := ctxFor(t, patience), 0
	var f fates
	publish := func(n int) {
		_, err := s.Publish(ctx, sink.NewSlab(numbered(&f, "shop", 1, next, n)...))
		must(t, err)
		next += n
	}
	await := func(requests int, holding bool) {
		eventually(t, "the requests in flight", func() bool {
			s.ses.mu.Lock()
			defer s.ses.mu.Unlock()
			p := s.ses.topics["shop"].lanes[0].broker.pipe
			return len(p.sent) == requests && p.holding == holding
		})
	}
	publish(1)
	must(t, s.Flush(ctx))

	answer := make(chan struct{})
	cl.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		select {
		case <-answer:
		case <-ctx.Done():
		}
		return nil, nil, false
	})
	publish(1)
	await(1, false)
	publish(1)
	await(1, true)
	publish(10_000)
	await(s.o.RequestsInFlight, false)
	close(answer)
	must(t, s.Flush(ctx))
	verify(t, readAll(t, cl.ListenAddrs(), "shop", next), next)
}

func TestLargeRequestsAreCompressedInParallel(t *testing.T) {
	const partitions, total = 6, 30_000
	for _, codec := range []string{"lz4", "gzip", "snappy", "zstd"}[:testenv.ByTier(1, 4)] {
		cl := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(partitions, "shop"))
		s := newSink(t, Options{Brokers: cl.ListenAddrs(), Compression: codec})
		var f fates
		ctx := ctxFor(t, patience)
		_, err := s.Publish(ctx, sink.NewSlab(numbered(&f, "shop", partitions, 0, total)...))
		must(t, err)
		must(t, s.Flush(ctx))
		verify(t, readAll(t, cl.ListenAddrs(), "shop", total), total)
	}
}
