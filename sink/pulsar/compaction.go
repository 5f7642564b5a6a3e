package pulsar

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/pulsarsetup"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// compactionThreshold is the bytes of new messages after which Topics.Compact compacts a partition.
const compactionThreshold = pulsarsetup.CompactionThreshold

// KeepAllMessages declares that compaction would discard messages of a topic, because
// they have no key or share one. Topics.Compact then turns its compaction off, and the
// sink warns if it is compacted anyway. Call it before Partitions, from any goroutine.
func (s *Sink) KeepAllMessages(topic string) {
	if name, err := parseTopic(topic); err == nil { // Partitions reports the error
		s.keepAll.Store(name.full, true)
	}
}

// threshold returns the policy that Topics.Compact gives a topic. 0 overrides the
// namespace's policy, and stays in force after a restart.
func (s *Sink) threshold(n topicName) int {
	if _, keepAll := s.keepAll.Load(n.full); keepAll || s.keyless.find(n) != nil {
		return 0
	}
	return compactionThreshold
}

// ownThreshold returns the topic's own compaction policy, or nil.
func (a *admin) ownThreshold(ctx context.Context, n topicName) (*int64, error) {
	return ownPolicy[int64](ctx, a, n, thresholdPolicy)
}

// compacts reports whether a topic is compacted automatically, or will be once the sink uses it.
func (s *Sink) compacts(ctx context.Context, n topicName) (bool, error) {
	if s.keyless.find(n) != nil {
		if own, err := s.admin.ownThreshold(ctx, n); err == nil {
			return isOperatorsThreshold(own), nil
		}
	}
	if needed, err := s.needsThreshold(ctx, n); err == nil && needed {
		return s.threshold(n) > 0, nil
	}
	return s.admin.compacts(ctx, n)
}

// wantsCompaction reports whether consumers rely on the compacted view of the sink's topics.
func (o *Options) wantsCompaction() bool { return o.Topics.Compact || o.Mirror }

// mayCompact reports whether the sink may start a compaction that the broker would start later.
func (s *Sink) mayCompact(ctx context.Context, n topicName) (bool, error) {
	if s.threshold(n) == 0 {
		return false, nil
	}
	return s.compacts(ctx, n)
}

// compactionQuota returns the backlog quota of a topic that the sink may compact, or else none.
func (s *Sink) compactionQuota(ctx context.Context, n topicName) (backlogLimit, error) {
	quota, err := s.admin.backlogQuota(ctx, n)
	if err != nil || quota.Bytes <= 0 && quota.Time <= 0 {
		return backlogLimit{}, err
	}
	if allowed, err := s.mayCompact(ctx, n); !allowed {
		return backlogLimit{}, err
	}
	return quota.backlogLimit, nil
}

// explainQuota adds the compaction backlog to the causes of a full quota. It returns other errors unchanged.
func (s *Sink) explainQuota(where string, err error) error {
	if errcode.Of(err) != errcode.PulsarBacklogQuota || !s.opt.wantsCompaction() || s.threshold(topicOf(where)) == 0 {
		return err
	}
	return fmt.Errorf("%w; if pulsar-admin topics stats shows the backlog in subscription %s, %s", err, compactionSubscription, compactionBacklogFix(where))
}

// needsThreshold reports whether Topics.Compact applies to a topic. That includes existing
// topics, because a crash may have followed their creation.
func (s *Sink) needsThreshold(ctx context.Context, n topicName) (bool, error) {
	if !s.opt.Topics.Compact {
		return false, nil
	}
	if own, err := s.admin.ownThreshold(ctx, n); err != nil || own != nil {
		return false, err
	}
	if !s.opt.Mirror {
		return true, nil
	}
	_, filled, err := s.content(ctx, n)
	return !filled, err
}

// enableCompaction implements Topics.Compact.
func (s *Sink) enableCompaction(ctx context.Context, n topicName) error {
	if t := s.keyless.find(n); t != nil {
		s.keyless.recheck(t)
		return nil
	}
	threshold := s.threshold(n)
	needed, err := s.needsThreshold(ctx, n)
	if err == nil && needed {
		err = s.admin.do(ctx, http.MethodPost, n.path()+"/compactionThreshold", threshold, nil)
	}
	switch refused := isPolicyRefused(err); {
	case threshold == 0 && (refused || err == nil && !needed):
		s.warnIfCompacted(ctx, n)
		return nil
	case refused:
		if shown, exists, _ := s.willShowCompaction(ctx, n); exists && !shown {
			logonce.Warn(s.opt.Logger, "pulsar: cannot enable compaction", "topic", n.full, "error", errcode.Line(err),
				"hint", "it needs topic policies and a tenant admin role; or run "+pulsarsetup.CompactNamespace(n.namespace))
		}
		return nil
	}
	return err
}

