package pulsar

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/internal/lib/pulsarsetup"
)

// partitionTestTopic shows how many partitions the broker gives a new topic. A role that is no
// admin can neither read that policy, nor delete a table's topic that got the wrong count.
//
// Asking about a topic creates it only if the policy is "partitioned". The test topic then
// stays empty, and keeps its count when the policy changes.
const partitionTestTopic = "binlogmq-partition-test"

// requireAutoPartitions fails with a setupError unless the broker would give a missing
// topic the configured partitions. It does not create that topic.
func (s *Sink) requireAutoPartitions(ctx context.Context, name topicName) error {
	test := newTopicName(name.namespace, partitionTestTopic)
	count, err := s.marker.client.Partitions(ctx, test.full)
	switch {
	case unlessForbidden(err) != nil:
		return err
	case count == int(s.opt.partitionsOf(name)):
		return nil
	case count > 0:
		return s.notAutoPartitioned(name, " and then delete "+test.full)
	}
	return s.notAutoPartitioned(name, "")
}

// autoCreatePartitioned leaves the creation of a partitioned topic to the broker.
func (s *Sink) autoCreatePartitioned(ctx context.Context, name topicName) (int, error) {
	if err := s.requireAutoPartitions(ctx, name); err != nil {
		return 0, err
	}
	count, err := autoCreate(ctx, s.marker.client.Partitions, name, s.opt.partitionsOf(name))
	if err == nil && count == 0 { // the test topic shows an earlier policy
		return 0, s.notAutoPartitioned(name, "")
	}
	return count, err
}

func (s *Sink) notAutoPartitioned(name topicName, afterwards string) error {
	want := s.opt.partitionsOf(name)
	fix := fmt.Sprintf("%s, or let the namespace auto-create topics with %d partitions%s", pulsarsetup.Create(name.full, want), want, afterwards)
	return missingTopic(name, "the role is not allowed to create it", fix)
}
