package pulsar

import (
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/pulsarsetup"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// keepInterval is half the time after which a broker deletes an inactive topic by default.
const keepInterval = 30 * time.Second

// administers reports whether the role is known to be an administrator of a namespace.
func (s *Sink) administers(ctx context.Context, namespace string) bool {
	if s.admin == nil {
		return false
	}
	_, err := s.admin.policies(ctx, namespace)
	return err == nil
}

// autoCreates reports whether the broker creates the missing topics of a namespace.
// It asks about a partition, because only a question about a whole topic can create one.
func (s *Sink) autoCreates(ctx context.Context, namespace string) (bool, error) {
	_, err := s.marker.client.Partitions(ctx, newTopicName(namespace, "binlogmq-probe").partition(0))
	if isMissing(err) {
		return false, nil
	}
	return err == nil, err
}

// whyNotCreatable returns why the sink cannot create a topic, or "" if it may be able to.
func (s *Sink) whyNotCreatable(ctx context.Context, name topicName) string {
	internal := name == s.opt.markerTopic()
	if s.admin != nil {
		if *s.opt.Topics.Create {
			if _, err := s.admin.policies(ctx, name.namespace); !isDenied(err) {
				return ""
			}
		}
		switch {
		case !*s.opt.Topics.Create && !internal:
			return "topics.create is false"
		case s.opt.partitionsOf(name) > 1 && !internal && s.requireAutoPartitions(ctx, name) != nil:
			return "the role is not allowed to create it"
		}
	}
	if autoCreates, err := s.autoCreates(ctx, name.namespace); autoCreates || err != nil {
		return ""
	}
	return notAutoCreated
}

// checkMissing reports the topics that only an administrator can create.
func (c *checker) checkMissing(ctx context.Context, topics []topicName) {
	marker := c.opt.markerTopic()
	for _, name := range append(topics, marker) {
		if !c.reached[name.namespace] {
			continue
		}
		exists, err := c.exists(ctx, name)
		if unlessForbidden(err) == nil {
			silence.Progress(ctx)
		}
		if exists || err != nil {
			continue
		}
		switch reason := c.whyNotCreatable(ctx, name); {
		case reason == "":
		case name == marker:
			c.warnOf(name.full, missingTopic(name, reason+", so lost state will go unnoticed", pulsarsetup.Create(name.full, 0)))
		default:
			c.fail(name.full, missingTopic(name, reason, pulsarsetup.Create(name.full, c.opt.partitionsOf(name))))
		}
	}
}

// exists prefers the admin API, because an older broker creates a topic that a client asks about.
func (s *Sink) exists(ctx context.Context, name topicName) (bool, error) {
	if s.admin != nil {
		if exists, _, err := s.admin.lookup(ctx, name); err == nil {
			return exists, nil
		}
	}
	_, err := s.marker.client.ExistingPartitions(ctx, name.full)
	if isMissing(err) {
		return false, nil
	}
	return err == nil, err
}

// mustKeep reports whether the sink protects its topics in a namespace from being deleted
// as inactive, because only an administrator could create them again.
func (s *Sink) mustKeep(ctx context.Context, namespace string) (bool, error) {
	if s.opt.ListTopics == nil {
		return false, nil
	}
	if keep, known := s.keeps.Load(namespace); known {
		return keep.(bool), nil
	}
	autoCreates, err := s.autoCreates(ctx, namespace)
	if err != nil && !wire.Forbidden(err) {
		return false, err
	}
	brokerCreates := autoCreates && !s.opt.Topics.Partitioned()
	creatable := *s.opt.Topics.Create && (brokerCreates || s.administers(ctx, namespace))
	keep, _ := s.keeps.LoadOrStore(namespace, !creatable)
	return keep.(bool), nil
}

// topicSubscriber subscribes to the prepared topics that have no message yet. A lane does so for its own.
type topicSubscriber struct {
	sink *Sink
	done map[topicName]bool
}

// run returns when ctx ends, or if the sink can create all its topics.
func (k topicSubscriber) run(ctx context.Context) {
	if k.sink.opt.ListTopics == nil || k.sink.opt.Transient { // the latter shares the options of another sink
		return
	}
	for delay := probeRetry; retry.Sleep(ctx, delay) == nil; {
		if !k.sink.restored.Load() {
			continue
		}
		began := time.Now()
		topics, err := k.sink.opt.ListTopics(ctx)
		delay = max(keepInterval, 20*time.Since(began)) // spares a source with many tables
		needed := err != nil
		namespaces, names := targets(slices.Concat(topics, k.sink.opt.CheckTopics))
		for _, ns := range namespaces {
			names = append(names, newTopicName(ns, dedupTestTopic))
		}
		for _, name := range names {
			keep, err := k.sink.mustKeep(ctx, name.namespace)
			if keep && !k.done[name] {
				err = k.keep(ctx, name)
				k.done[name] = err == nil
			}
			needed = needed || keep || err != nil
			if err != nil && !wire.Forbidden(err) {
				k.sink.opt.Logger.Debug("pulsar: cannot keep a topic alive; retrying", "topic", name.full, "error", err)
			}
		}
		if !needed {
			return
		}
	}
}

func (k topicSubscriber) keep(ctx context.Context, name topicName) error {
	client := k.sink.marker.client
	count, err := client.ExistingPartitions(ctx, name.full)
	if err != nil {
		return err
	}
	partitions := name.partitions(int32(count))
	if name.local == dedupTestTopic {
		return client.ReleaseAll(ctx, partitions[0])
	}
	for _, where := range partitions {
		if _, err := k.sink.holds.manage(ctx, where); err != nil { // its next tick subscribes
			return err
		}
	}
	return nil
}

// keepTestTopic implements backend. Check reports a broker that forbids the subscription.
func (i inspector) keepTestTopic(ctx context.Context, topic string) {
	_ = i.wire.ReleaseAll(ctx, topic)
}
