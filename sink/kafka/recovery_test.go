package kafka

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// driver owns a sink as the bridge does, across crashes and restarts. It
// publishes numbered messages to partition 0 of one topic.
type driver struct {
	t     *testing.T
	o     Options
	topic string
	s     *Sink
	next  int

	mu      sync.Mutex
	acked   int
	disk    saved
	saveErr error
	log     bytes.Buffer
}

func newDriver(t *testing.T, o Options, topic string) *driver {
	d := &driver{t: t, topic: topic}
	setDefault(&o.Delivery, Sequenced)
	setDefault(&o.idleAfter, time.Hour)
	o.Deployment, o.Destination, o.Sink = "test", topic, "out"
	o.Logger = slog.New(slog.NewTextHandler(d, nil))
	d.o = o
	d.start(false)
	return d
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	for ctx := ctxFor(t, patience); !ok(); time.Sleep(20 * time.Millisecond) {
		if ctx.Err() != nil {
			t.Fatal("timed out waiting for " + what)
		}
	}
}

func (d *driver) Write(b []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.log.Write(b)
}

func (d *driver) expectLog(text string, want bool) {
	d.t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	if strings.Contains(d.log.String(), text) != want {
		d.t.Errorf("log contains %q: want %t\n%s", text, want, &d.log)
	}
}

func (d *driver) save(context.Context) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.saveErr == nil && d.s.Traits().Stateful {
		d.disk = saved{d.acked, d.s.AppendState(nil)}
	}
	return d.saveErr
}

func (d *driver) start(drained bool) {
	d.t.Helper()
	ctx := ctxFor(d.t, patience)
	d.s, d.next, d.acked = newSink(d.t, d.o), d.disk.at, d.disk.at
	if d.s.Traits().Stateful {
		d.s.SetCheckpoint(d.save, drained)
		_, err := d.s.Restore(ctx, d.disk.state, sink.Same)
		must(d.t, err)
	}
	_, err := d.s.Partitions(ctx, d.topic)
	must(d.t, err)
	must(d.t, d.save(ctx))
}

func (d *driver) stop() { must(d.t, d.s.Close(ctxFor(d.t, patience))) }

// send publishes n messages with a commit time, without acknowledging them.
func (d *driver) send(n int, committed int64) error {
	ctx := ctxFor(d.t, patience)
	var f fates
	msgs := numbered(&f, d.topic, 1, d.next, n)
	for i := range msgs {
		msgs[i].Time = committed
	}
	_, err := d.s.Publish(ctx, sink.NewSlab(msgs...))
	err = cmp.Or(err, d.s.Flush(ctx))
	_, errs := f.count()
	if err = cmp.Or(err, cmp.Or(errs...)); err == nil {
		d.next += n
	}
	return err
}

// publish sends n messages, acknowledges them and saves the cursor.
func (d *driver) publish(n int) {
	d.t.Helper()
	must(d.t, d.send(n, 0))
	d.mu.Lock()
	if d.acked = d.next; d.s.Traits().Stateful {
		d.s.Acknowledge(d.s.Mark())
	}
	d.mu.Unlock()
	must(d.t, d.save(d.t.Context()))
}

func (d *driver) awaitIdleFlag() {
	d.t.Helper()
	eventually(d.t, "the saved idle flag", func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		state, err := parseState(d.disk.state)
		return err == nil && state.topics[0].partitions[0].idle
	})
}

// expect checks that the topic holds messages first to next-1, once and in order.
func (d *driver) expect(brokers []string, first, next int) {
	d.t.Helper()
	var got, want []string
	for _, r := range readCommittedPartition(d.t, brokers, d.topic, 0) {
		if string(r.Key) != "foreign" {
			got = append(got, string(r.Value))
		}
	}
	for i := first; i < next; i++ {
		want = append(want, strconv.Itoa(i))
	}
	if !slices.Equal(got, want) {
		d.t.Errorf("the topic holds %v, want %v", got, want)
	}
}

func writeForeign(t testing.TB, brokers []string, topic string, n, size int) {
	t.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.DisableIdempotentWrite(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	must(t, err)
	defer c.Close()
	for range n {
		must(t, c.ProduceSync(ctxFor(t, patience), &kgo.Record{Topic: topic, Key: []byte("foreign"), Value: make([]byte, size)}).FirstErr())
	}
}

func TestIdlePartitionSendsOnlyAfterASave(t *testing.T) {
	brokers := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "shop")).ListenAddrs()
	d := newDriver(t, Options{Brokers: brokers, idleAfter: 20 * time.Millisecond}, "shop")
	d.publish(5)
	d.awaitIdleFlag()
	failSaves := func(err error) {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.saveErr = err
	}
	diskFull := errors.New("disk full")
	failSaves(diskFull)
	done := make(chan error, 1)
	go func() { done <- d.send(5, 0) }()
	eventually(t, "the save error in the status", func() bool { return errors.Is(d.s.Status().Err, diskFull) })
	d.expect(brokers, 0, 5)
	failSaves(nil)
	must(t, <-done)
	d.expect(brokers, 0, 10)
}

// A lost request must not make foreign records count as its messages.
func TestUnansweredBatchIsResentWithoutRead(t *testing.T) {
	cl := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "shop"))
	d := newDriver(t, at(cl.ListenAddrs()), "shop")
	d.publish(5)
	writeForeign(t, cl.ListenAddrs(), "shop", 3, 1)
	denied := cl.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "shop", Err: kerr.TopicAuthorizationFailed, Count: -1})
	cl.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.NotLeaderForPartition, Count: 1})
	d.publish(3)
	denied.Remove()
	d.expect(cl.ListenAddrs(), 0, 8)
}

func TestOldFetchVersionIsRefusedAtTheStart(t *testing.T) {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(wire.FetchKey, 6)
	brokers := fakeCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "shop"), kfake.MaxVersions(versions)).ListenAddrs()
	for _, delivery := range []string{Sequenced, Transactional} {
		s := newSink(t, Options{Brokers: brokers, Delivery: delivery, Deployment: "a", Destination: "b", Sink: "c"})
		_, err := s.Restore(ctxFor(t, patience), nil, sink.Same)
		if errcode.Of(err) != errcode.KafkaUnsupportedBroker || !permanent(err) || !strings.Contains(err.Error(), AtLeastOnce) {
			t.Errorf("%s: %v", delivery, err)
		}
	}
	newDriver(t, Options{Brokers: brokers, Delivery: AtLeastOnce}, "shop").publish(5)
}

func TestReplayCheckUsesTheSurvivingRecord(t *testing.T) {
	raw, _, err := wire.AppendBatch(nil, wire.BatchParams{}, entriesOf(numbered(nil, "shop", 1, 0, 3)), mustCompressor(t, "none"), nil)
	must(t, err)
	// Compaction removed the last two of five records; the header still counts them.
	v := new(search).evaluate(&wire.BatchHeader{LastDelta: 4, Raw: raw})
	if v.count != 5 || v.check != (replayCheck{number: 2, seq: 2, ok: true}) {
		t.Errorf("%+v", v)
	}
}
