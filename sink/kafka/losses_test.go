package kafka

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/binlogmq/binlogmq/sink"
)

// survivors is how many records the topic shop has after a loss.
const survivors = 3

// lossyCluster has the topics shop and other, and counts the reports of losses.
type lossyCluster struct {
	*kfake.Cluster
	t       *testing.T
	reports atomic.Int64
	refuses atomic.Bool // the reports fail
}

func newLossyCluster(t *testing.T) *lossyCluster {
	return &lossyCluster{Cluster: fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "shop", "other")), t: t}
}

func (c *lossyCluster) options(delivery string) Options {
	o := Options{Brokers: c.ListenAddrs(), Delivery: delivery, slowAfter: 50 * time.Millisecond, disagreeAfter: time.Millisecond, endsEvery: time.Hour}
	o.Topics.Create = new(true)
	o.OnLost = func(_ context.Context, topic string) error {
		if topic != "shop" {
			c.t.Errorf("topic %s has lost nothing", topic)
		}
		if c.refuses.Load() {
			return io.ErrClosedPipe
		}
		c.reports.Add(1)
		return nil
	}
	return o
}

// lose makes the topic shop shorter. kfake cannot truncate a partition, so it gets a new one.
func (c *lossyCluster) lose() {
	withAdmin(c.t, c.ListenAddrs(), func(ctx context.Context, admin *kadm.Client) error {
		_, err := admin.DeleteTopic(ctx, "shop")
		return err
	})
	must(c.t, c.CreateTopic("shop", 1, nil))
	client, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...))
	must(c.t, err)
	defer client.Close()
	for range survivors {
		must(c.t, client.ProduceSync(c.t.Context(), &kgo.Record{Topic: "shop"}).FirstErr())
	}
}

func (c *lossyCluster) expectReports(when string, want int64) {
	c.t.Helper()
	if got := c.reports.Load(); got != want {
		c.t.Fatalf("%s: %d reports, want %d", when, got, want)
	}
}

func eachDelivery(t *testing.T, test func(*testing.T, *lossyCluster, Options)) {
	for _, delivery := range []string{Sequenced, Transactional, AtLeastOnce} {
		t.Run(delivery, func(t *testing.T) {
			t.Parallel()
			c := newLossyCluster(t)
			test(t, c, c.options(delivery))
		})
	}
}

// I17: a start reports a loss without a further message, once, and the sink continues.
func TestLossIsReportedAtAStart(t *testing.T) {
	eachDelivery(t, func(t *testing.T, c *lossyCluster, o Options) {
		d := newDriver(t, o, "shop")
		d.publish(10)
		d.stop()
		d.start(true)
		c.expectReports("without a loss", 0)
		d.stop()

		c.lose()
		c.refuses.Store(true)
		d.start(true)
		d.stop()
		c.refuses.Store(false)
		d.start(true)
		c.expectReports("after a start that could not report", 1)

		d.s.Ownership().Producer(ctxFor(t, patience)) // waits for a renewal
		must(t, d.save(t.Context()))
		d.stop()
		d.start(true)
		d.publish(5)
		c.expectReports("after another start", 1)
	})
}

func TestLossInAQuietTopicIsReported(t *testing.T) {
	eachDelivery(t, func(t *testing.T, c *lossyCluster, o Options) {
		o.endsEvery = 20 * time.Millisecond
		d := newDriver(t, o, "shop")
		d.publish(10)
		c.lose()
		eventually(t, "the report", func() bool { return c.reports.Load() > 0 })
	})
}

// A new session has a new producer epoch, which the broker accepts although messages are missing.
func TestLossIsReportedBeforeTheNextMessageIsDone(t *testing.T) {
	eachDelivery(t, func(t *testing.T, c *lossyCluster, o Options) {
		d := newDriver(t, o, "shop")
		d.publish(10)
		c.lose()
		must(t, d.s.Reset(t.Context()))
		d.publish(20)
		c.expectReports("after the next messages", 1)
		d.publish(5)
		c.expectReports("after further ones", 1)
	})
}

