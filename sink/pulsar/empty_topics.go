package pulsar

import (
	"context"
	"fmt"
	"net/http"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
)

// EmptyTopics applies only to a mirror. Other topics are routinely deleted while they
// are inactive.
func (v *clusterView) EmptyTopics(ctx context.Context, topics []string) (map[string]ownership.Emptiness, error) {
	empty := map[string]ownership.Emptiness{}
	if !v.s.opt.Mirror {
		return empty, nil
	}
	for _, topic := range topics {
		name, err := parseTopic(topic)
		if err != nil {
			continue // from the time when the sink had another kind
		}
		confirmed, open := v.s.highestConfirmed(topic)
		exists, filled, err := v.s.content(ctx, name)
		if err == nil && exists && !filled && open {
			err = v.s.enableCompaction(ctx, name) // a reconnecting client may have auto-created it
		}
		if v.s.flowsDespite(err, name) {
			continue // the next round asks again, and a lane notices an emptied topic by itself
		}
		if err != nil {
			return nil, err
		}
		silence.Progress(ctx)
		if filled {
			continue
		}
		switch before, found := v.emptiedAt.Swap(topic, confirmed); {
		case open && confirmed < 0:
			empty[topic] = ownership.Unwritten
		case open && (!found || before != confirmed):
			empty[topic] = ownership.Emptied
		default:
			empty[topic] = ownership.Unexplained
		}
	}
	return empty, nil
}

// highestConfirmed returns the highest confirmed ID of a topic that is open, or -1.
func (s *Sink) highestConfirmed(topic string) (id int64, open bool) {
	s.mu.Lock()
	info := s.topics[topic]
	s.mu.Unlock()
	if id = -1; info == nil {
		return id, false
	}
	for _, where := range info.name.partitions(info.partitions) {
		id = max(id, s.tracker.partition(where).confirmed.Load())
	}
	return id, true
}

// content reports whether a topic exists, and whether it may have messages or has lost them to compaction.
func (s *Sink) content(ctx context.Context, name topicName) (exists, filled bool, err error) {
	client := s.marker.client
	count, err := client.ExistingPartitions(ctx, name.full)
	if isMissing(err) {
		return false, false, nil
	}
	for _, where := range name.partitions(int32(count)) {
		if err != nil || filled {
			break
		}
		if filled, err = client.HasEntries(ctx, where); isMissing(err) {
			err = nil
		} else if err == nil && !filled {
			filled, err = s.wasCompacted(ctx, where)
		}
	}
	if isReadDenied(err) || isConsumerLimit(err) {
		return true, true, nil
	}
	return true, filled, err
}

// restoreMirror recreates a mirror's deleted topic before a producer can auto-create
// it with the broker's defaults.
func (s *Sink) restoreMirror(ctx context.Context, info *topicInfo) error {
	if !s.opt.Mirror || !*s.opt.Topics.Create || s.admin == nil {
		return nil
	}
	if _, err := s.marker.client.ExistingPartitions(ctx, info.name.full); !isMissing(err) {
		return err
	}
	s.restoring.Lock()
	defer s.restoring.Unlock()
	if exists, _, err := s.admin.lookup(ctx, info.name); exists || err != nil && !isDenied(err) {
		return err
	}
	err := s.removeOrphans(ctx, info.name, info.partitions)
	if err == nil {
		err = s.admin.restore(ctx, info.name, info.partitions)
	}
	if err != nil && !isDenied(err) {
		return err
	}
	return s.enableCompaction(ctx, info.name)
}

// removeOrphans deletes the empty partitions of a mirror's deleted topic. Reconnecting
// clients auto-create those, and the broker then refuses to create the topic.
func (s *Sink) removeOrphans(ctx context.Context, name topicName, partitions int32) error {
	if !s.opt.Mirror {
		return nil
	}
	for i := range partitions {
		filled, err := s.marker.client.HasEntries(ctx, name.partition(i))
		if isMissing(err) || isReadDenied(err) {
			continue
		}
		if err != nil {
			return err
		}
		if exists, _, err := s.admin.lookup(ctx, name); err != nil || exists { // created meanwhile
			return err
		}
		if filled {
			return errcode.PulsarTopicMissing.Errorf("topic %s was deleted, but its partition %d still has messages", name.full, i).
				WithFixf("run pulsar-admin topics delete --force %s", errcode.ShellQuote(name.partition(i)))
		}
		err = s.admin.do(ctx, http.MethodDelete, fmt.Sprintf("%s-partition-%d?force=true", name.path(), i), nil, nil)
		if err != nil && !isStatus(err, http.StatusNotFound) {
			return err
		}
	}
	return nil
}
