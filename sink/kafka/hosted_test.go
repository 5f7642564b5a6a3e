package kafka

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
	"github.com/binlogmq/binlogmq/test/testenv/gateway"
)

// hosted returns a broker with the topic shop, and a gateway to it.
func hosted(t *testing.T, partitions int32, rules gateway.Rules) (broker []string, g *gateway.Gateway) {
	t.Parallel()
	broker = fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(partitions, "shop")).ListenAddrs()
	return broker, gateway.Start(t, broker[0], rules)
}

func publishAll(t *testing.T, s *Sink, msgs []sink.Message) {
	t.Helper()
	var f fates
	for i := range msgs {
		msgs[i].Owner = &f
	}
	ctx := ctxFor(t, time.Minute)
	_, err := s.Publish(ctx, sink.NewSlab(msgs...))
	if err == nil {
		err = s.Flush(ctx)
	}
	if ok, errs := f.count(); err != nil || ok != len(msgs) {
		t.Fatalf("%d of %d messages confirmed: %v %v; status %v", ok, len(msgs), err, errs, s.Status().Err)
	}
}

func countRecords(ctx context.Context, s *Sink, topic string) (n int, err error) {
	err = s.Scan(ctx, &sink.ScanCursor{Topic: topic}, func(*sink.Record) error { n++; return nil })
	return n, err
}

func TestEmptyFetchIsNotTheEnd(t *testing.T) {
	broker, g := hosted(t, 1, gateway.Rules{SlowReads: 2})
	o, ctx := at([]string{g.Addr}), ctxFor(t, patience)
	first := newSequenced(t, o, nil, sink.Same)
	if _, err := first.Partitions(ctx, "shop"); err != nil {
		t.Fatal(err)
	}
	beforeCrash := first.AppendState(nil)
	publishAll(t, first, numbered(nil, "shop", 1, 0, 100))
	if err := first.WriteMarker(ctx, "owner"); err != nil {
		t.Fatal(err)
	}

	s := newSequenced(t, o, beforeCrash, sink.Same)
	publishAll(t, s, numbered(nil, "shop", 1, 0, 150))
	verify(t, readAll(t, broker, "shop", 150), 150)
	for range 2 {
		if n, err := countRecords(ctx, s, "shop"); n != 150 || err != nil {
			t.Errorf("Scan found %d records: %v", n, err)
		}
		s.marker.close()
		if marker, err := s.ReadMarker(ctx); marker != "owner" {
			t.Errorf("marker %q: %v", marker, err)
		}
	}
}

func TestOnlyACompactedTopicMayLackItsEnd(t *testing.T) {
	broker, g := hosted(t, 1, gateway.Rules{SlowReads: 1})
	withAdmin(t, broker, func(ctx context.Context, c *kadm.Client) error {
		_, err := c.CreateTopic(ctx, 1, 1, map[string]*string{configCleanup: new("compact")}, "compacted")
		return err
	})
	writer := newSink(t, at(broker))
	s := newSink(t, Options{Brokers: []string{g.Addr}, RequestTimeout: config.Duration(2 * time.Second)})
	for _, topic := range []string{"shop", "compacted"} {
		publishAll(t, writer, numbered(nil, topic, 1, 0, 10))
		if _, err := countRecords(ctxFor(t, patience), s, topic); hasCode(err, wire.CodeRequestTimedOut) != (topic == "shop") {
			t.Errorf("%s: %v", topic, err)
		}
	}
}

func TestInternalTopicsUnderAPolicy(t *testing.T) {
	_, g := hosted(t, 1, gateway.Rules{ForbiddenConfigs: []string{"segment.bytes"}})
	s := newTransactional(t, at([]string{g.Addr}), nil, sink.Same)
	publishAll(t, s, numbered(nil, "shop", 1, 0, 10))
	if err := s.WriteMarker(ctxFor(t, patience), "owner"); err != nil {
		t.Fatal(err)
	}
	if configs, err := s.topicAdmin.describe(ctxFor(t, patience), markerTopic, configCleanup); !compacts(configs) {
		t.Errorf("the marker topic has %v: %v", configs, err)
	}
}

