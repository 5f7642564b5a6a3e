package pulsar

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const (
	compactorTick   = time.Second
	compactionPoll  = 200 * time.Millisecond // while Publish waits
	compactionRetry = 5 * time.Second        // after a failure, or a compaction without effect
	slowCompaction  = 30 * time.Second       // until Status reports that Publish waits

	// How long the policies of a partition count as current.
	busyPolicyAge = time.Minute
	idlePolicyAge = 10 * time.Minute
)

// compactor keeps the backlog of compactionSubscription below the backlog quotas. The broker
// ignores them when it schedules compactions, and then blocks the sink or evicts rows.
//
// It starts a compaction at a quarter of a quota, by size or by age. Publish waits at three
// quarters of the size, because the sink can be faster than the compaction.
type compactor struct {
	sink       *Sink
	partitions sync.Map // *compactionBacklog, by full name
}

// compactionBacklog estimates the uncompacted messages of one partition.
type compactionBacklog struct {
	where string

	limit    atomic.Int64 // bytes at which Publish waits; 0 without a quota by size
	measured atomic.Int64 // bytes, including those that were in flight
	added    atomic.Int64 // bytes accepted since then
	outdated atomic.Bool  // the broker has reported a full quota

	mu        sync.Mutex   // held during requests
	quota     backlogLimit // not positive if there is none, or the partition must not be compacted
	quotaAt   time.Time    // when it was read
	agingFrom time.Time    // the backlog has no older message, once a started compaction has ended
	startedAt time.Time    // of the last compaction
	startSize int64        // the backlog at that time
	failedAt  time.Time
	failure   error // of the last requests
}

func (b *compactionBacklog) estimate() int64 { return b.measured.Load() + b.added.Load() }

func (b *compactionBacklog) full() bool {
	limit := b.limit.Load()
	return limit > 0 && b.estimate() >= limit
}

// partition returns the state of a partition, or nil if the sink does not manage its compaction.
func (c *compactor) partition(where string) *compactionBacklog {
	if c.sink.admin == nil || !c.sink.opt.wantsCompaction() {
		return nil
	}
	b, _ := c.partitions.LoadOrStore(where, &compactionBacklog{where: where})
	return b.(*compactionBacklog)
}

// prepare reads the quotas of a topic before its first message.
func (c *compactor) prepare(ctx context.Context, name topicName, partitions int32) (all []*compactionBacklog) {
	for _, where := range name.partitions(partitions) {
		if b := c.partition(where); b != nil {
			b.outdated.Store(true)
			_ = c.inspect(ctx, b) // run retries
			all = append(all, b)
		}
	}
	return all
}

// quotaFull makes the next tick read a partition's quota again.
func (c *compactor) quotaFull(where string) {
	if b := c.partition(where); b != nil {
		b.outdated.Store(true)
	}
}

// run inspects the partitions until ctx ends.
func (c *compactor) run(ctx context.Context) {
	for retry.Sleep(ctx, compactorTick) == nil {
		for _, b := range c.partitions.Range {
			_ = c.inspect(ctx, b.(*compactionBacklog)) // it matters once Publish waits
		}
	}
}

// inspect starts a compaction if one is due. It makes no request for a partition that is
// far from its quotas, and repeats a recent error instead of its requests.
func (c *compactor) inspect(ctx context.Context, b *compactionBacklog) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.failure != nil && time.Since(b.failedAt) < compactionRetry {
		return b.failure
	}
	err := c.readQuota(ctx, b)
	if err == nil && b.due(b.estimate()) {
		err = c.compact(ctx, b)
	}
	if ctx.Err() == nil {
		b.failure, b.failedAt = err, time.Now()
	}
	return err
}

// due reports whether a backlog of that size needs a compaction.
func (b *compactionBacklog) due(bytes int64) bool {
	tooLarge := b.quota.Bytes > 0 && bytes >= b.quota.Bytes/4
	tooOld := b.quota.Time > 0 && time.Since(b.agingFrom) >= b.quota.Time/4
	return bytes > 0 && (tooLarge || tooOld)
}

