package kafka

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/retry"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// takeover is the result of acquiring the transactional ID.
type takeover struct {
	producerID int64
	epoch      int16
	cursor     cursorRecord
	found      bool // there is a cursor record
}

// transactionalID is "" in the other delivery modes.
func (s *Sink) transactionalID() string {
	if s.commits == nil {
		return ""
	}
	return s.o.Deployment + "/" + s.o.Destination + "/" + s.o.Sink
}

// takeOver fences other producers of this sink, then reads the committed cursor.
// It retries until ctx ends.
func (s *Sink) takeOver(ctx context.Context, co *coordinator) (t *takeover, err error) {
	if err := s.prepareCursorTopic(ctx); err != nil {
		return nil, err
	}
	t = &takeover{}
	err = s.retryRequest(ctx, "initialize transactions", func() error {
		for n := 0; ; n++ {
			t.producerID, t.epoch, err = co.init(ctx)
			// The predecessor's transaction is being ended, which takes a moment.
			if _, short := repeatable(err); !short || n == 100 || retry.Sleep(ctx, 5*time.Millisecond) != nil {
				return err
			}
		}
	})
	if err != nil {
		return nil, err
	}
	// The predecessor's transaction has now been committed or aborted.
	begin := time.Now()
	err = s.retryRequest(ctx, "read the cursor topic", func() error {
		t.cursor, t.found, err = s.readCursor(ctx, true)
		if errors.Is(err, errUnstable) && time.Since(begin) >= s.o.disagreeAfter {
			return s.hanging(s.cursorTopic(), 0, err)
		}
		return err
	})
	return t, err
}

// takeOver starts a transactional session. The first session reuses the takeover
// of Restore.
func (ses *session) takeOver() bool {
	s, t := ses.s, ses.txn
	fail := func(err error) bool {
		if ses.ctx.Err() == nil {
			ses.fail(err)
		}
		return false
	}
	ct := s.commits
	ct.mu.Lock()
	taken, claimed := ct.taken, ct.claimed
	ct.taken = nil
	ct.mu.Unlock()
	if taken == nil {
		// Fencing a successor would make the two processes alternate forever.
		if err := s.retryRequest(ses.ctx, "read the cursor topic", func() error {
			rec, found, err := s.readCursor(ses.ctx, false)
			if err == nil && claimed && found && rec.Owner != ct.owner {
				err = stopError(errcode.KafkaFenced, wire.PartitionID{}, fmt.Errorf("%w (transactional ID %s)", ErrFencedOut, s.transactionalID()), duplicateRemedy)
			}
			return err
		}); err != nil {
			return fail(err)
		}
		var err error
		if taken, err = s.takeOver(ses.ctx, t.co); err != nil {
			return fail(err)
		}
	}
	ct.mu.Lock()
	generation, highest := ct.state.Generation, ct.highest
	ct.mu.Unlock()
	var resume mark
	switch {
	case taken.found && taken.cursor.Generation > generation:
		return fail(newerGeneration(taken.cursor.Generation, generation))
	case taken.found && taken.cursor.Generation == generation:
		resume = taken.cursor.mark()
	}
	if resume.less(highest) {
		return fail(s.cursorBehind(resume, highest))
	}
	if s.o.without == skipping {
		resume = mark{}
	}
	topic, err := s.topic(ses.ctx, s.cursorTopic())
	if err != nil {
		return fail(err)
	}
	ses.mu.Lock()
	defer ses.mu.Unlock()
	if ses.err != nil {
		return false
	}
	ses.producerID, ses.epoch, ses.started = taken.producerID, taken.epoch, true
	t.resume = resume
	if t.cursor, err = ses.lane(ses.addTopic(topic), 0); err != nil { // it has one partition
		return false
	}
	t.claim()
	close(t.begun)
	s.o.Logger.Debug("kafka: session started", "transactional_id", s.transactionalID(), "producer_id", taken.producerID, "epoch", taken.epoch, "sequence", resume.sequence)
	return true
}
