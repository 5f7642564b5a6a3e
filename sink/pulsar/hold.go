package pulsar

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/pulsarsetup"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// backlogLimit bounds the messages that one partition keeps. A message is released at the first of the two limits.
type backlogLimit struct {
	Time  time.Duration
	Bytes int64
}

const (
	holdTick  = time.Second
	holdRetry = 30 * time.Second
	holdSteps = 16 // a limit is enforced in steps of this fraction

	// A subscription that only keeps its topic alive is emptied at this size, or after keepInterval.
	keptBytes = 1 << 20

	// A release takes a second, because the broker delays the first message of a Failover
	// subscription (activeConsumerFailoverDelayTimeMillis). Each has its own connection.
	maxConcurrentReleases = 32
)

// heldPartition accounts for the messages that one partition keeps.
type heldPartition struct {
	published atomic.Int64 // bytes, including those held at the start
	blocked   atomic.Bool  // the backlog quota is full
	inUse     atomic.Bool  // a lane has prepared it, and has not closed its producer as idle

	mu       sync.Mutex // held during requests
	ready    bool       // the subscription is as the options demand
	keepOnly bool       // it holds no messages, and only keeps the topic alive
	ended    bool       // the sink has no subscription to manage, until a lane prepares it
	retryAt  time.Time
	limit    backlogLimit // from hold.time, an explicit hold.bytes and the backlog quota
	released int64        // the part of published that is no longer held
	marks    []holdMark   // of held messages, oldest first

	inherited bool          // an earlier run may have held messages, and the subscription was not checked since
	visitedAt time.Time     // when the subscription last had a consumer; see hold_visit.go
	goneAfter time.Duration // the time since a visit after which it was last found missing

	emptiedAt      time.Time // with keepOnly
	quotaRetryAt   time.Time // set while the backlog quota is unknown
	consumerSlowAt time.Time // when a consumer last filled the quota
	unsubscribedAt time.Time // when it was last found without another subscription
}

// isIdle reports a subscription that holds nothing, and that no producer needs. p.mu is held.
func (p *heldPartition) isIdle() bool {
	return p.ready && !p.ended && !p.inUse.Load() && p.released == p.published.Load()
}

// holdMark says that the first bytes of a partition were published before a time.
type holdMark struct {
	before time.Time
	bytes  int64
}

// due returns the latest mark that is past a limit, and removes no mark.
func (p *heldPartition) due(now time.Time, limit backlogLimit) (m holdMark, ok bool) {
	published, last := p.published.Load(), holdMark{bytes: p.released}
	if n := len(p.marks); n > 0 {
		last = p.marks[n-1]
	}
	added := published - last.bytes
	stepPassed := added > 0 && now.Sub(last.before) > limit.Time/holdSteps
	if added > limit.Bytes/holdSteps || stepPassed {
		p.marks = append(p.marks, holdMark{now, published})
	}
	start := p.released
	for _, next := range p.marks {
		if now.Sub(next.before) < limit.Time && published-start <= limit.Bytes {
			break
		}
		m, ok, start = next, true, next.bytes
	}
	return m, ok
}

// holdManager manages wire.HoldSubscription on a sink's partitions.
type holdManager struct {
	opt    *Options
	client *wire.Client
	admin  *admin        // may be nil
	tries  *outage.Retry // the sink's

	mustKeep func(ctx context.Context, namespace string) (bool, error) // see Sink.mustKeep

	tracker *tracker

	used atomic.Bool // this run or an earlier one has created subscriptions

	mu         sync.Mutex
	partitions map[string]*heldPartition

	expiryMu sync.Mutex             // held during a request
	expiries map[string]knownExpiry // by namespace
}

