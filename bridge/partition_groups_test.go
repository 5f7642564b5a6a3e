package bridge

import (
	"strings"
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/test/testenv/configtest"
)

// I4: only the key that applies to a topic lets a mirror move its keys.
func TestMirrorUsesThePartitionsOfATopicsGroup(t *testing.T) {
	s := configtest.Sink("mirror: true")
	s.Kafka.Topics.Partitions = 6
	s.Kafka.Topics.Groups = []config.KafkaTopicGroup{{Match: []string{"kept"}, Partitions: 3}, {Match: []string{"grown"}, Partitions: 8}}
	policy := NewPartitionPolicy(s)

	st := &State{EarlierPartitions: map[string]int32{"kept": 3, "grown": 3, "other": 3}}
	kept, grown, other := policy.InUse(st, "kept", 6), policy.InUse(st, "grown", 8), policy.InUse(st, "other", 6)
	if kept != 3 || grown != 8 || other != 6 {
		t.Errorf("got %d, %d and %d partitions, want 3, 8 and 6", kept, grown, other)
	}

	st = &State{Partitions: map[string]int32{"kept": 3}}
	unused, err := policy.Unused(t.Context(), countingBroker{counts: map[string]int32{"kept": 6}}, st)
	if _, fix := unused.Describe(); err != nil || !strings.Contains(fix, "`kafka.topics.groups[0].partitions: 6`") {
		t.Errorf("got the fix %q, %v", fix, err)
	}
}
