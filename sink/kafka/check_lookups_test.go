package kafka

import (
	"context"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/binlogmq/binlogmq/sink"
)

func TestUnreachableAdvertisedAddress(t *testing.T) {
	const bootstrap = "bootstrap.test:9092"
	cl := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "existing"))
	onlyBootstrap := func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr != bootstrap {
			return nil, syscall.ECONNREFUSED
		}
		return new(net.Dialer).DialContext(ctx, network, cl.ListenAddrs()[0])
	}
	s := newSink(t, Options{Brokers: []string{bootstrap}, Dial: onlyBootstrap, Topics: Topics{Create: true}})
	ctx := ctxFor(t, patience)
	for _, topics := range [][]string{nil, {"existing"}, {"new"}} {
		found := s.CheckTopics(ctx, topics...)
		if len(found) != 1 || found[0].Severity != sink.SeverityError || !strings.Contains(found[0].Remedy, "advertised.listeners") {
			t.Errorf("topics %q: %+v", topics, found)
		}
	}
	if _, err := s.Publish(ctx, numbered(new(fates), "existing", 1, 0, 1)); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the advice of a running sink", func() bool { return strings.Contains(fmt.Sprint(s.Status()), "advertised.listeners") })
}

func TestCheckNamesAMissingCompactionLag(t *testing.T) {
	c := &checker{s: newSink(t, Options{Brokers: fakeCluster(t).ListenAddrs(), Topics: Topics{Mirror: true}})}
	c.compactionLag("t", map[string]string{configCleanup: "compact"})
	if found := fmt.Sprint(c.found); !strings.Contains(found, "does not support min.compaction.lag.ms") {
		t.Error(found)
	}
}
