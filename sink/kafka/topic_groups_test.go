package kafka

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/binlogmq/binlogmq/config"
)

func TestNewTopicsGetTheSettingsOfTheirGroup(t *testing.T) {
	topics := config.KafkaTopics{Create: new(true), Partitions: 2, Groups: []config.KafkaTopicGroup{
		{Match: []string{"shop.order*"}, Partitions: 5, Configs: map[string]string{configCleanup: "compact"}},
	}}
	s := newSink(t, Options{Brokers: fakeCluster(t, kfake.NumBrokers(1)).ListenAddrs(), Topics: topics})
	s.KeepAllMessages("shop.order_events")
	for topic, want := range map[string]struct {
		partitions int32
		compacted  bool
	}{"shop.orders": {5, true}, "shop.order_events": {5, false}, "shop.locales": {2, false}} {
		ctx := ctxFor(t, patience)
		if got, err := s.Partitions(ctx, topic); err != nil || got != want.partitions {
			t.Errorf("%s has %d partitions, want %d: %v", topic, got, want.partitions, err)
		}
		if configs, err := s.topicAdmin.describe(ctx, topic, configCleanup); err != nil || compacts(configs) != want.compacted {
			t.Errorf("%s has the settings %v: %v", topic, configs, err)
		}
	}
}

func TestGroupsApplyToMirrorCommandsButNotToInternalTopics(t *testing.T) {
	ta := weeklyErasure()
	ta.o.Topics.Groups = []config.KafkaTopicGroup{{Match: []string{"*"}, ReplicationFactor: 1, Configs: map[string]string{configMinLag: "1000"}}}
	if command := ta.keepKeysCommand("t", nil); !strings.Contains(command, "cleanup.policy=compact,max.compaction.lag.ms=201600000,min.compaction.lag.ms=1000") {
		t.Errorf("got %s", command)
	}
	if marker := ta.configured(markerTopic); marker.ReplicationFactor != 0 || marker.Configs[configMinLag] != "" {
		t.Errorf("the marker topic gets %+v", marker)
	}
}
