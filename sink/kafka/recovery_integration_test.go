//go:build integration

package kafka

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/test/testenv"
)

const assumptionWarning = "assumes this sink is the only writer"

// policyBroker is a broker with ACLs, on which days pass in seconds.
type policyBroker struct {
	brokers []string // without authentication; allows everything
	admin   *kadm.Client
	full    Options
	limited Options // may only WRITE to topics
}

func (b *policyBroker) topic(t *testing.T, configs map[string]string) string {
	name := testenv.Name(t)
	s := newSink(t, Options{Brokers: b.brokers, Topics: config.KafkaTopics{Create: new(true), Partitions: 1, Configs: configs}})
	_, err := s.Partitions(ctxFor(t, patience), name)
	must(t, err)
	return name
}

func (b *policyBroker) awaitProducerExpiry(t *testing.T, topic string) {
	eventually(t, "producer expiry", func() bool {
		var set kadm.TopicsSet
		set.Add(topic, 0)
		res, err := b.admin.DescribeProducers(t.Context(), set)
		return err == nil && len(res.SortedProducers()) == 0
	})
}

func (b *policyBroker) deleteRecords(t *testing.T, topic string) {
	var all kadm.Offsets
	all.AddOffset(topic, 0, -1, -1)
	res, err := b.admin.DeleteRecords(t.Context(), all)
	must(t, cmp.Or(err, res.Error()))
}

// concurrently runs subtests that mostly wait, without the limit of -parallel.
func concurrently(t *testing.T, tests map[string]func(*testing.T)) {
	var wg sync.WaitGroup
	for name, f := range tests {
		wg.Go(func() { t.Run(name, f) })
	}
	wg.Wait()
}

func TestBrokerPolicies(t *testing.T) {
	t.Parallel()
	// This broker forgets producers within seconds, far below resendWindow, so it
	// would store a resent batch twice. Neither side may give up on a slow request.
	k := testenv.NewSecureKafka(t, testenv.KafkaShortTimers("connections.max.idle.ms=600000",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS", "quota.window.num=3")...)
	full := Options{Brokers: k.Bootstrap, RequestTimeout: config.Duration(patience)}
	limited := Options{Brokers: []string{k.SASL}, RequestTimeout: config.Duration(patience), SASL: &config.SASL{Mechanism: "plain", User: k.User, Password: config.Secret(k.Password)}}
	b := &policyBroker{k.Bootstrap, k.Admin(), full, limited}
	_, err := b.admin.CreateACLs(t.Context(), kadm.NewACLs().Topics("*").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:"+k.User).AllowHosts("*").Operations(kadm.OpWrite))
	must(t, err)
	concurrently(t, map[string]func(*testing.T){
		"foreign records": b.testForeignRecords, "shared compacted topic": b.testSharedCompactedTopic,
		"crash without READ": b.testCrashWithoutRead, "new changes after a crash": b.testNewChangesAfterCrash,
		"read quota": b.testReadQuota, "markers": b.testMarkers,
	})

	t.Run("outage", func(t *testing.T) {
		var sinks []*Sink
		for _, delivery := range []string{AtLeastOnce, Sequenced, Transactional} {
			o := Options{Brokers: b.brokers, Delivery: delivery, Topics: config.KafkaTopics{Create: new(true)}, probeEvery: 100 * time.Millisecond}
			d := newDriver(t, o, b.topic(t, nil))
			d.publish(1)
			healed(t, d.s)
			sinks = append(sinks, d.s)
		}
		opening := newSequenced(t, Options{Brokers: b.brokers, probeEvery: time.Hour}, nil, sink.Same)
		k.Kill(1)
		go opening.Partitions(t.Context(), "unused") //nolint:errcheck // ends with the test
		for _, s := range append(sinks, opening) {
			eventually(t, "an unhealthy status", func() bool { return errcode.Of(s.Status().Err) == errcode.KafkaUnreachable })
		}
	})
}

// Foreign records that cannot be read never count as messages of an idle sink.
func (b *policyBroker) testForeignRecords(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for _, hidden := range []string{"no READ", "deleted"} {
		for _, pause := range []string{"running", "shut down", "killed"} {
			tests[hidden+", "+pause] = func(t *testing.T) {
				o, first := b.limited, 0
				if hidden == "deleted" {
					o, first = b.full, 10
				}
				if pause == "killed" {
					o.idleAfter = 100 * time.Millisecond
				}
				d := newDriver(t, o, b.topic(t, nil))
				d.publish(10)
				if pause == "killed" {
					d.awaitIdleFlag()
				}
				if pause != "running" {
					d.stop()
				}
				writeForeign(t, b.brokers, d.topic, 3, 1)
				if hidden == "deleted" {
					b.deleteRecords(t, d.topic)
				}
				b.awaitProducerExpiry(t, d.topic)
				if pause != "running" {
					d.start(pause == "shut down")
				}
				d.publish(10)
				d.expect(b.brokers, first, 20)
				d.expectLog(assumptionWarning, false)
			}
		}
	}
	concurrently(t, tests)
}

func (b *policyBroker) testSharedCompactedTopic(t *testing.T) {
	d := newDriver(t, b.full, b.topic(t, map[string]string{configCleanup: "compact", "segment.ms": "200", "min.cleanable.dirty.ratio": "0.01"}))
	d.publish(10)
	written := 10
	eventually(t, "compaction", func() bool {
		writeForeign(t, b.brokers, d.topic, 2, 1)
		written += 2
		return len(readPartition(t, b.brokers, d.topic, 0)) < written
	})
	b.awaitProducerExpiry(t, d.topic)
	d.publish(10)
	d.expect(b.brokers, 0, 20)
}

// Graceful shutdowns before and during the replay must not hide the crash.
func (b *policyBroker) testCrashWithoutRead(t *testing.T) {
	o := b.limited
	var reports atomic.Int32
	o.OnAssumed = func(context.Context, string) error {
		if reports.Add(1) == 1 {
			return errors.New("the state store is unreachable")
		}
		return nil
	}
	defer func() {
		if reports.Load() < 2 {
			t.Error("I17: recovery used an assumption that it had not reported")
		}
	}()
	d := newDriver(t, o, b.topic(t, nil))
	d.publish(5)
	must(t, d.send(10, 0))
	d.stop()
	b.awaitProducerExpiry(t, d.topic)
	d.start(false)
	d.stop()
	d.start(true)
	d.publish(4)
	d.stop()
	d.start(true)
	d.publish(11)
	d.expect(b.brokers, 0, 20)
	d.expectLog(assumptionWarning, true)
}

// Even where recovery assumes, it never skips a change committed after the restart.
func (b *policyBroker) testNewChangesAfterCrash(t *testing.T) {
	for _, unacknowledged := range []int{0, 5} {
		d := newDriver(t, b.limited, b.topic(t, nil))
		d.publish(5)
		must(t, d.send(unacknowledged, 0))
		d.stop()
		writeForeign(t, b.brokers, d.topic, 3, 1)
		d.start(false)
		d.publish(unacknowledged)
		must(t, d.send(10, time.Now().UnixMilli()+1))
		d.expect(b.brokers, 0, 15+unacknowledged)
	}
}

func (b *policyBroker) testReadQuota(t *testing.T) {
	testenv.FullOnly(t)
	client := "throttled"
	_, err := b.admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: &client}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 1 << 20}},
	}})
	must(t, err)
	o := b.full
	o.ClientID = client
	d := newDriver(t, o, b.topic(t, nil))
	must(t, d.send(5, 0))
	d.stop()
	writeForeign(t, b.brokers, d.topic, 40, 200_000)
	d.start(false)
	d.publish(10)
	d.expect(b.brokers, 0, 10)
}

