package kafka

import (
	"context"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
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
	s := newSink(t, Options{Brokers: []string{bootstrap}, Topics: config.KafkaTopics{Create: new(true)}, Dial: onlyBootstrap})
	ctx := ctxFor(t, patience)
	for _, topics := range [][]string{nil, {"existing"}, {"new"}} {
		found := s.Check(ctx, topics...)
		if len(found) != 1 || found[0].Severity != sink.SeverityError || !strings.Contains(found[0].Fix, "advertised.listeners") {
			t.Errorf("topics %q: %+v", topics, found)
		}
	}
	if _, err := s.Publish(ctx, sink.NewSlab(numbered(new(fates), "existing", 1, 0, 1)...)); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the advice of a running sink", func() bool { return strings.Contains(fmt.Sprint(s.Status()), "advertised.listeners") })
}

func TestCheckNamesAMissingCompactionLag(t *testing.T) {
	c := &checker{Sink: newSink(t, Options{Brokers: fakeCluster(t).ListenAddrs(), Mirror: true})}
	c.compactionLag("t", map[string]string{configCleanup: "compact"})
	if found := fmt.Sprint(c.found); !strings.Contains(found, "does not support min.compaction.lag.ms") {
		t.Error(found)
	}
}

func TestCheckWarnsThatTopicsKeepTheirPartitions(t *testing.T) {
	brokers := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(2, "shop")).ListenAddrs()
	for partitions, want := range map[int32]bool{0: false, 1: false, 2: false, 6: true} {
		s := newSink(t, Options{Brokers: brokers, Topics: config.KafkaTopics{Create: new(true), Partitions: partitions}})
		found := fmt.Sprint(s.Check(ctxFor(t, patience), "shop"))
		if strings.Contains(found, "keeps its partition count of 2") != want {
			t.Errorf("partitions: %d: %s", partitions, found)
		}
	}
}

func TestControllerPortIsNamed(t *testing.T) {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(wire.ProduceKey, -1)
	s := newSink(t, at(fakeCluster(t, kfake.NumBrokers(1), kfake.MaxVersions(versions)).ListenAddrs()))
	if found := s.Check(ctxFor(t, patience)); len(found) != 1 || !strings.Contains(found[0].Fix, "a broker's port") {
		t.Errorf("%+v", found)
	}
}
