package pulsar

import (
	"context"

	"github.com/binlogmq/binlogmq/internal/ownership"
)

// EmptyTopics applies only to a mirror. Other topics are routinely deleted while they
// are inactive.
func (v *clusterView) EmptyTopics(ctx context.Context, topics []string) (map[string]ownership.Emptiness, error) {
	empty := map[string]ownership.Emptiness{}
	if !v.s.opt.Topics.Mirror {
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
		if err != nil {
			return nil, err
		}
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

// content reports whether a topic exists, and whether it may have messages.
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
		}
	}
	if isReadDenied(err) || isConsumerLimit(err) {
		return true, true, nil
	}
	return true, filled, err
}