func (b *policyBroker) testMarkers(t *testing.T) {
	ctx := ctxFor(t, patience)
	open := func(o Options, delivery string) *Sink {
		o.Delivery, o.Deployment, o.Destination, o.Sink = delivery, "test", "shop", delivery
		return newSink(t, o)
	}
	expect := func(s *Sink, want string) {
		t.Helper()
		if got, err := s.ReadMarker(ctx); got != want || err != nil {
			t.Fatalf("marker %q, %v; want %q", got, err, want)
		}
	}
	limited := open(b.limited, Sequenced)
	if err := limited.WriteMarker(ctx, "x"); !errors.Is(err, sink.ErrMarkerUnavailable) {
		t.Errorf("without CREATE: %v", err)
	}
	for _, delivery := range []string{AtLeastOnce, Sequenced, Transactional} {
		first, second := open(b.full, delivery), open(b.full, delivery)
		expect(first, "")
		must(t, first.WriteMarker(ctx, "one"))
		expect(second, "one")
		must(t, second.WriteMarker(ctx, "two"))
		expect(first, "two")
		first.marker.conn.Close()
		expect(first, "two")
		configs, err := first.topicAdmin.describe(ctx, markerTopic)
		if configs[configCleanup] != "compact" {
			t.Errorf("marker topic: %v, %v", configs, err)
		}
	}
	if _, err := limited.ReadMarker(ctx); !errors.Is(err, sink.ErrMarkerUnavailable) {
		t.Errorf("without READ: %v", err)
	}
}

// A frozen predecessor, or a cursor from a backup, makes an idle flag wrong.
func TestOutdatedIdleFlag(t *testing.T) {
	k := testenv.Kafka(t)
	for _, foreign := range []int{0, 3} {
		for _, batch := range []int{2, 5, 8} { // the stored batch has 5 messages
			d := newDriver(t, at(k.Bootstrap), k.Topic(1))
			d.publish(5)
			must(t, d.send(5, 0))
			d.stop()
			writeForeign(t, k.Bootstrap, d.topic, foreign, 1)
			d.start(true)
			d.publish(batch)
			d.publish(10 - batch)
			d.expect(k.Bootstrap, 0, 15)
		}
	}
}

// The leader dies while nothing is in flight, and never returns.
func TestDepartedLeader(t *testing.T) {
	testenv.FullOnly(t) // starts three brokers; TestChaos loses a leader in the quick tier
	t.Parallel()
	k := testenv.NewKafka(t, 3)
	var drivers []*driver
	for _, delivery := range []string{AtLeastOnce, Sequenced, Transactional} {
		d := newDriver(t, Options{Brokers: k.Bootstrap, Delivery: delivery, Topics: config.KafkaTopics{Create: new(true)}, metadataEvery: time.Hour}, k.Topic(1))
		d.publish(5)
		k.MoveLeader(d.topic, 0, 3)
		d.publish(5)
		d.expect(k.Bootstrap, 0, 10)
		drivers = append(drivers, d)
	}
	k.Kill(3)
	for _, d := range drivers {
		d.publish(10)
	}
	for _, d := range drivers {
		healed(t, d.s)
		verify(t, readAll(t, k.Bootstrap[:2], d.topic, 20, kgo.FetchIsolationLevel(kgo.ReadCommitted())), 20)
	}
}
