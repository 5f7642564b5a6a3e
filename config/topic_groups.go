package config

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/defaults"
)

// For returns the settings of one topic, with its group applied. The caller must not modify their Configs.
func (t KafkaTopics) For(topic string) KafkaTopics {
	i, groups := t.groupOf(topic), t.Groups
	t.Groups = nil
	if i < 0 {
		return t
	}
	t.Partitions = cmp.Or(groups[i].Partitions, t.Partitions)
	t.ReplicationFactor = cmp.Or(groups[i].ReplicationFactor, t.ReplicationFactor)
	configs := map[string]string{}
	maps.Copy(configs, t.Configs)
	maps.Copy(configs, groups[i].Configs)
	t.Configs = configs
	return t
}

func (t KafkaTopics) groupOf(topic string) int {
	return slices.IndexFunc(t.Groups, func(g KafkaTopicGroup) bool { return matchesTopic(g.Match, topic) })
}

// PartitionsOf returns the partition count of a new topic, and the key that sets it. 0 means the broker's default.
func (t KafkaTopics) PartitionsOf(topic string) (count int32, key string) {
	if i := t.groupOf(topic); i >= 0 && t.Groups[i].Partitions > 0 {
		return t.Groups[i].Partitions, indexKey("kafka.topics.groups", i) + ".partitions"
	}
	return t.Partitions, "kafka.topics.partitions"
}

// PartitionsOf returns the partition count of a new topic, and the key that sets it.
func (t PulsarTopics) PartitionsOf(topic string) (count int32, key string) {
	for i, g := range t.Groups {
		if matchesTopic(g.Match, topic) {
			return g.Partitions, indexKey("pulsar.topics.groups", i) + ".partitions"
		}
	}
	return t.Partitions, "pulsar.topics.partitions"
}

// Partitioned reports whether any new topic may get several partitions.
func (t PulsarTopics) Partitioned() bool {
	return t.Partitions > 1 || slices.ContainsFunc(t.Groups, func(g PulsarTopicGroup) bool { return g.Partitions > 1 })
}

// matchesTopic reports whether a pattern includes the topic, and none excludes it.
func matchesTopic(patterns []string, topic string) (included bool) {
	topic = withNamespace(topic, defaults.PulsarNamespace)
	for _, pattern := range patterns {
		pattern, excludes := strings.CutPrefix(pattern, "!")
		matches, _ := path.Match(withNamespace(pattern, "*/*"), topic) // checkTopicPatterns refuses a malformed one
		if matches && excludes {
			return false
		}
		included = included || matches
	}
	return included
}

// withNamespace gives all spellings of a Pulsar topic the form TENANT/NAMESPACE/TOPIC. Kafka's
// names and patterns have no slashes, so it does not change whether they match.
func withNamespace(name, namespace string) string {
	if strings.Contains(name, "/") {
		return strings.TrimPrefix(name, "persistent://")
	}
	return namespace + "/" + name
}

func (r *report) checkTopicPatterns(key string, patterns []string) {
	includes := false
	for _, pattern := range patterns {
		name, excludes := strings.CutPrefix(pattern, "!")
		includes = includes || !excludes
		isWildcard := name != "" && !strings.ContainsAny(name, `[]{}()|^$\, `)
		isWholeName := strings.Count(withNamespace(name, "*/*"), "/") == 2
		r.require(isWildcard && isWholeName, key, "%s is no pattern of topics", show(pattern)).withFix("write a name, with * or ? as wildcards")
	}
	r.require(includes, key, `needs a pattern that includes topics, such as "*"`)
}

func (r *report) checkKafkaGroups(key string, s *Sink) {
	for i, g := range s.Kafka.Topics.Groups {
		key := indexKey(key, i)
		r.checkTopicPatterns(key+".match", g.Match)
		r.require(g.Partitions >= 0, key+".partitions", "must be positive")
		r.require(g.ReplicationFactor >= 0, key+".replication_factor", "must be positive")
		if s.Mirror {
			r.checkMirrorGroup(key+".configs", g.Configs, s)
		}
	}
}

// checkMirrorGroup keeps a pattern from breaking a mirror's promises, also for tables that are created later.
func (r *report) checkMirrorGroup(key string, configs map[string]string, s *Sink) {
	policy, hasPolicy := configs["cleanup.policy"]
	r.require(!hasPolicy || policy == "compact", key, "a mirror's topics must keep each row").withFix("remove cleanup.policy, or publish these tables in a change log")

	deadline := s.ErasureDeadline()
	if deadline == 0 {
		return
	}
	longestLag := defaults.KafkaErasureLag(deadline)
	const tooLate = "%s would keep deleted rows for longer than erase_within"
	for _, name := range []string{"min.compaction.lag.ms", "max.compaction.lag.ms"} {
		lag, _ := strconv.ParseInt(configs[name], 10, 64) // the broker refuses other text
		r.require(lag <= longestLag, key, tooLate, name).withFix("lower it to a third of that time, or raise erase_within")
	}
	r.require(configs["redpanda.remote.write"] != "true", key, tooLate, "redpanda.remote.write").withFix("remove it, or set erase_within: 0")
}

func (r *report) checkPulsarGroups(key string, groups []PulsarTopicGroup) {
	for i, g := range groups {
		r.checkTopicPatterns(indexKey(key, i)+".match", g.Match)
		r.require(g.Partitions > 0, indexKey(key, i)+".partitions", "must be positive")
	}
}
