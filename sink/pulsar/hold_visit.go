package pulsar

import (
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// An operator may delete the hold's subscription. With subscriptionExpirationTime, the broker
// does so too once no consumer has joined it for that time, however many messages arrive. Nothing
// fails afterwards, and the broker deletes each later message unread. So the hold manager visits
// each subscription. That resets the broker's clock, or else reveals the loss and ends it.
const (
	visitInterval     = 5 * time.Minute
	idleVisitInterval = time.Hour // without held messages or a producer

	// The broker's shortest expiry is a minute. A subscription gets three visits within its expiry.
	shortestExpiry  = time.Minute
	visitsPerExpiry = 3
)

// knownExpiry is a namespace's subscriptionExpirationTime, or 0.
type knownExpiry struct {
	after  time.Duration
	readAt time.Time
}

// visitIfDue keeps the subscription of a ready partition, or restores it. p.mu is held.
func (h *holdManager) visitIfDue(ctx context.Context, name string, p *heldPartition, now time.Time) error {
	if now.Sub(p.visitedAt) < shortestExpiry/visitsPerExpiry {
		return nil
	}
	if now.Sub(p.visitedAt) < p.visitPause(h.expiry(ctx, namespaceOf(name), now)) {
		return nil
	}
	found, err := h.restore(ctx, name, p)
	if err == nil && found {
		err = h.client.Touch(ctx, name)
	}
	if err != nil && !isMissing(err) { // the lane prepares it again when it recreates the topic
		return err
	}
	p.visitedAt = now
	return nil
}

// visitPause returns the time between two visits, given the expiry or 0. p.mu is held.
func (p *heldPartition) visitPause(expiry time.Duration) time.Duration {
	pause := visitInterval
	if p.isIdle() {
		pause = idleVisitInterval
	}
	for _, limit := range []time.Duration{expiry, p.goneAfter} {
		if limit > 0 {
			pause = min(pause, max(limit, shortestExpiry)/visitsPerExpiry)
		}
	}
	return pause
}

// expiry returns 0 if the namespace has none, or the sink cannot read it.
func (h *holdManager) expiry(ctx context.Context, namespace string, now time.Time) time.Duration {
	if h.admin == nil {
		return 0
	}
	h.expiryMu.Lock()
	defer h.expiryMu.Unlock()
	known := h.expiries[namespace]
	if now.Sub(known.readAt) > visitInterval {
		known.readAt = now
		if policies, err := h.admin.policies(ctx, namespace); err == nil {
			known.after = policies.subscriptionExpiry()
		}
		h.expiries[namespace] = known
	}
	return known.after
}

// restore creates a subscription that should exist, unless it is found. p.mu is held.
func (h *holdManager) restore(ctx context.Context, name string, p *heldPartition) (found bool, err error) {
	found, err = h.client.HasSubscription(ctx, name, wire.HoldSubscription)
	if isRefused(err) { // only the probe may be forbidden; the caller's own subscribing shows that
		return true, nil
	}
	if found || err != nil {
		return found, err
	}
	return false, h.replace(ctx, name, p)
}

// replace creates a subscription that is gone. It first reports the messages that the broker may
// have deleted, because a new subscription hides the loss. p.mu is held.
func (h *holdManager) replace(ctx context.Context, name string, p *heldPartition) error {
	published := p.published.Load()
	if published > p.released || p.inherited {
		if err := h.reportGone(ctx, name); err != nil {
			return err
		}
	}
	if err := h.subscribeAfterProbe(ctx, name); err != nil {
		return err
	}
	if !p.visitedAt.IsZero() { // an expiry that the sink cannot read is at most this long
		p.goneAfter = time.Since(p.visitedAt)
	}
	p.visitedAt = time.Now()
	p.holdNothingOf(published)
	h.opt.Logger.Info("pulsar: restored the subscription of hold", "topic", name)
	return nil
}

// holdNothingOf notes that the messages up to a value of published are no longer held. p.mu is held.
func (p *heldPartition) holdNothingOf(published int64) {
	p.released = published
	p.marks = nil
	p.inherited = false
}

// forget notes that a partition has lost its messages.
func (h *holdManager) forget(name string) {
	h.mu.Lock()
	p := h.partitions[name]
	h.mu.Unlock()
	if p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.holdNothingOf(p.published.Load())
	}
}

// forgetTopic is forget for a deleted topic, whose loss gets a record of its own.
func (h *holdManager) forgetTopic(topic topicName, partitions int32) {
	h.forget(topic.full)
	for i := range partitions {
		h.forget(topic.partition(i))
	}
}

// subscribeAfterProbe waits for the broker to remove the reader of HasSubscription, which has the same name.
func (h *holdManager) subscribeAfterProbe(ctx context.Context, name string) error {
	const attempts = 10
	for attempt := 1; ; attempt++ {
		err := h.client.Touch(ctx, name)
		if wire.Code(err) != wire.CodeNotAllowed || attempt == attempts {
			return err
		}
		if err := retry.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
}

// reportGone does nothing if compaction keeps the rows, which has a subscription of its own.
func (h *holdManager) reportGone(ctx context.Context, name string) error {
	if h.opt.OnHoldLost == nil || h.opt.wantsCompaction() {
		return nil
	}
	return h.opt.OnHoldLost(ctx, h.publishedName(ctx, name))
}

// restoreInherited restores the missing subscription of a partition in which an earlier run may have held
// messages. It leaves a topic that the sink no longer uses, which has lost it on purpose. p.mu is held.
func (h *holdManager) restoreInherited(ctx context.Context, name string, p *heldPartition) (restored bool, err error) {
	if h.opt.ListTopics == nil {
		return false, nil
	}
	listed, err := h.opt.ListTopics(ctx)
	if err != nil {
		return false, err
	}
	_, topics := targets(listed)
	if !slices.Contains(topics, topicOf(name)) {
		return false, nil
	}
	return true, h.replace(ctx, name, p)
}
