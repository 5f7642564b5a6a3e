package kafka

import (
	"fmt"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// takeover is the result of acquiring the transactional ID.
type takeover struct {
	producerID int64
	epoch      int16
	cursor     cursorRecord
	found      bool // there is a cursor record
}

// takeOver starts a transactional session. The first session reuses the takeover
// of Restore.
func (ses *session) takeOver() error {
	s, t := ses.s, ses.txn
	ct := s.commits
	ct.mu.Lock()
	taken, claimed := ct.taken, ct.claimed
	ct.taken = nil
	ct.mu.Unlock()
	if taken == nil {
		// Fencing a successor would make the two processes alternate forever.
		if err := s.retrier.do(ses.ctx, "read the cursor topic", func() error {
			rec, found, err := s.cursors.read(ses.ctx, false)
			if err == nil && claimed && found && rec.Owner != ct.owner {
				err = stopError(errcode.KafkaFenced, wire.PartitionID{}, fmt.Errorf("%w (transactional ID %s)", ErrFencedOut, s.o.transactionalID()), duplicateRemedy)
			}
			return err
		}); err != nil {
			return err
		}
		var err error
		if taken, err = s.cursors.takeOver(ses.ctx, t.co); err != nil {
			return err
		}
	}
	ct.mu.Lock()
	series, highest := ct.state.Generation, ct.highest
	ct.mu.Unlock()
	var resume messageSeq
	switch {
	case taken.found && taken.cursor.Generation > series:
		return newerSeries(taken.cursor.Generation, series)
	case taken.found && taken.cursor.Generation == series:
		resume = taken.cursor.messageSeq()
	}
	if resume.less(highest) {
		if !s.o.outlivesLostCommits() {
			return s.cursorBehind(resume, highest)
		}
		s.o.Logger.Warn("kafka: the cursor topic has lost commits", "topic", s.o.cursorTopic(), "sequence", highest.sequence,
			"hint", "the mirror continues after its last known commit, so the changes that follow it may be duplicated")
		resume = highest
	}
	topic, err := s.topics.get(ses.ctx, s.o.cursorTopic())
	if err != nil {
		return err
	}
	ses.mu.Lock()
	defer ses.mu.Unlock()
	if ses.err != nil {
		return ses.err
	}
	ses.producerID, ses.epoch, ses.started = taken.producerID, taken.epoch, true
	t.resume = resume
	if t.cursor, err = ses.lane(ses.addTopic(topic), 0); err != nil { // it has one partition
		return err
	}
	t.claim()
	close(t.begun)
	ses.wg.Go(t.run)
	ses.wg.Go(t.watch)
	s.o.Logger.Debug("kafka: session started", "transactional_id", s.o.transactionalID(), "producer_id", taken.producerID, "epoch", taken.epoch, "sequence", resume.sequence)
	return nil
}
