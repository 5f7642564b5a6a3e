package pulsar

import (
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// unusedInterval is the longest time between two searches for unused topics.
const unusedInterval = time.Hour

// endUnused deletes the subscriptions of the topics that the sink no longer uses, once they
// hold nothing. The broker can then delete those topics. It returns when ctx ends.
func (h *holdManager) endUnused(ctx context.Context) {
	if h.opt.Hold == nil || h.opt.ListTopics == nil {
		return
	}
	for delay := holdTick; retry.Sleep(ctx, delay) == nil; {
		idle := h.idlePartitions()
		if len(idle) == 0 {
			delay = max(holdTick, min(2*delay, h.opt.Hold.Time.Value(), unusedInterval))
			continue
		}
		began := time.Now()
		topics, err := h.opt.ListTopics(ctx)
		delay = max(min(h.opt.Hold.Time.Value(), unusedInterval), 20*time.Since(began)) // spares a source with many tables
		if err == nil {
			err = h.endUnlisted(ctx, idle, topics)
		}
		if err != nil && ctx.Err() == nil {
			h.opt.Logger.Debug("pulsar: cannot unsubscribe from unused topics; retrying", "error", err)
		}
	}
}

// idlePartitions returns those with a subscription, but without a producer or held messages.
func (h *holdManager) idlePartitions() map[string]*heldPartition {
	idle := map[string]*heldPartition{}
	for name, p := range h.all() {
		p.mu.Lock()
		if p.isIdle() {
			idle[name] = p
		}
		p.mu.Unlock()
	}
	return idle
}

// endUnlisted returns the last error.
func (h *holdManager) endUnlisted(ctx context.Context, idle map[string]*heldPartition, topics []string) (failure error) {
	listed := map[topicName]bool{}
	_, names := targets(slices.Concat(topics, h.opt.CheckTopics))
	for _, name := range names {
		listed[name] = true
	}
	for name, p := range idle {
		topic := topicOf(name)
		routed := h.opt.MayRouteTo != nil && h.opt.MayRouteTo(topic.full)
		if listed[topic] || routed {
			continue
		}
		if err := h.endIfIdle(ctx, name, p); err != nil {
			failure = err
		}
	}
	return failure
}

// endIfIdle spares a topic that only an administrator could create again.
func (h *holdManager) endIfIdle(ctx context.Context, name string, p *heldPartition) error {
	if keep, err := h.mustKeep(ctx, namespaceOf(name)); keep || err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.isIdle() {
		return nil
	}
	if err := h.unsubscribe(ctx, name); err != nil && !isMissing(err) {
		return err
	}
	h.abandon(name, p)
	return nil
}

// unsubscribe leaves the subscription to another sink that has published since.
func (h *holdManager) unsubscribe(ctx context.Context, name string) error {
	if successor, err := h.successor(ctx, name); successor != "" || err != nil {
		return err
	}
	return h.client.EndHold(ctx, name)
}