// readQuota updates outdated policies, and then measures the backlog if a quota applies.
func (c *compactor) readQuota(ctx context.Context, b *compactionBacklog) error {
	maxAge := idlePolicyAge
	if b.added.Load() > 0 {
		maxAge = busyPolicyAge
	}
	if !b.outdated.Load() && time.Since(b.quotaAt) < maxAge {
		return nil
	}
	quota, err := c.sink.compactionQuota(ctx, topicOf(b.where))
	if err != nil && !isDenied(err) && !isStatus(err, http.StatusNotFound) { // Check reports a denial
		return err
	}
	b.quota = quota
	b.limit.Store(max(quota.Bytes-quota.Bytes/4, 0))
	if quota.Bytes <= 0 && quota.Time <= 0 {
		b.added.Store(0)
	} else if _, err := c.measure(ctx, b); err != nil {
		return err
	}
	b.quotaAt = time.Now()
	b.outdated.Store(false)
	return nil
}

// measure returns the size of the backlog in the broker, and corrects the estimate.
func (c *compactor) measure(ctx context.Context, b *compactionBacklog) (bytes int64, err error) {
	began, added := time.Now(), b.added.Load()
	_, inFlight := c.sink.limiter.held()
	stats, err := c.sink.admin.stats(ctx, b.where)
	if err != nil && !isStatus(err, http.StatusNotFound) {
		return 0, err
	}
	bytes = stats.StorageSize // the subscription will start at the first message
	if s, exists := stats.Subscriptions[compactionSubscription]; exists {
		bytes = s.BacklogSize
	}
	if bytes == 0 {
		b.agingFrom = began
	}
	b.measured.Store(bytes + inFlight)
	b.added.Add(-added)
	return bytes, nil
}

// compact starts a compaction, unless the estimate was too high or the last one needs more time.
func (c *compactor) compact(ctx context.Context, b *compactionBacklog) error {
	bytes, err := c.measure(ctx, b)
	if bytes < b.startSize {
		b.startedAt = time.Time{} // the last one has ended
	}
	if err != nil || !b.due(bytes) || time.Since(b.startedAt) < compactionRetry {
		return err
	}
	if wanted, err := c.sink.mayCompact(ctx, topicOf(b.where)); !wanted {
		b.outdated.Store(true) // the policy has changed
		return err
	}
	began := time.Now()
	switch err = c.sink.admin.do(ctx, http.MethodPut, partitionPath(b.where)+"/compaction", nil, nil); {
	case err == nil:
		b.agingFrom = began
	case isDenied(err):
		logonce.Warn(c.sink.opt.Logger, "pulsar: cannot start the compaction that a backlog quota needs", "topic", b.where,
			"error", errcode.Line(err), "hint", compactionBacklogFix(b.where))
		return err
	case !isStatus(err, http.StatusConflict): // that means that one is running
		return err
	}
	b.startedAt, b.startSize = began, bytes
	return nil
}

// admit waits until a lane's partition has room for a message, and counts it.
func (c *compactor) admit(ctx context.Context, l *lane, bytes int) error {
	if !l.backlogKnown {
		l.backlog, l.backlogKnown = c.sink.backlogOf(l.topic, l.partition)
	}
	if l.backlog == nil {
		return nil
	}
	if l.backlog.full() {
		c.sink.flushStage()
		if err := c.awaitRoom(ctx, l.s, l.backlog); err != nil {
			return err
		}
	}
	l.backlog.added.Add(int64(bytes))
	return nil
}

func (c *compactor) awaitRoom(ctx context.Context, n *session, b *compactionBacklog) error {
	defer c.sink.clearHealth(b)
	for began := time.Now(); ; {
		err := c.inspect(ctx, b)
		if !b.full() {
			return nil
		}
		if err == nil && time.Since(began) > slowCompaction {
			err = errors.New("no compaction has succeeded yet")
		}
		if err != nil && ctx.Err() == nil {
			problem := errcode.Describe(err).Summary()
			c.sink.setHealth(b, errcode.PulsarBacklogQuota.Errorf("the sink waits, because subscription %s has nearly filled the backlog quota of topic %s: %s", compactionSubscription, b.where, problem).
				WithFix(compactionBacklogFix(b.where)))
		}
		select {
		case <-time.After(compactionPoll):
		case <-n.ended:
			return n.refuse(errEnded)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func compactionBacklogFix(topic string) string {
	return "run pulsar-admin topics compact " + errcode.ShellWord(topic) + ", or raise the quota"
}