// refuseSequences answers each batch for shop as a leader does that lacks the one before it.
func (c *lossyCluster) refuseSequences() {
	c.ControlKey(int16(kmsg.Produce), func(request kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		response := request.ResponseKind().(*kmsg.ProduceResponse)
		for _, topic := range request.(*kmsg.ProduceRequest).Topics {
			partition := kmsg.NewProduceResponseTopicPartition()
			if topic.Topic == "shop" {
				partition.ErrorCode = kerr.OutOfOrderSequenceNumber.Code
			}
			response.Topics = append(response.Topics, kmsg.ProduceResponseTopic{Topic: topic.Topic, Partitions: []kmsg.ProduceResponseTopicPartition{partition}})
		}
		return response, nil, true
	})
}

// Markers can fill the lost offsets, so the refused sequence must be enough.
func TestTransactionalSequenceGapIsALoss(t *testing.T) {
	c := newLossyCluster(t)
	d := newDriver(t, c.options(Transactional), "shop")
	d.publish(10)
	c.refuseSequences()
	if err := d.send(1, 0); err == nil {
		t.Fatal("the message was confirmed")
	}
	c.expectReports("after the refusal", 1)
}

// The first batch after a quiet loss is usually that of its repair, which a second report would outdate.
func TestReportedLossIsNotReportedAgainAtItsGap(t *testing.T) {
	c := newLossyCluster(t)
	d := newDriver(t, c.options(Transactional), "shop")
	d.publish(10)
	c.lose()
	d.s.checkEnds(t.Context())
	c.expectReports("in the quiet topic", 1)
	c.refuseSequences()
	if err := d.send(1, 0); err == nil {
		t.Fatal("the message was confirmed")
	}
	c.expectReports("after the refusal", 1)
}

func TestTransactionalMirrorOutlivesItsCursorTopic(t *testing.T) {
	c := newLossyCluster(t)
	o := c.options(Transactional)
	o.Mirror = true
	d := newDriver(t, o, "shop")
	d.publish(10)
	d.stop()
	withAdmin(t, c.ListenAddrs(), func(ctx context.Context, admin *kadm.Client) error {
		_, err := admin.DeleteTopic(ctx, d.s.o.cursorTopic())
		return err
	})
	d.start(true)
	d.publish(5)
	d.expectLog("has lost commits", true)
	if n := len(readCommittedPartition(t, c.ListenAddrs(), "shop", 0)); n != 15 {
		t.Errorf("%d messages are committed", n)
	}
}

// I7: the new producer identity repeats no message of an unharmed partition, also after a crash.
func TestRenewalStoresEachMessageOnce(t *testing.T) {
	c := newLossyCluster(t)
	ctx := ctxFor(t, patience)
	restart := func(s *Sink) *Sink {
		state := s.AppendState(nil)
		must(t, s.Close(ctx))
		return newSequenced(t, c.options(Sequenced), state, sink.Same)
	}
	s := newSequenced(t, c.options(Sequenced), nil, sink.Same)
	must(t, firstError(t, s, "shop", 1, 0, 10))
	s.Acknowledge(s.Mark())
	must(t, firstError(t, s, "other", 1, 0, 5)) // the cursor does not cover them
	before := s.sequences.identity()
	c.lose()

	s = restart(s)
	s.Ownership().Producer(ctx) // waits for the renewal
	if after := s.sequences.identity(); after.epoch != before.epoch+1 {
		t.Fatalf("the producer epoch is %d, after %d", after.epoch, before.epoch)
	}
	s = restart(s)
	must(t, firstError(t, s, "other", 1, 0, 10))
	must(t, firstError(t, s, "shop", 1, 10, 5))
	verify(t, stored(t, c.Cluster, "other", 1), 10)
	if n := len(stored(t, c.Cluster, "shop", 1)); n != survivors+5 {
		t.Errorf("the harmed topic has %d records", n)
	}
	c.expectReports("at the end", 1)
}

func TestLookingForLossesTakesOneRequestPerBroker(t *testing.T) {
	const brokers = 3
	c := &lossyCluster{Cluster: fakeCluster(t, kfake.NumBrokers(brokers), kfake.SeedTopics(6, "shop", "other")), t: t}
	s := newStateful(t, c.options(AtLeastOnce), nil, sink.Same)
	must(t, firstError(t, s, "shop", 6, 0, 12))
	must(t, firstError(t, s, "other", 6, 12, 12))
	var requests atomic.Int64
	c.ControlKey(int16(kmsg.ListOffsets), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		requests.Add(1)
		return nil, nil, false
	})
	s.checkEnds(ctxFor(t, patience))
	if n := requests.Load(); n == 0 || n > brokers {
		t.Errorf("%d requests", n)
	}
	c.expectReports("without a loss", 0)
}
