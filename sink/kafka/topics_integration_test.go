//go:build integration

package kafka

import (
	"cmp"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/lockedbuf"
)

func deleteTopic(t *testing.T, admin *kadm.Client, s *Sink, topic string) {
	_, err := admin.DeleteTopic(t.Context(), topic)
	must(t, err)
	eventually(t, "the topic's deletion", func() bool {
		counts, err := s.Recount(t.Context(), []string{topic})
		return err == nil && len(counts) == 0
	})
}

func TestDeletedTopicIsRecreated(t *testing.T) {
	k := testenv.Kafka(t)
	admin := k.Admin()
	tests := map[string]func(*testing.T){}
	for _, delivery := range []string{AtLeastOnce, Sequenced, Transactional} {
		for _, when := range []string{"running", "restarted", "replaced"} {
			tests[delivery+", "+when] = func(t *testing.T) {
				o := Options{Brokers: k.Bootstrap, Delivery: delivery, Topics: config.KafkaTopics{Create: new(true), Recreate: true, Partitions: 2}}
				d := newDriver(t, o, testenv.Name(t))
				d.publish(10)
				d.expect(k.Bootstrap, 0, 10)
				deleteTopic(t, admin, d.s, d.topic)
				k.Topic(1) // the broker applies changes in order, so the old log is gone now
				switch when {
				case "restarted":
					d.stop()
					d.start(true)
					d.next = 10
				case "replaced":
					k.CreateTopic(d.topic, 2)
				}
				if err := d.send(10, 0); hasCode(err, wire.CodeOutOfOrder) && delivery != Sequenced {
					must(t, d.s.Reset(t.Context())) // as the bridge does
					d.publish(10)
				} else {
					must(t, err)
				}
				d.expect(k.Bootstrap, 10, 20)
				if delivery == Sequenced {
					d.expectLog("recreated", true)
					d.stop()
					d.start(false)
					d.publish(15)
					d.expect(k.Bootstrap, 10, 25)
				}
			}
		}
	}
	concurrently(t, tests)
}

func TestDeletedTopicMattersOnlyWithMessages(t *testing.T) {
	k := testenv.Kafka(t)
	d := newDriver(t, Options{Brokers: k.Bootstrap, Topics: config.KafkaTopics{Create: new(true)}}, k.Topic(1))
	d.publish(5)
	deleteTopic(t, k.Admin(), d.s, d.topic)
	k.Topic(1) // the broker applies changes in order, so the old log is gone now
	must(t, d.s.ses.refreshLeaders([]string{d.topic}))
	_, err := d.s.Publish(t.Context(), sink.NewSlab(numbered(new(fates), d.topic, 1, 5, 1)...))
	must(t, err)
	eventually(t, "the error code", func() bool { return errcode.Of(d.s.Status().Err) == errcode.KafkaTopicDeleted })
}

func TestTopicsThatMustNotBeCompacted(t *testing.T) {
	k := testenv.Kafka(t)
	ctx := ctxFor(t, patience)
	d := newDriver(t, Options{Brokers: k.Bootstrap, Topics: config.KafkaTopics{Create: new(true), Configs: map[string]string{configCleanup: "compact"}}}, testenv.Name(t))
	ddl := d.topic + "-ddl"
	found := d.s.CheckCompaction(ctx, map[string]string{d.topic: "rows of shop.log", ddl: "DDL statements", k.Topic(1): "dead letters"})
	if len(found) != 2 || found[0].Severity != sink.SeverityError || !strings.Contains(found[0].Summary(), "shop.log") ||
		found[1].Severity != sink.SeverityWarning || !strings.Contains(found[1].Summary(), "DDL") {
		t.Errorf("findings %+v", found)
	}
	for _, c := range []struct {
		topic string
		want  errcode.Code
	}{{ddl, ""}, {d.topic, errcode.KafkaCompactedTopic}} {
		d.s.KeepAllMessages(c.topic)
		var f fates
		_, err := d.s.Publish(ctx, sink.NewSlab([]sink.Message{{Topic: c.topic, Value: []byte("no key"), Owner: &f}}...))
		must(t, cmp.Or(err, d.s.Flush(ctx)))
		if err := f.of[0]; errcode.Of(err) != c.want || c.want == "" && err != nil {
			t.Errorf("topic %s: %v", c.topic, err)
		}
		d.expectLog(string(errcode.KafkaCompactedTopic), c.want != "")
	}
}

// The new topic accepts a batch, and the sink crashes before it saves anything.
func TestCrashAfterWritingToARecreatedTopic(t *testing.T) {
	k := testenv.Kafka(t)
	for _, n := range []int{5, 10, 15} { // the new topic ends before, at and after the saved offset
		d := newDriver(t, Options{Brokers: k.Bootstrap, Topics: config.KafkaTopics{Create: new(true), Recreate: true}}, k.Topic(1))
		d.publish(10)
		deleteTopic(t, k.Admin(), d.s, d.topic)
		k.CreateTopic(d.topic, 1)
		k.Topic(1) // the broker applies changes in order, so the new log is ready now
		must(t, d.send(n, 0))
		d.stop()
		d.start(false)
		d.publish(20)
		d.expect(k.Bootstrap, 10, 30)
	}
}

func TestCheckAcceptsACappedMinISR(t *testing.T) {
	t.Parallel()
	k, topic := testenv.Kafka(t), testenv.Name(t)
	s := newSink(t, Options{Brokers: k.Bootstrap, Topics: config.KafkaTopics{Create: new(true), ReplicationFactor: 1, Configs: map[string]string{configMinISR: "2"}}})
	publishAll(t, s, numbered(nil, topic, 1, 0, 1))
	found := s.Check(ctxFor(t, patience), topic)
	if text := fmt.Sprint(found); hasError(found) || strings.Contains(text, configMinISR+"=") {
		t.Error(text)
	}
}

func TestSlowTopicCreationIsNoFailure(t *testing.T) {
	t.Parallel()
	var log lockedbuf.Buffer
	s := newSink(t, Options{
		Brokers: testenv.Kafka(t).Bootstrap, Topics: config.KafkaTopics{Create: new(true)}, RequestTimeout: config.Duration(patience),
		Logger:    slog.New(slog.NewTextHandler(&log, nil)),
		slowAfter: time.Millisecond,
	})
	if _, err := s.Partitions(ctxFor(t, patience), testenv.Name(t)); err != nil || strings.Contains(log.String(), "open topic") {
		t.Errorf("%v\n%s", err, log.String())
	}
}
