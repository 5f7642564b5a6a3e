package kafka

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// A partition that has lost messages expects a Kafka sequence that the sink has long passed, and
// refuses all others. Only a higher producer epoch may start again at sequence 0. So sequenced delivery
// renews its producer identity after a loss, and keeps the numbers of its messages.
//
// For example, 360 messages of partition 0 were confirmed, and it now has 292. Partition 1 has 50,
// of which the cursor covers 47.
//
//  1. The session sends nothing more, and awaits its responses.
//  2. It counts the stored messages, as after a crash. The lost ones still count, so it gets 360 and 50.
//  3. It reports the loss. Then it saves the next producer epoch, with 360 and 50 as the bases.
//  4. It continues. Message 360 of partition 0 and message 50 of partition 1 get the sequence 0.
//
// A crash before the save repeats these steps. A replay after it skips the messages 47 to 49 of partition 1,
// because they precede the base. So no message is stored twice, under the assumption of searchAll.

// renewal says whether the producer identity must be renewed. It outlives sessions.
type renewal struct {
	due      atomic.Bool
	reported sync.Map // the topics whose loss checkEnds has reported since the last renewal
}

// requestRenewal has watchEnds renew the producer identity.
func (ses *session) requestRenewal() {
	ses.s.renewal.due.Store(true)
	notify(ses.lossFound)
}

// renewIfDue renews the producer identity if a partition has lost messages. An error must end the session.
func (ses *session) renewIfDue() error {
	s, ctx := ses.s, ses.ctx
	if !s.renewal.due.Load() {
		return nil
	}
	if err := ses.quiesce(); err != nil {
		return err
	}
	s.sequences.mu.Lock()
	searches := s.sequences.searches(noLimit)
	id := s.sequences.id
	s.sequences.mu.Unlock()
	for partition, q := range searches {
		q.canResend = false // the broker does not recognize a batch under another producer epoch
		searches[partition] = q
	}
	verdicts, err := s.searchAll(ctx, searches, 0)
	if err == nil {
		err = s.retrier.do(ctx, "record lost messages", func() error { return s.reportVerdicts(ctx, verdicts) })
	}
	if err == nil {
		err = s.o.Owner() // I8: only the lease holder may fence
	}
	if err == nil {
		err = s.supersede(ctx, &id)
	}
	if err != nil {
		return err
	}
	ses.adopt(id, verdicts)
	if err := s.retrier.do(ctx, "save the producer identity", func() error { return s.checkpoint.save(ctx) }); err != nil {
		return err
	}
	s.o.Logger.Info("kafka: new producer identity", "reason", "lost messages", "producer_id", id.producerID, "producer_epoch", id.epoch)
	s.renewal.reported.Clear()
	s.renewal.due.Store(false)

	ses.mu.Lock()
	defer ses.mu.Unlock()
	ses.renewing = false
	for l := range ses.eachLane {
		l.poke()
	}
	return nil
}

// supersede replaces an identity with one that fences it, if a higher producer epoch is left.
func (s *Sink) supersede(ctx context.Context, id *producerIdentity) (err error) {
	if id.epoch < math.MaxInt16 {
		id.epoch++
		return nil
	}
	id.producerID, id.epoch, err = s.newProducerID(ctx, s.admin)
	return err
}

// quiesce keeps the lanes from sending and searching, and waits until none does.
func (ses *session) quiesce() error {
	for {
		ses.mu.Lock()
		ses.renewing = true
		busy := false
		for l := range ses.eachLane {
			busy = busy || l.inflight > 0 || l.seq.running
		}
		ses.mu.Unlock()
		if !busy {
			return nil
		}
		if err := retry.Sleep(ses.ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
}

// reportVerdicts reports the losses and assumptions of searchAll, before the sink acts on them.
func (s *Sink) reportVerdicts(ctx context.Context, verdicts map[wire.PartitionID]verdict) error {
	for id, v := range verdicts {
		if _, reported := s.renewal.reported.Load(id.Topic); v.lost && !reported {
			if err := s.reportLoss(ctx, id.Topic); err != nil {
				return err
			}
			s.renewal.reported.Store(id.Topic, true)
		}
		if v.basis == basisAssumed && s.o.OnAssumed != nil {
			if err := s.o.OnAssumed(ctx, id.Topic); err != nil {
				return err
			}
		}
		if v.lost {
			s.confirmations.Lower(id.Topic, id.Partition, s.confirmations.End(id.Topic, id.Partition), v.offset)
		}
	}
	return nil
}

// adopt makes each partition continue after its stored messages, under a new identity.
func (ses *session) adopt(id producerIdentity, verdicts map[wire.PartitionID]verdict) {
	tracker := ses.s.sequences
	ses.mu.Lock()
	defer ses.mu.Unlock()
	ses.producerID, ses.epoch = id.producerID, id.epoch
	tracker.mu.Lock()
	tracker.id = id
	for _, t := range tracker.topics {
		for i := range t.partitions {
			// A deleted topic has no verdict. The zero value changes nothing.
			t.partitions[i].renew(verdicts[wire.PartitionID{Topic: t.topic, Partition: int32(i)}])
			tracker.touch(&t.partitions[i])
		}
	}
	tracker.mu.Unlock()
	for l := range ses.eachLane {
		l.withState(func(*partitionState) {}) // copies the new counts
		l.seq.on = nil
		l.seq.since = time.Time{}
	}
}

// renew starts the Kafka sequences again after the messages that v has found.
func (p *partitionState) renew(v verdict) {
	p.advance(v)
	if v.lost {
		p.lowerLag(v.offset - p.stored)
	}
	p.base = p.stored
	p.sent = p.stored
	// These doubts concern the batches of the former identity, which v has counted.
	p.recovering = false
	p.contested = false
	p.refused = false
	p.assumed = false
	p.unread = nil
}

// eachLane visits the lanes in use. Caller holds mu.
func (ses *session) eachLane(visit func(*lane) bool) {
	for _, t := range ses.topics {
		for _, l := range t.lanes {
			if l != nil && !visit(l) {
				return
			}
		}
	}
}

// acceptLoss turns the verdict v of a partition that lacks confirmed messages into a count that includes them.
// Other verdicts stay as they are.
func (q search) acceptLoss(log wire.LogReader, v verdict) (verdict, error) {
	// A leader that has lost all of this producer's batches takes any sequence, so it may have stored one since.
	if q.count < q.limit && (v.outcome != found || v.count == q.count) {
		last, relocated, err := q.relocated(log)
		if err != nil || relocated {
			last.lost = true
			return last, err
		}
	}
	if v.outcome == truncated {
		return verdict{count: q.count, offset: q.end, lost: true}, nil
	}
	return v, nil
}