// warnIfCompacted is silent if the policy is unreadable, which Check reports.
func (s *Sink) warnIfCompacted(ctx context.Context, n topicName) {
	if s.admin == nil {
		return
	}
	if compacted, _ := s.admin.compacts(ctx, n); compacted {
		logonce.Warn(s.opt.Logger, "pulsar: compacted topic receives messages without a unique key", "topic", n.full, "code", errcode.PulsarCompactedTopic,
			"hint", "compacted reads miss some of them; run "+pulsarsetup.StopCompaction(n.full))
	}
}

// showsCompaction reports whether each partition of a topic has compactionSubscription. The broker
// creates it as soon as a threshold applies, and it keeps every message until that is compacted.
// Unlike the policy, any consumer can see it.
func (s *Sink) showsCompaction(ctx context.Context, n topicName) (shown, exists bool, _ error) {
	client := s.marker.client
	count, err := client.ExistingPartitions(ctx, n.full)
	if err != nil {
		return false, false, unlessForbidden(err)
	}
	for _, where := range n.partitions(int32(count)) {
		stats, err := s.admin.stats(ctx, where)
		shown = stats.Subscriptions[compactionSubscription].IsDurable
		if err != nil {
			shown, err = client.HasSubscription(ctx, where, compactionSubscription)
		}
		if !shown && !isMissing(err) {
			return false, true, unlessForbidden(err)
		}
		exists = exists || shown
	}
	return exists, exists, nil
}

func unlessForbidden(err error) error {
	if wire.Forbidden(err) {
		return nil
	}
	return err
}

// willShowCompaction is showsCompaction, but judges a missing topic by its namespace's test topic.
func (s *Sink) willShowCompaction(ctx context.Context, n topicName) (shown, exists bool, err error) {
	shown, exists, err = s.showsCompaction(ctx, n)
	if exists || err != nil {
		return shown, exists, err
	}
	return s.showsCompaction(ctx, newTopicName(n.namespace, dedupTestTopic))
}

// CompactCommand returns the command after which a topic keeps the last message of
// each key. It is "" if the topic is known to do so already, or does not exist. It
// makes one attempt and creates nothing.
func (s *Sink) CompactCommand(ctx context.Context, topic string) (command string, err error) {
	name, err := parseTopic(topic)
	if err != nil {
		return "", err
	}
	command, err = s.commandByPolicy(ctx, name)
	withheld := err != nil && unlessWithheld(err) == nil
	if withheld || errors.Is(err, errNoAdmin) {
		return s.commandByEvidence(ctx, name)
	}
	return command, err
}

// commandByPolicy is CompactCommand for a role that can read policies.
func (s *Sink) commandByPolicy(ctx context.Context, n topicName) (string, error) {
	if s.admin == nil {
		return "", errNoAdmin
	}
	if compacts, err := s.admin.compacts(ctx, n); compacts || err != nil {
		return "", err
	}
	if needed, err := s.needsThreshold(ctx, n); err == nil && needed && s.opt.Mirror {
		return "", nil // it is empty, and its first message enables compaction
	}
	return s.admin.compactCommand(ctx, n)
}

// commandByEvidence is CompactCommand for any role.
func (s *Sink) commandByEvidence(ctx context.Context, n topicName) (string, error) {
	if shown, exists, err := s.showsCompaction(ctx, n); shown || !exists || err != nil {
		return "", err
	}
	if inNamespace, _, _ := s.showsCompaction(ctx, newTopicName(n.namespace, dedupTestTopic)); inNamespace {
		return pulsarsetup.CompactTopic(n.full), nil // it has a policy of its own
	}
	return pulsarsetup.CompactNamespace(n.namespace), nil
}

// compactCommand is CompactCommand for a topic without compaction.
func (a *admin) compactCommand(ctx context.Context, n topicName) (string, error) {
	if exists, _, err := a.lookup(ctx, n); !exists {
		return "", err
	}
	p, err := a.retentionScope(ctx, n)
	unlimited := p.Minutes < 0 && p.MB < 0
	if err != nil || unlimited {
		return "", err
	}
	return p.compactCommand(), nil
}
