package config

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func parseSinkWithGroups(keys string) (*Sink, error) {
	cfg, err := Parse([]byte(`destinations: [{source: "mysql://u@db/shop", sinks: [{`+keys+`}]}]`), env(nil))
	if err != nil {
		return nil, err
	}
	return &cfg.Destinations[0].Sinks[0], nil
}

func TestFirstMatchingKafkaGroupApplies(t *testing.T) {
	s, err := parseSinkWithGroups(`mirror: true, kafka: {brokers: k, topics: {partitions: 3, replication_factor: 2, configs: {a: x, b: x}, groups: [
  {match: ["!shop.order_states", "shop.order*"], partitions: 24, configs: {b: y}},
  {match: ["shop.order_?tates", shop.orders], replication_factor: 1}]}}`)
	if err != nil {
		t.Fatal(err)
	}
	for topic, want := range map[string]string{
		"shop.orders":       "24 2 map[a:x b:y cleanup.policy:compact] kafka.topics.groups[0].partitions",
		"shop.order_states": "3 1 map[a:x b:x cleanup.policy:compact] kafka.topics.partitions",
		"shop.Orders":       "3 2 map[a:x b:x cleanup.policy:compact] kafka.topics.partitions",
		"old.shop.orders":   "3 2 map[a:x b:x cleanup.policy:compact] kafka.topics.partitions",
	} {
		settings := s.Kafka.Topics.For(topic)
		count, key := s.Kafka.Topics.PartitionsOf(topic)
		got := fmt.Sprintf("%d %d %v %s", settings.Partitions, settings.ReplicationFactor, settings.Configs, key)
		if got != want || count != settings.Partitions {
			t.Errorf("%s: got %s and the count %d, want %s", topic, got, count, want)
		}
	}
}

func TestPulsarGroupsMatchEverySpellingOfATopic(t *testing.T) {
	topics := PulsarTopics{Partitions: 1, Groups: []PulsarTopicGroup{
		{Match: []string{"persistent://public/default/a"}, Partitions: 2},
		{Match: []string{"eu/*/*"}, Partitions: 3},
		{Match: []string{"b*"}, Partitions: 4},
	}}
	for topic, want := range map[string]int32{
		"a": 2, "public/default/a": 2, "persistent://public/default/a": 2, "persistent://us/shop/a": 1,
		"persistent://eu/shop/b": 3, "persistent://us/shop/b": 4, "b": 4, "persistent://b/b/c": 1,
	} {
		if got, _ := topics.PartitionsOf(topic); got != want {
			t.Errorf("%s gets %d partitions, want %d", topic, got, want)
		}
	}
}

func TestInvalidTopicGroups(t *testing.T) {
	const (
		changeLog = `kafka: {brokers: k, topics: {groups: [{%s}]}}`
		mirror    = `mirror: true, kafka: {brokers: k, topics: {groups: [{match: [a], configs: {%s}}]}}`
		pulsar    = `pulsar: {url: "pulsar://p:6650", topics: {groups: [{match: [a], %s}]}}`
	)
	for _, c := range []struct{ sink, group, want string }{
		{changeLog, `partitions: 2`, "needs a pattern"},
		{changeLog, `match: ["!a"]`, "needs a pattern"},
		{changeLog, `match: ["shop.(a|b)"]`, "no pattern of topics"},
		{changeLog, `match: ["default/a"]`, "no pattern of topics"},
		{changeLog, `match: [a], partitions: -1`, "must be positive"},
		{changeLog, `match: [a], configs: {cleanup.policy: delete, min.compaction.lag.ms: 999999999999}`, ""},
		{mirror, `cleanup.policy: delete`, "must keep each row"},
		{mirror, `cleanup.policy: "compact,delete"`, "must keep each row"},
		{mirror, `min.compaction.lag.ms: 201600001`, "longer than erase_within"},
		{mirror, `max.compaction.lag.ms: 201600001`, "longer than erase_within"},
		{mirror, `redpanda.remote.write: true`, "longer than erase_within"},
		{mirror, `cleanup.policy: compact, max.compaction.lag.ms: 201600000`, ""},
		{"erase_within: 0, " + mirror, `max.compaction.lag.ms: 999999999999`, ""},
		{pulsar, `partitions: 0`, "must be positive"},
		{pulsar, `partitions: 2`, "admin_url"},
		{pulsar, `partitions: 1`, ""},
	} {
		keys := fmt.Sprintf(c.sink, c.group)
		_, err := parseSinkWithGroups(keys)
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", keys, err, c.want)
		}
	}
}

// Mirrors store a hash of this JSON, and compare their tables again if it changes.
func TestAbsentGroupsKeepStoredHashes(t *testing.T) {
	text, err := json.Marshal([]any{KafkaTopics{}, PulsarTopics{}})
	if err != nil || strings.Contains(string(text), "Groups") {
		t.Errorf("got %s, %v", text, err)
	}
}