// partition returns the account of a partition, or nil if the sink has never held messages.
func (h *holdManager) partition(name string) *heldPartition {
	if !h.used.Load() {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.partitions[name] == nil {
		h.partitions[name] = new(heldPartition)
	}
	return h.partitions[name]
}

func (h *holdManager) all() map[string]*heldPartition {
	h.mu.Lock()
	defer h.mu.Unlock()
	return maps.Clone(h.partitions)
}

// inherit manages a partition of an earlier run, which may have left messages in it.
func (h *holdManager) inherit(name string, mayHold bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.partitions[name] == nil {
		h.partitions[name] = &heldPartition{inherited: mayHold}
	}
}

// abandon stops managing a partition. p.mu is held.
func (h *holdManager) abandon(name string, p *heldPartition) {
	p.ended = true
	p.inherited = false
	h.tracker.setHeld(name, false)
}

// manage is like partition, but also returns an account if the partition must be kept alive.
func (h *holdManager) manage(ctx context.Context, name string) (*heldPartition, error) {
	keep, err := h.keepsOnly(ctx, name)
	// A transient sink has no state that would tell of an earlier run's subscription.
	mayHaveKept := h.opt.Transient && h.opt.ListTopics != nil
	if keep || mayHaveKept {
		h.used.Store(true)
	}
	return h.partition(name), err
}

func (h *holdManager) keepsOnly(ctx context.Context, name string) (bool, error) {
	if h.opt.Hold != nil {
		return false, nil
	}
	return h.mustKeep(ctx, namespaceOf(name))
}

// prepare creates the subscription of an existing partition, or deletes it if it is
// no longer needed. A lane calls it before its first message.
func (h *holdManager) prepare(ctx context.Context, name string) error {
	p, err := h.manage(ctx, name)
	if p == nil || err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.inUse.Store(true)
	p.ended = false
	holds := p.ready && p.published.Load() > p.released
	mayHold := holds || p.inherited
	if h.opt.Hold != nil && mayHold {
		_, err = h.restore(ctx, name, p)
	}
	if err == nil || isMissing(err) {
		err = h.prepareLocked(ctx, name, p)
	}
	switch {
	case isRefused(err):
		return holdDenied(name, err)
	case isConsumerLimit(err): // the lane retries, because a reader may be using the last slot
		denied := holdDenied(name, err)
		return errcode.PulsarHoldDenied.Errorf("%w", denied.Err).WithFix(denied.Fix)
	}
	return err
}

// resume prepares a partition that has no lane yet. It creates a subscription only to keep
// the topic alive or to restore a lost one, because the topic may belong to another producer by now.
func (h *holdManager) resume(ctx context.Context, name string, p *heldPartition) error {
	keep, err := h.mustKeep(ctx, namespaceOf(name))
	if err != nil {
		return err
	}
	if !keep || p.inherited {
		subscribed, err := h.client.HasSubscription(ctx, name, wire.HoldSubscription)
		if err == nil && !subscribed && p.inherited {
			subscribed, err = h.restoreInherited(ctx, name, p)
			if err != nil && !isMissing(err) && !isRefused(err) {
				return err
			}
		}
		unsubscribed := err == nil && !subscribed
		if !keep && (unsubscribed || isMissing(err)) {
			h.abandon(name, p)
			return nil
		}
	}
	err = h.prepareLocked(ctx, name, p)
	if isRefused(err) { // the first message reports it
		h.abandon(name, p)
		return nil
	}
	return err
}

func (h *holdManager) prepareLocked(ctx context.Context, name string, p *heldPartition) (err error) {
	p.keepOnly, err = h.keepsOnly(ctx, name)
	if err != nil {
		return err
	}
	var backlog wire.Backlog
	switch {
	case h.opt.Hold != nil:
		backlog, err = h.client.Hold(ctx, name)
	case p.keepOnly:
		err = unlessForbidden(h.client.ReleaseAll(ctx, name))
	case !p.ready && p.inUse.Load():
		err = unlessForbidden(h.client.EndHold(ctx, name))
	case !p.ready:
		err = unlessForbidden(h.unsubscribe(ctx, name))
	}
	if err != nil && !isMissing(err) { // the lane prepares it again when it recreates the topic
		return err
	}
	p.inherited = false
	p.visitedAt = time.Now()
	if p.ready || h.opt.Hold == nil {
		p.ready = true
		return nil
	}
	p.ready = true
	p.limit = backlogLimit{Time: h.opt.Hold.Time.Value(), Bytes: cmp.Or(h.opt.SnapshotBytes, math.MaxInt64)}
	h.applyQuota(ctx, name, p)
	if !backlog.Oldest.IsZero() {
		// The times of an earlier run's messages are unknown, so spread them evenly.
		published, span := p.published.Add(backlog.Bytes), time.Since(backlog.Oldest)
		for i := range int64(holdSteps) {
			p.marks = append(p.marks, holdMark{backlog.Oldest.Add(span / holdSteps * time.Duration(i+1)), published * (i + 1) / holdSteps})
		}
	}
	return nil
}

// applyQuota lowers a partition's limits to half of a backlog quota that the sink can read.
func (h *holdManager) applyQuota(ctx context.Context, name string, p *heldPartition) {
	if h.admin == nil {
		return
	}
	quota, err := h.admin.backlogQuota(ctx, topicOf(name))
	p.quotaRetryAt = time.Time{}
	if unlessWithheld(err) != nil {
		p.quotaRetryAt = time.Now().Add(holdRetry)
	}
	if quota.Bytes > 0 {
		p.limit.Bytes = min(p.limit.Bytes, quota.Bytes/2)
	}
	if quota.Time > 0 {
		p.limit.Time = min(p.limit.Time, quota.Time/2)
	}
}

// quotaFull makes the next tick release a partition's messages.
func (h *holdManager) quotaFull(ctx context.Context, name string) {
	if p, _ := h.manage(ctx, name); p != nil { // the next refusal tries again
		p.blocked.Store(true)
	}
}

// run releases messages until ctx ends.
func (h *holdManager) run(ctx context.Context) {
	for retry.Sleep(ctx, holdTick) == nil {
		var releases errgroup.Group
		releases.SetLimit(maxConcurrentReleases)
		for name, p := range h.all() {
			releases.Go(func() error { h.tick(ctx, name, p); return nil })
		}
		_ = releases.Wait() // none fails
	}
}

// tick releases a partition's due messages, unless it is busy or has failed recently.
func (h *holdManager) tick(ctx context.Context, name string, p *heldPartition) {
	if ctx.Err() != nil || !p.mu.TryLock() {
		return
	}
	defer p.mu.Unlock()
	if now := time.Now(); now.After(p.retryAt) || p.blocked.Load() {
		if err := h.release(ctx, name, p, now); err != nil && ctx.Err() == nil {
			p.retryAt = now.Add(holdRetry)
			h.opt.Logger.Debug("pulsar: cannot release held messages; retrying", "topic", name, "error", err)
		}
	}
}

func (h *holdManager) release(ctx context.Context, name string, p *heldPartition, now time.Time) error {
	if !p.ready && !p.ended {
		if err := h.resume(ctx, name, p); err != nil {
			return err
		}
	}
	if p.ended {
		return nil
	}
	if h.opt.Hold == nil {
		return h.empty(ctx, name, p, now)
	}
	if err := h.visitIfDue(ctx, name, p, now); err != nil {
		return err
	}
	if p.blocked.Swap(false) && h.fillsQuota(ctx, name, p, now) {
		return h.releaseAll(ctx, name, p, now)
	}
	if !p.quotaRetryAt.IsZero() && now.After(p.quotaRetryAt) {
		h.applyQuota(ctx, name, p)
	}
	m, due, err := h.dueMark(ctx, name, p, now)
	if err != nil || !due {
		return err
	}
	// A release subscribes too, which would hide that the subscription was gone.
	if found, err := h.restore(ctx, name, p); !found && !isMissing(err) {
		return err
	}
	if err := h.client.Release(ctx, name, m.before); err != nil && !isMissing(err) {
		return err
	}
	p.released = m.bytes
	p.marks = slices.DeleteFunc(p.marks, func(other holdMark) bool { return !other.before.After(m.before) })
	return nil
}

// empty releases the messages of a subscription that only keeps its topic alive.
func (h *holdManager) empty(ctx context.Context, name string, p *heldPartition, now time.Time) error {
	published := p.published.Load()
	blocked := p.blocked.Swap(false)
	tooOld := published > p.released && now.Sub(p.emptiedAt) > keepInterval
	due := blocked || tooOld || published-p.released > keptBytes
	if !p.keepOnly || !due {
		return nil
	}
	if err := unlessForbidden(h.client.ReleaseAll(ctx, name)); err != nil {
		return err
	}
	p.released = published
	p.emptiedAt = now
	return nil
}

// fillsQuota reports whether releasing messages may free a full quota, which counts
// only the slowest subscription. The broker's refusal outlasts a consumer's backlog,
// so that consumer remains the cause for a while.
func (h *holdManager) fillsQuota(ctx context.Context, name string, p *heldPartition, now time.Time) bool {
	if h.admin == nil {
		return true
	}
	slowest, err := h.admin.consumerIsSlowest(ctx, name)
	if err != nil { // a release cannot be undone, and the broker's next refusal asks again
		h.tries.Failed(h.opt.Logger, "pulsar: cannot tell which subscription fills the backlog quota; keeping held messages", err, "topic", name)
		return false
	}
	if slowest {
		p.consumerSlowAt = now
	}
	return now.Sub(p.consumerSlowAt) > holdRetry
}

// releaseAll frees a full backlog quota. It lowers the limits to half of what was
// held, so that the quota is not reached again.
func (h *holdManager) releaseAll(ctx context.Context, name string, p *heldPartition, now time.Time) error {
	published := p.published.Load()
	unread, err := h.holdsUnreadSnapshot(ctx, name, p, now)
	if unread {
		err = h.reportRelease(ctx, name, "the backlog quota is full")
	}
	if err != nil {
		return err
	}
	if err := h.client.ReleaseAll(ctx, name); err != nil || published == p.released {
		return err
	}
	if p.limit.Bytes = min(p.limit.Bytes, (published-p.released)/2); len(p.marks) > 0 {
		p.limit.Time = min(p.limit.Time, now.Sub(p.marks[0].before)/2)
	}
	p.released, p.marks = published, nil
	h.opt.Logger.Warn("pulsar: released held messages because the backlog quota is full", "topic", name,
		"hint", "later subscribers miss them; if the quota stays full, a consumer must catch up; with admin_url, the sink can read the quota and the backlogs")
	return nil
}

// isRefused reports that the broker refuses the subscription until someone changes a policy.
func isRefused(err error) bool {
	return wire.Forbidden(err) && !isMissing(err) && !isConsumerLimit(err)
}

// holdDenied stops the sink, because the broker could delete its messages unread.
func holdDenied(where string, err error) *DeliveryError {
	allow := "allow the durable Failover subscription " + wire.HoldSubscription + " in namespace " + namespaceOf(where)
	if needsRolePrefix(err) || wire.Code(err) == wire.CodeAuthorization || isConsumerLimit(err) {
		allow = readRemedy(err, namespaceOf(where))
	}
	if wire.Code(err) == wire.CodeNoSubscription {
		allow = "run `" + pulsarsetup.Subscribe(topicOf(where).full, wire.HoldSubscription) + "`"
	}
	return &DeliveryError{Code: errcode.PulsarHoldDenied, Topic: where,
		Err: fmt.Errorf("the sink may not subscribe, so it cannot keep messages for later consumers: %w", err),
		Fix: allow + "; or, if a retention or an existing subscription keeps the messages, add hold: false under pulsar"}
}
