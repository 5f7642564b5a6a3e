//go:build integration

package kafka

import (
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/test/testenv"
	"github.com/binlogmq/binlogmq/test/testenv/gateway"
	"github.com/binlogmq/binlogmq/test/testenv/lockedbuf"
)

const lagSetting = "min.compaction.lag.ms"

func mirrorOptions(brokers []string, extra map[string]string) Options {
	configs := map[string]string{configCleanup: "compact"}
	maps.Copy(configs, extra)
	o := at(brokers)
	o.Mirror = true
	o.Topics = config.KafkaTopics{Create: new(true), Configs: configs}
	return o
}

// createdLag creates a topic through s, and returns its compaction lag.
func createdLag(t *testing.T, s *Sink, topic string) (lag string) {
	t.Helper()
	_, err := s.Partitions(ctxFor(t, patience), topic)
	must(t, err)
	eventually(t, "the topic's settings", func() bool {
		configs, err := s.topicAdmin.describe(t.Context(), topic, lagSetting)
		lag = configs[lagSetting]
		return err == nil
	})
	return lag
}

func TestMirrorTopicsKeepDeletes(t *testing.T) {
	k := testenv.Kafka(t)
	refusing := []string{gateway.Start(t, k.Bootstrap[0], gateway.Rules{ForbiddenConfigs: []string{lagSetting}}).Addr}
	plain := mirrorOptions(k.Bootstrap, nil)
	plain.Mirror = false
	for _, test := range []struct {
		name    string
		options Options
		want    string
		warning string // of check and of the sink
	}{
		{"default", mirrorOptions(k.Bootstrap, nil), "86400000", ""},
		{"explicit", mirrorOptions(k.Bootstrap, map[string]string{lagSetting: "0"}), "0", ""},
		{"maximum lag", mirrorOptions(k.Bootstrap, map[string]string{"max.compaction.lag.ms": "60000"}), "60000", "max.compaction.lag.ms keeps"},
		{"refused", mirrorOptions(refusing, nil), "0", "the broker refuses " + lagSetting},
		{"not compacted", mirrorOptions(k.Bootstrap, map[string]string{configCleanup: "delete"}), "0", ""},
		{"no mirror", plain, "0", ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			var log lockedbuf.Buffer
			test.options.Logger = slog.New(slog.NewTextHandler(&log, nil))
			s, topic := newSink(t, test.options), testenv.Name(t)
			found := s.Check(ctxFor(t, patience), topic)
			if got := createdLag(t, s, topic); got != test.want || hasError(found) {
				t.Errorf("the lag is %s, want %s; findings %v", got, test.want, found)
			}
			for _, text := range []string{fmt.Sprint(found), log.String()} {
				if !strings.Contains(text, test.warning) || strings.Contains(text, lagSetting) != (test.warning != "") {
					t.Errorf("want the warning %q in:\n%s", test.warning, text)
				}
			}
		})
	}
}

func TestLongerDefaultLagWins(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	const week = "604800000"
	k := testenv.NewKafka(t, 1, "log.cleaner.min.compaction.lag.ms="+week)
	s := newSequenced(t, mirrorOptions(k.Bootstrap, nil), nil, sink.Same)
	for _, topic := range []string{"without-marker", "with-marker"} {
		if got := createdLag(t, s, topic); got != week {
			t.Errorf("topic %s has the lag %s", topic, got)
		}
		must(t, s.WriteMarker(ctxFor(t, patience), "owner"))
	}
}

func TestOnlyAShortLagNeedsACommand(t *testing.T) {
	k := testenv.Kafka(t)
	short, long := k.Topic(1, "cleanup.policy=compact"), k.Topic(1, "cleanup.policy=compact", lagSetting+"=86400000")
	s := newSink(t, mirrorOptions(k.Bootstrap, nil))
	if got := createdLag(t, s, short); got != "0" {
		t.Errorf("the existing topic was altered to %s", got)
	}
	events := k.Topic(1)
	s.KeepAllMessages(events)
	commands, err := s.MirrorCommands(ctxFor(t, patience), []string{short, long, events, testenv.Name(t)})
	want := "--entity-name " + short + " --add-config " + lagSetting + "=86400000]"
	if err != nil || len(commands) != 1 || !strings.HasSuffix(fmt.Sprint(commands[short]), want) {
		t.Errorf("want only %q: %v, %v", want, commands, err)
	}
	explicit := newSink(t, mirrorOptions(k.Bootstrap, map[string]string{lagSetting: "0"}))
	if commands, err := explicit.MirrorCommands(ctxFor(t, patience), []string{short, long}); err != nil || len(commands) > 0 {
		t.Errorf("needless commands: %v, %v", commands, err)
	}
}

func TestQuotaOfCompactedPartitionsIsNamed(t *testing.T) {
	g := gateway.Start(t, testenv.Kafka(t).Bootstrap[0], gateway.Rules{NoCompactedTopics: true})
	s, topic := newSink(t, mirrorOptions([]string{g.Addr}, nil)), testenv.Name(t)
	const want = "MSK Serverless allows only 120 partitions"
	if _, err := s.Partitions(ctxFor(t, patience), topic); errcode.Of(err) != errcode.KafkaTopicCreate || !strings.Contains(err.Error(), want) {
		t.Errorf("error %v", err)
	}
	if found := fmt.Sprint(s.Check(ctxFor(t, patience), topic)); !strings.Contains(found, want) {
		t.Errorf("findings %s", found)
	}
}
