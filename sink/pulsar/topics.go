package pulsar

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/pulsarsetup"
)

type topicInfo struct {
	name       topicName
	partitions int32 // 0 for a non-partitioned topic

	backlogs []*compactionBacklog // by partition; nil if the sink does not manage compaction
}

// Partitions implements sink.Sink. A non-partitioned topic counts as one.
func (s *Sink) Partitions(ctx context.Context, topic string) (int32, error) {
	var info *topicInfo
	err := s.retryOutage(ctx, "cannot open topic "+topic, func(back backend) (err error) {
		info, err = s.resolve(ctx, back, topic)
		return err
	})
	if err != nil {
		return 0, err
	}
	return max(info.partitions, 1), nil
}

// resolve returns a topic's partition count and pins it, so that a key always
// maps to the same partition.
func (s *Sink) resolve(ctx context.Context, back backend, topic string) (*topicInfo, error) {
	s.mu.Lock()
	info := s.topics[topic]
	s.mu.Unlock()
	if info != nil {
		return info, nil
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	name, err := parseTopic(topic)
	if err != nil {
		return nil, &setupError{err}
	}
	count, err := s.ensureTopic(ctx, back, name)
	if err == nil {
		err = s.postpone(name, s.enableCompaction(ctx, name))
	}
	if err != nil {
		return nil, err
	}
	if want := s.opt.partitionsOf(name); want > 1 && int32(count) != want {
		logonce.Warn(s.opt.Logger, "pulsar: using the topic's existing partition count", "topic", topic, "partitions", count, "configured", want)
	}
	s.used.Store(name.full, true)
	backlogs := s.compactor.prepare(ctx, name, int32(count))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.topics[topic] == nil {
		s.topics[topic] = &topicInfo{name: name, partitions: int32(count), backlogs: backlogs}
	}
	return s.topics[topic], nil
}

// backlogOf returns the compaction backlog of a partition, or nil if the sink does not manage
// its compaction. That is known once the topic is resolved.
func (s *Sink) backlogOf(topic string, partition int32) (b *compactionBacklog, known bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	info := s.topics[topic]
	if i := int(max(partition, 0)); info != nil && i < len(info.backlogs) {
		b = info.backlogs[i]
	}
	return b, info != nil
}

// partitionsOf returns the partition count that the file gives a new topic.
func (o *Options) partitionsOf(name topicName) int32 {
	count, _ := o.Topics.PartitionsOf(name.full)
	return count
}

// ensureTopic creates a topic if necessary and returns its partition count. It
// asks the admin API first, because an ordinary metadata request can auto-create
// the topic with the broker's default count.
func (s *Sink) ensureTopic(ctx context.Context, back backend, name topicName) (int, error) {
	want := s.opt.partitionsOf(name)
	if s.admin == nil {
		return autoCreate(ctx, back.partitions, name, want)
	}
	exists, count, err := s.admin.lookup(ctx, name)
	if err != nil {
		// An existing topic is usable without the admin API. But an older broker also reports no partitions for a missing one.
		count, brokerErr := back.existingPartitions(ctx, name.full)
		believable := count > 0 || isDenied(err) || s.flowsDespite(err, name)
		switch {
		case brokerErr == nil && believable:
			return count, nil
		case brokerErr != nil && !isMissing(brokerErr):
			return 0, brokerErr
		case !isDenied(err):
			return 0, err
		}
	}
	switch {
	case exists:
		return count, nil
	case !*s.opt.Topics.Create:
		return 0, missingTopic(name, "topics.create is false", pulsarsetup.Create(name.full, want)+", or set topics.create to true")
	}
	s.holds.forgetTopic(name, want) // otherwise, the new topic would seem to have lost only its subscription
	if err := s.removeOrphans(ctx, name, want); err != nil {
		return 0, err
	}
	switch err := s.admin.create(ctx, name, want); {
	case isDenied(err) && want <= 1:
		return autoCreate(ctx, back.partitions, name, want)
	case isDenied(err):
		return s.autoCreatePartitioned(ctx, name)
	case isStatus(err, http.StatusNotFound):
		return 0, missingNamespace(name.namespace, err)
	case err != nil:
		return 0, err
	}
	// Another client may have created it first, with a different count.
	if count, err = back.existingPartitions(ctx, name.full); err == nil {
		s.opt.Logger.Info("pulsar: created topic", "topic", name.full, "partitions", max(count, 1))
	}
	return count, err
}

// partitionsFunc is backend.partitions or an equivalent.
type partitionsFunc func(ctx context.Context, topic string) (int, error)

const notAutoCreated = "the broker does not auto-create it"

// autoCreate leaves the creation of a topic to the broker.
func autoCreate(ctx context.Context, partitions partitionsFunc, name topicName, want int32) (int, error) {
	count, err := partitions(ctx, name.full)
	if err != nil && lacksNamespace(err.Error()) {
		return 0, missingNamespace(name.namespace, err)
	}
	if isMissing(err) {
		return 0, missingTopic(name, fmt.Sprintf("%s (%v)", notAutoCreated, err), pulsarsetup.Create(name.full, want)+", or set allowAutoTopicCreation=true on the broker")
	}
	return count, err
}

// recreate restores a topic that the broker deleted while it was inactive, and
// reports whether it succeeded.
func (s *Sink) recreate(ctx context.Context, info *topicInfo) bool {
	if s.admin == nil || !*s.opt.Topics.Create {
		return false
	}
	err := s.admin.restore(ctx, info.name, info.partitions)
	s.opt.Logger.Debug("pulsar: recreating a deleted topic", "topic", info.name.full, "error", err)
	return err == nil
}

// internalTopic creates one of the sink's own topics if necessary and returns
// the name to produce to. That is partition 0 if the topic is partitioned.
func (s *Sink) internalTopic(ctx context.Context, partitions partitionsFunc, name topicName) (string, error) {
	var adminErr error
	if s.admin != nil && *s.opt.Topics.Create {
		var exists bool
		if exists, _, adminErr = s.admin.lookup(ctx, name); adminErr == nil && !exists {
			adminErr = s.admin.create(ctx, name, 0)
		}
	}
	count, err := autoCreate(ctx, partitions, name, 0)
	switch {
	case isMissing(err) && adminErr != nil && !isDenied(adminErr) && !isStatus(adminErr, http.StatusNotFound):
		return "", adminErr
	case count > 0:
		return name.partition(0), nil
	}
	return name.full, err
}

func missingTopic(name topicName, reason, command string) error {
	return &setupError{errcode.PulsarTopicMissing.Errorf("topic %s does not exist and %s", name.full, reason).WithFixf("run %s", command)}
}

// lacksNamespace recognizes the broker's reason, because its code is that of a missing topic.
func lacksNamespace(text string) bool {
	return strings.Contains(text, "Namespace not found") || strings.Contains(text, "Namespace does not exist")
}

func missingNamespace(namespace string, cause error) error {
	return &setupError{errcode.PulsarTopicMissing.Errorf("namespace %s or its tenant does not exist (%w)", namespace, cause).WithFix(namespaceFix(namespace))}
}

func namespaceFix(namespace string) string {
	return "correct the sink's topic, or run pulsar-admin namespaces create " + namespace
}
