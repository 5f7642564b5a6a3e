package kafka

import (
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// settle applies the broker's answer to a batch: it is acknowledged, or goes back
// to its lane; then an error returned ends the session. Caller holds mu.
func (ses *session) settle(bt *producerBatch, a *wire.ProduceResult) (acked bool, fatal error) {
	l := bt.l
	if l.seq != nil {
		if err := l.recordResponse(bt, a); err != nil {
			ses.putBack(bt, err)
			return false, err
		}
	}
	switch {
	case a.Code == wire.CodeNoError || a.Code == wire.CodeDuplicate:
		l.answered(false)
		l.noteConfirmed(bt, a)
		if l.first < 0 {
			l.first = a.Offset
		}
		// That sequence covers all earlier messages, so none of them may be in doubt.
		if l.t.confirmed != nil && (len(l.retry) == 0 || l.retry[0].first > bt.first) {
			l.t.confirmed[l.partition] = seqOf(bt.entries[len(bt.entries)-1].Message)
		}
		if l.err != nil && len(l.retry) == 0 {
			l.trouble(nil)
		}
		l.attempts = attempts{}
		l.poke()
		return true, nil

	case bt.showsGzipRefused(a.Code):
		l.t.refusesGzip = true
		ses.putBack(bt, l.err)
		l.poke()
		return false, nil

	case a.Code == wire.CodeMessageTooLarge || a.Code == wire.CodeRecordListTooLarge:
		return false, ses.tooLarge(bt)

	case a.Code == wire.CodeOutOfOrder && !l.draining && len(bt.wholes) > 0:
		l.rejoin(bt)
		ses.putBack(bt, l.err)
		l.poke()
		return false, nil

	// While an earlier batch awaits a retry, later in-flight batches of the lane
	// are expected to be out of order.
	case wire.Retriable(a.Code),
		a.Code == wire.CodeOutOfOrder && l.draining,
		l.seq != nil && disagrees(a.Code):
		err := ses.answerError(bt, a)
		ses.putBack(bt, err)
		l.pause(l.attempts.nextQuick(a.Code == wire.CodeNotEnoughReplicas || a.Code == wire.CodeConcurrentTxns))
		ses.s.retrier.failed("produce", err)
		if wire.MovesLeader(a.Code) {
			ses.lookUp(l.t.name)
		}
		l.poke()
		return false, nil
	}
	err := ses.answerError(bt, a)
	ses.putBack(bt, err)
	return false, l.markGap(bt, a.Code, err)
}

// acknowledged completes the messages of a batch that the broker has stored. In transactional
// delivery, they must first be committed. The caller must not hold mu.
func (ses *session) acknowledged(bt *producerBatch) {
	if bt.overwrites {
		ses.reportOverwritten(bt)
	}
	if ses.txn != nil {
		ses.txn.holdUntilCommit(bt)
		return
	}
	ses.done(bt.entries, nil)
}

func (ses *session) answerError(bt *producerBatch, a *wire.ProduceResult) error {
	err := fmt.Errorf("kafka: topic %s partition %d: %w", bt.l.t.name, bt.l.partition, &wire.Error{Code: a.Code, Message: string(a.Message)})
	switch a.Code {
	case wire.CodeNotEnoughReplicas, 20:
		err = errcode.KafkaReplicasUnavailable.Errorf("%w: fewer in-sync replicas than min.insync.replicas", err).WithFix("start the missing brokers")
	case wire.CodeRequestTimedOut:
		err = errcode.KafkaReplicasUnavailable.Errorf("%w: the leader is waiting for its replicas", err).
			WithFix("if this persists, start the missing brokers and controllers")
	case wire.CodeInvalidRecord, wire.CodeCorruptMessage:
		if slices.ContainsFunc(bt.entries, func(e wire.Entry) bool { return !e.Message.HasKey() }) {
			if a.Code == wire.CodeInvalidRecord {
				bt.l.t.compacted.Store(true) // the policy has changed, or cannot be read
			}
			err = errcode.KafkaCompactedTopic.Errorf("%w: a compacted topic rejects messages without a key, such as DDL statements and rows of a table without a key", err).
				WithFix(ses.s.topicAdmin.compactionRemedy(bt.l.t.name))
		}
	case wire.CodeOutOfOrder, wire.CodeUnknownProducer:
		if bt.l.seq != nil && bt.l.seq.stalled {
			return wire.Unreplicated(bt.l.id())
		}
		if bt.l.seq != nil && !bt.l.draining {
			err = errcode.KafkaSequenceRejected.Errorf("%w", err).WithFixf("wait a minute for the sink to synchronize; then, %s", readRemedy)
		}
	}
	return ses.s.topicAdmin.explainPartitionError(bt.l.t.name, err)
}

// putBack returns an unacknowledged batch to its lane. After the session's end,
// the caller of fail or giveBack fails it instead. Caller holds mu.
func (ses *session) putBack(bt *producerBatch, err error) {
	l := bt.l
	if l.seq != nil {
		bt.time = 0 // keep the stored part; rebatch and restamp the rest
	}
	ses.retries.Add(1)
	l.answered(true)
	l.putBack(bt)
	l.trouble(err)
}

// tooLarge halves a batch that the broker refused for its size. The broker has
// not counted its sequences, so the halves take them. Caller holds mu.
func (ses *session) tooLarge(bt *producerBatch) error {
	l := bt.l
	size := bt.encoded
	l.answered(true)
	if len(bt.entries) > 1 {
		// Start later batches smaller, so that they do not fail the same way.
		l.t.batchBytes = max(min(l.t.batchBytes, bt.size()/2), 1024)
		l.halve(bt)
		l.putBack(bt)
		ses.retries.Add(1)
		l.poke()
		return nil
	}
	l.putBack(bt)
	if l.switchesToGzip(bt) {
		l.poke()
		return nil
	}
	if l.inflight > 0 {
		return nil // it is sent again alone; see lane.oversized
	}
	return ses.recordTooLarge(bt, size)
}

// roundUp returns a power of two with room for n and some growth.
func roundUp(n int) int {
	p := 1 << 20
	for p < n+n/4 {
		p <<= 1
	}
	return p
}
