package kafka

import (
	"errors"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/binlogmq/binlogmq/sink"
)

// A connection that the broker closes must not disable the marker for good.
func TestMarkerAfterClosedConnection(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.Metadata, kmsg.CreateTopics, kmsg.Produce} {
		c := fakeCluster(t, kfake.NumBrokers(1))
		c.ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) {
			return nil, errors.New("close the connection"), true
		})
		s := newSink(t, Options{Brokers: c.ListenAddrs(), Deployment: "test", Destination: "shop", Sink: "out"})
		ctx := ctxFor(t, patience)
		if err := s.WriteMarker(ctx, "one"); !errors.Is(err, io.EOF) || errors.Is(err, sink.ErrMarkerUnavailable) {
			t.Errorf("closed during %s: %v; want a temporary error", key.Name(), err)
		}
		must(t, s.WriteMarker(ctx, "one"))
		if got, err := s.ReadMarker(ctx); got != "one" || err != nil {
			t.Errorf("closed during %s: marker %q, %v", key.Name(), got, err)
		}
	}
}
