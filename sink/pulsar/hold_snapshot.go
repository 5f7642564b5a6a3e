package pulsar

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// A consumer often subscribes only after the snapshot that it is waiting for. If 5 GiB of rows
// went to a partition that holds 1 GiB, it would miss the first four, and never know. So while a
// partition has no other subscription, the default of hold.bytes does not apply until the last row
// of a snapshot has been held for hold.time. Only an explicit hold.bytes or a backlog quota can
// release the rows earlier, and the sink reports that first.
//
// Only the admin API lists subscriptions. Without it, the sink assumes that there is none.

// holdsSnapshots is false if compaction keeps the rows, which has a subscription of its own.
func (o *Options) holdsSnapshots() bool { return o.Hold != nil && !o.wantsCompaction() }

// dueMark returns the mark up to which a partition's messages are to be released. p.mu is held.
func (h *holdManager) dueMark(ctx context.Context, name string, p *heldPartition, now time.Time) (m holdMark, due bool, err error) {
	usual := backlogLimit{Time: p.limit.Time, Bytes: min(p.limit.Bytes, int64(h.opt.Hold.Bytes))}
	if m, due = p.due(now, usual); !due {
		return m, false, nil
	}
	unread, err := h.holdsUnreadSnapshot(ctx, name, p, now)
	if err != nil || !unread {
		return m, true, err
	}
	m, due = p.due(now, p.limit)
	if early := now.Sub(m.before) < h.opt.Hold.Time.Value(); due && early {
		err = h.reportRelease(ctx, name, "it exceeds hold.bytes or half of the backlog quota")
	}
	return m, due, err
}

// holdsUnreadSnapshot reports whether a partition has snapshot rows that are younger than
// hold.time, and no other subscription. p.mu is held.
func (h *holdManager) holdsUnreadSnapshot(ctx context.Context, name string, p *heldPartition, now time.Time) (bool, error) {
	state := h.tracker.partition(name)
	at := state.snapshotAt.Load()
	if now.Sub(time.Unix(at, 0)) >= h.opt.Hold.Time.Value() {
		h.tracker.setSnapshotAt(state, at, 0)
		return false, nil
	}
	if h.admin == nil || now.Sub(p.unsubscribedAt) < holdRetry {
		return true, nil
	}
	stats, err := h.admin.stats(ctx, name)
	if unlessWithheld(err) != nil { // a release cannot be undone
		return false, err
	}
	for subscription, s := range stats.Subscriptions {
		if subscription != wire.HoldSubscription && s.IsDurable {
			return false, nil
		}
	}
	p.unsubscribedAt = now
	return true, nil
}

// reportRelease precedes the early release of a snapshot. It reports each row at most once.
func (h *holdManager) reportRelease(ctx context.Context, name, reason string) error {
	state := h.tracker.partition(name)
	at := state.snapshotAt.Load()
	if h.opt.OnReleased != nil {
		if err := h.opt.OnReleased(ctx, h.publishedName(ctx, name), reason); err != nil {
			return err
		}
	}
	h.tracker.setSnapshotAt(state, at, 0)
	return nil
}

// publishedName returns the topic of a partition as messages name it, or else its full name.
func (h *holdManager) publishedName(ctx context.Context, partition string) string {
	topic := topicOf(partition)
	if h.opt.ListTopics == nil {
		return topic.full
	}
	listed, _ := h.opt.ListTopics(ctx) // the report must not wait for the source
	for _, published := range listed {
		if name, err := parseTopic(published); err == nil && name == topic {
			return published
		}
	}
	return topic.full
}
