//go:build integration

package kafka

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/test/testenv"
)

func TestReaderGetsCurrentAnswers(t *testing.T) {
	k, ctx := testenv.Kafka(t), ctxFor(t, patience)
	d := newDriver(t, at(k.Bootstrap), k.Topic(1, "max.message.bytes=5000", "retention.ms=3600000"))
	d.publish(5)
	reader, err := New(complete(Options{
		Brokers: k.Bootstrap, Delivery: Sequenced, Topics: config.KafkaTopics{Create: new(true)},
		Deployment: "d", Destination: "d", Sink: "s",
	}))
	must(t, err)
	defer reader.Close(ctx)
	expect := func(limit int, expires bool) {
		t.Helper()
		command, err := reader.CompactCommand(ctx, d.topic)
		must(t, err)
		if got, err := reader.MessageLimit(ctx, d.topic); got != limit || err != nil || strings.HasSuffix(command, "cleanup.policy=compact") != expires {
			t.Errorf("limit %d, want %d; command %q; %v", got, limit, command, err)
		}
	}
	expect(5000, true)
	c := sink.ScanCursor{Topic: d.topic, Offset: 3, State: d.s.AppendState(nil)}
	var offsets []int64
	visit := func(r *sink.Record) error {
		if r.Own && r.Producer != "" {
			offsets = append(offsets, r.Offset)
		}
		return nil
	}
	if must(t, reader.Scan(ctx, &c, visit)); !slices.Equal(offsets, []int64{3, 4}) || c.Overtaken {
		t.Errorf("offsets %v, cursor %+v", offsets, c)
	}
	deleteTopic(t, k.Admin(), reader, d.topic)
	expect(0, false)
	k.CreateTopic(d.topic, 1, "max.message.bytes=7000", "retention.ms=-1")
	k.Topic(1) // the broker applies changes in order, so the new log is ready now
	expect(7000, false)
	if must(t, reader.Scan(ctx, &c, visit)); !c.Overtaken {
		t.Error("the cursor does not notice the new topic")
	}
}

// States of release 0.3 have no claim, and the delivery mode may change with the upgrade.
func TestSavedProducerIsFoundInAnyDeliveryMode(t *testing.T) {
	k, ctx := testenv.Kafka(t), ctxFor(t, patience)
	for _, delivery := range []string{Sequenced, Transactional} {
		d := newDriver(t, Options{Brokers: k.Bootstrap, Delivery: delivery, Topics: config.KafkaTopics{Create: new(true)}}, k.Topic(1))
		d.publish(1)
		want, _ := d.s.Ownership().Producer(ctx)
		next, err := New(complete(Options{
			Brokers:    k.Bootstrap,
			Deployment: d.s.o.Deployment, Destination: d.s.o.Destination, Sink: d.s.o.Sink,
		}))
		must(t, err)
		if got, err := next.Ownership().SavedProducer(ctx, d.s.AppendState(nil)); got != want || got.ID == "" || err != nil {
			t.Errorf("%s: got %+v, %v; want %+v", delivery, got, err, want)
		}
		must(t, next.Close(ctx))
	}
}

func TestScanNoticesCompactedTombstones(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	k, ctx := testenv.Kafka(t), ctxFor(t, patience)
	topic := k.Topic(1, "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0", "delete.retention.ms=1", lagSetting+"=3600000")
	s := newSink(t, at(k.Bootstrap))
	write := func(key string, value []byte) {
		publishAll(t, s, []sink.Message{{Topic: topic, Key: []byte(key), Value: value}})
	}
	// read returns the number of messages of the deleted key. It calls midway at each message.
	read := func(c *sink.ScanCursor, midway func()) (n int) {
		c.Topic = topic
		must(t, s.Scan(ctx, c, func(r *sink.Record) error {
			if midway(); string(r.Key) == "deleted" {
				n++
			}
			return nil
		}))
		return n
	}
	setLag := func(ms string) {
		_, err := k.Admin().AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: lagSetting, Value: &ms}}, topic)
		must(t, err)
	}
	write("kept", []byte("row"))
	write("deleted", []byte("row"))
	var resumed, slow, later sink.ScanCursor
	read(&resumed, func() {})
	for range 3 { // the tombstone is not in the first fetch
		write("filler", make([]byte, 600_000))
	}
	write("deleted", nil)
	first := read(&slow, sync.OnceFunc(func() {
		for setLag("0"); read(new(sink.ScanCursor), func() {}) > 0; {
			time.Sleep(200 * time.Millisecond)
			write("filler", []byte("only a write rolls the segment"))
		}
	}))
	if first != 1 || !slow.Overtaken {
		t.Errorf("the slow scan got %d messages of the key; cursor %+v", first, slow)
	}
	if n := read(&resumed, func() {}); n != 0 || !resumed.Overtaken {
		t.Errorf("the resumed scan got %d messages of the key; cursor %+v", n, resumed)
	}
	// Old gaps do not disturb a first read, however long it takes.
	setLag("3600000")
	eventually(t, "an undisturbed read", func() bool {
		later = sink.ScanCursor{}
		read(&later, func() { time.Sleep(2 * time.Millisecond) })
		return !later.Overtaken
	})
}
