package pulsar

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
)

// open creates the lane's producer. It retries until it succeeds or the session
// ends, and reports whether it succeeded.
func (l *lane) open() bool {
	n := l.s
	defer n.sink.clearHealth(l)
	if l.closing != nil {
		<-l.closing
	}
	// The previous session's producer would fence the new one.
	if !n.awaitPrevious(time.Second) {
		n.sink.setHealth(l, fmt.Errorf("waiting for the previous producer on topic %s to close", l.where))
		n.awaitPrevious(staleConnectionTimeout)
	}
	for wait := newBackoff(); ; n.sink.retries.Add(1) {
		err := l.tryOpen()
		if n.ctx.Err() != nil {
			return false
		}
		if _, permanent := errors.AsType[*DeliveryError](err); permanent {
			n.fail(err)
			return false
		}
		n.sink.setHealth(l, explain("cannot open topic "+l.where, err, n.backend.lastError()))
		if err == nil {
			return true
		}
		if wait.Wait(n.ctx) != nil {
			return false
		}
	}
}

// awaitPrevious waits for the previous session. It returns false on timeout.
func (n *session) awaitPrevious(timeout time.Duration) bool {
	if n.previous == nil {
		return true
	}
	select {
	case <-n.previous:
	case <-n.ctx.Done():
	case <-time.After(timeout):
		return false
	}
	return true
}

func (l *lane) tryOpen() error {
	n, s := l.s, l.s.sink
	select {
	case n.opening <- struct{}{}:
		defer func() { <-n.opening }()
	case <-n.ctx.Done():
		return n.ctx.Err()
	}
	info, err := s.resolve(n.ctx, n.backend, l.topic)
	if err != nil {
		return err
	}
	where := info.name.full
	switch {
	case l.partition >= 0 && l.partition < info.partitions:
		where = info.name.partition(l.partition)
	case info.partitions > 0 || l.partition > 0:
		return errcode.PulsarTopicMissing.Errorf("topic %s has no partition %d: it has %d", l.topic, l.partition, info.partitions).WithFix("restore its partition count")
	}
	if err := s.requireDeduplication(n.ctx, n.backend, info.name.namespace); err != nil {
		return err
	}
	if err := s.restoreMirror(n.ctx, info); err != nil {
		return err
	}
	policy := s.topicLimit(n.ctx, info.name)
	killpoint.Hit("pulsar.open")
	prod, last, err := n.backend.open(n.ctx, where, l)
	if isMissing(err) && s.recreate(n.ctx, info) {
		prod, last, err = n.backend.open(n.ctx, where, l)
	}
	if err != nil {
		if isQuotaFull(err.Error() + errcode.Line(n.backend.lastError())) {
			s.holds.quotaFull(n.ctx, where)
			s.compactor.quotaFull(where)
			err = s.explainQuota(where, explain("cannot open topic "+where, err, n.backend.lastError()))
		}
		return err
	}
	killpoint.Hit("pulsar.opened")
	r, err := s.recoverPartition(n.ctx, n.backend, where, prod, last)
	if r.shortened {
		s.confirmations.AddLoss(l.topic)
	}
	if r.emptied && s.opt.OnRecreated != nil && !s.opt.Transient {
		err = s.reportEmptied(n.ctx, l.topic, where)
	}
	if err == nil && r.emptied {
		s.holds.forget(where)                                             // that loss has its own record
		err = s.postpone(info.name, s.enableCompaction(n.ctx, info.name)) // its policies were deleted too
	}
	if t := s.keyless.find(info.name); err == nil && t != nil {
		err = s.settle(n.ctx, t, true)
	}
	if err == nil {
		err = s.holds.prepare(n.ctx, where)
	}
	if err == nil {
		err = l.attach(prod, where, policy, r)
	}
	if err != nil {
		prod.close()
		return err
	}
	s.opt.Logger.Debug("pulsar: producer opened", "topic", where, "broker_sequence", last>>subIndexBits, "stored_sequence", r.stored>>subIndexBits)
	return nil
}

// reportEmptied calls OnRecreated, unless compaction has emptied the partition.
func (s *Sink) reportEmptied(ctx context.Context, topic, partition string) error {
	compacted, err := s.wasCompacted(ctx, partition)
	// A needless report only costs a comparison. But a topic that has lost its compaction must wait for it.
	if s.opt.wantsCompaction() && s.flowsDespite(err, topicOf(partition)) {
		if subscribed, _ := s.marker.client.HasSubscription(ctx, partition, compactionSubscription); subscribed {
			err = nil
		}
	}
	if err != nil && s.opt.wantsCompaction() { // other sinks must publish without the admin API
		return err
	}
	if !compacted {
		s.opt.OnRecreated(topic)
	}
	return nil
}

// attach gives the lane its producer and the result of recovery.
func (l *lane) attach(prod producer, where string, policy int, r recovery) error {
	t := l.s.sink.tracker
	state := t.partition(where)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.over != nil {
		return l.over
	}
	confirmed := state.confirmed.Load()
	if id := l.queue.At(0).id; id <= r.highest && t.neverUsed(state) {
		t.markSuspect(state, id) // so that a restart does not take it for a replay
		return sequenceConflict(where, id, r.highest)
	}
	if r.noEvidence == nil {
		t.setHighest(state, r.highest)
	}
	l.prod = prod
	l.where = where
	l.state = state
	l.recovery = r
	l.policy.Store(int64(policy))
	l.suspect, l.known, l.active = state.suspect.Load(), confirmed, false
	l.schemas, l.held = schemaVersions{}, l.s.sink.holds.partition(where)
	l.s.producers.Add(1)
	return nil
}