func TestCheckValidatesTheMarkerTopic(t *testing.T) {
	for forbidden, want := range map[string]bool{"segment.bytes": false, configCleanup: true} {
		t.Run(forbidden, func(t *testing.T) {
			_, g := hosted(t, 1, gateway.Rules{ForbiddenConfigs: []string{forbidden}})
			found := newSink(t, at([]string{g.Addr})).Check(ctxFor(t, patience), "shop")
			if slices.ContainsFunc(found, func(f sink.Finding) bool { return strings.Contains(f.Location, markerTopic) }) != want {
				t.Errorf("findings: %v", found)
			}
		})
	}
}

func TestConnectionsAreReused(t *testing.T) {
	_, g := hosted(t, 1, gateway.Rules{})
	s := newSequenced(t, Options{Brokers: []string{g.Addr}, Topics: config.KafkaTopics{Create: new(true), Partitions: 1}}, nil, sink.Same)
	for i := range 30 {
		publishAll(t, s, numbered(nil, fmt.Sprint("table", i), 1, i, 1))
	}
	// The exact number depends on which requests overlap or time out.
	if n := g.Connections.Load(); n >= 15 {
		t.Errorf("%d connections for 30 topics", n)
	}
	g.Disconnect()
	publishAll(t, s, numbered(nil, "shop", 1, 30, 1))
}

func TestOverlappingRequestsReuseTheirConnections(t *testing.T) {
	_, g := hosted(t, 1, gateway.Rules{})
	pool, ctx := newSink(t, at([]string{g.Addr})).logs.conns, ctxFor(t, patience)
	for range 30 {
		err := pool.With(ctx, g.Addr, func(*wire.Conn) error {
			return pool.With(ctx, g.Addr, func(*wire.Conn) error { return nil })
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if n := g.Connections.Load(); n >= 15 {
		t.Errorf("%d connections for 30 pairs of requests", n)
	}
}

func TestQuotaIsNotAnOutage(t *testing.T) {
	const timeout, delay = 2 * time.Second, 3500 * time.Millisecond
	_, g := hosted(t, 1, gateway.Rules{Throttle: delay})
	s := newSink(t, Options{Brokers: []string{g.Addr}, RequestTimeout: config.Duration(timeout)})
	publishAll(t, s, numbered(nil, "shop", 1, 0, 1))
	before := s.Status()
	publishAll(t, s, numbered(nil, "shop", 1, 1, 1))
	if now := s.Status(); !now.Throttled || now.ThrottledFor < delay || now.Err != nil || now.Retries != before.Retries {
		t.Errorf("status %+v", now)
	}
}

func TestRequestsShrinkAfterDisconnects(t *testing.T) {
	for _, delivery := range []string{AtLeastOnce, Sequenced} {
		t.Run(delivery, func(t *testing.T) {
			broker, g := hosted(t, 8, gateway.Rules{MaxRequestBytes: 1_046_528})
			s := newSink(t, at([]string{g.Addr}))
			if delivery == Sequenced {
				s = newSequenced(t, s.o, nil, sink.Same)
			}
			msgs, padding := numbered(nil, "shop", 8, 0, 600), bytes.Repeat([]byte("x"), 10_000)
			for i := range msgs {
				msgs[i].Key = padding
			}
			publishAll(t, s, msgs)
			if verify(t, readAll(t, broker, "shop", 600), 600); g.Enforced.Load() == 0 {
				t.Error("no request exceeded the limit")
			}
		})
	}
}

func TestRemediesNameIAMActions(t *testing.T) {
	c := commands{iam: true}
	got := c.grant("shop", "Create", "Read") + "\n" + producerIDError(c, wire.CodeClusterNotAuth).Error() + transactionError(c, "use", "id", wire.CodeTransactionalIDNotAuth).Error()
	for _, want := range []string{":CreateTopic, kafka-cluster:ReadData on topic shop", ":WriteDataIdempotently", ":AlterTransactionalId"} {
		if !strings.Contains(got, want) || strings.Contains(got, "kafka-acls") {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}
