package kafka

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// laneSync is a lane's state in sequenced delivery, guarded by the session's mu.
//
// A message always has the same Kafka sequence, so the broker rejects or
// deduplicates what it already has. A lane only needs to know where to resume.
// It synchronizes with the partition before its first send, after an idle
// period, on each new connection and after each error.
type laneSync struct {
	c *partitionState

	// Copied from c, so that publishing a message does not lock the tracker.
	base    int64
	stored  int64
	assumed bool
	check   replayCheck

	on      *pipe     // the connection that the lane is synchronized for, or nil
	listed  bool      // in broker.unknown
	running bool      // being synchronized
	since   time.Time // of the first disagreement since the last progress

	watermark int64 // the high watermark at the last search
	stalled   bool  // unreplicated batches explain the disagreement; see stalled.go
}

// withState calls f with the tracker locked. Caller holds mu.
func (l *lane) withState(f func(*partitionState)) {
	tracker, q := l.ses.s.sequences, l.seq
	tracker.mu.Lock()
	defer tracker.mu.Unlock()
	f(q.c)
	tracker.touch(q.c)
	q.base, q.stored, q.assumed, q.check = q.c.base, q.c.stored, q.c.assumed, q.c.check
}

// synchronized says whether the lane may send over its broker's connection.
func (l *lane) synchronized() bool {
	return !l.seq.running && l.seq.on != nil && l.seq.on == l.broker.pipe
}

// unknown reports whether the lane is only waiting to be synchronized.
func (l *lane) unknown() bool {
	if l.ses.renewing {
		return false
	}
	return l.broker != nil && l.waiting == nil && l.inflight == 0 && !l.seq.running && !l.synchronized() && (len(l.retry) > 0 || l.queue.Len() > 0)
}

// hasUnknown drops stale entries and says whether a lane is to be synchronized. Caller holds mu.
func (b *broker) hasUnknown() bool {
	for i, l := range b.unknown {
		if l.broker == b && l.seq.listed && l.unknown() {
			b.unknown = b.unknown[i:]
			return true
		}
		if l.broker == b {
			l.seq.listed = false
		}
	}
	b.unknown = nil
	return false
}

// searchAtOnce is how many partitions are asked for in one request.
const searchAtOnce = 500

// takeUnknown takes lanes to be synchronized. Caller holds mu.
func (b *broker) takeUnknown() []*lane {
	var lanes []*lane
	for len(lanes) < searchAtOnce && b.hasUnknown() {
		l := b.unknown[0]
		b.unknown = b.unknown[1:]
		l.seq.listed, l.seq.running = false, true
		lanes = append(lanes, l)
	}
	return lanes
}

// disagrees says whether code means that the broker expects another sequence.
func disagrees(code int16) bool {
	return code == wire.CodeOutOfOrder || code == wire.CodeUnknownProducer
}

// recordResponse updates the partition state with the response to a batch. An
// error ends the session. Caller holds mu.
func (l *lane) recordResponse(bt *producerBatch, a *wire.ProduceResult) error {
	if wire.RejectedBeforeAppend(a.Code) && !l.draining {
		l.withState(func(p *partitionState) { p.reject(bt.first, bt.repeated, a.Code == wire.CodeOutOfOrder) })
	}
	switch {
	case a.Code == wire.CodeNoError || a.Code == wire.CodeDuplicate:
		return l.confirm(bt, a.Offset)
	case a.Code == wire.CodeInvalidEpoch || a.Code == wire.CodeFenced:
		return refusal(l.id(), verdict{outcome: superseded, why: (&wire.Error{Code: a.Code}).Error()})
	case disagrees(a.Code) && !l.draining:
		if l.stuck() {
			return stopError(errcode.KafkaSequenceRejected, l.id(), fmt.Errorf("%w: %w", ErrDisagree, &wire.Error{Code: a.Code, Message: string(a.Message)}), readRemedy)
		}
	}
	return nil
}

// confirm records a stored batch. Caller holds mu.
func (l *lane) confirm(bt *producerBatch, offset int64) error {
	var ok, recreated bool
	l.withState(func(p *partitionState) {
		if recreated = l.ses.s.o.Topics.Recreate && offset == 0 && bt.first > p.base; recreated {
			p.lowerLag(-bt.first)
		}
		next := bt.first + int64(len(bt.entries))
		ok = p.confirm(bt.first, next, offset, time.Now())
		if !ok && l.ses.s.o.OnLost != nil { // the broker has taken the sequence, so the identity can stay
			bt.overwrites = true
			p.lowerLag(offset - bt.first)
			ok = p.confirm(bt.first, next, offset, time.Now())
		}
	})
	if recreated {
		l.warnRecreated()
	}
	if !ok {
		return refusal(l.id(), verdict{outcome: truncated, why: fmt.Sprintf("message %d was stored at offset %d, which was already in use", bt.first, offset)})
	}
	l.seq.since = time.Time{}
	return nil
}

func (l *lane) warnRecreated() {
	l.ses.s.o.Logger.Warn("kafka: continuing in a recreated topic", "topic", l.t.name, "partition", l.partition, "hint", recreatedHint)
	l.ses.s.o.reportRecreated(l.t.name)
}

// stuck records a disagreement with the broker and reports whether it has
// lasted too long. Caller holds mu.
func (l *lane) stuck() bool {
	if l.seq.since.IsZero() {
		l.seq.since = time.Now()
	}
	return !l.seq.stalled && time.Since(l.seq.since) >= l.ses.s.o.disagreeAfter
}

// synchronize searches the log for the broker's unknown lanes, over a second connection, until ctx ends.
func (p *pipe) synchronize(ctx context.Context) {
	b, ses := p.b, p.b.ses
	for ctx.Err() == nil {
		ses.mu.Lock()
		lanes := b.takeUnknown()
		ses.mu.Unlock()
		if len(lanes) > 0 {
			err := ses.s.o.Owner() // I8: only the lease holder may continue
			if err == nil {
				err = p.searchFor(ctx, lanes)
			}
			if err != nil {
				ses.fail(err)
				return
			}
			continue
		}
		select {
		case <-b.search:
		case <-ctx.Done():
		}
	}
}

// searchFor synchronizes lanes. An error ends the session; a lane with a
// temporary failure is retried later.
func (p *pipe) searchFor(ctx context.Context, lanes []*lane) (fatal error) {
	ses := p.b.ses
	ses.s.searches.Add(1)
	defer ses.s.searches.Add(-1)
	var unsaved []*lane
	connErr := ses.s.logs.conns.With(ctx, p.conn.Addr, func(c *wire.Conn) error {
		killpoint.Hit("kafka.search")
		ends, codes, err := highWatermarks(ctx, c, lanes)
		if err != nil {
			return err
		}
		for i, l := range lanes {
			var err error = &wire.Error{Code: codes[i]}
			if codes[i] == wire.CodeNoError {
				err = l.noteStall(ctx, c, ends[i])
			}
			if err == nil {
				err = l.search(ctx, ses.s.logs.open(ctx, c, l.id()), ends[i])
			}
			var stop *wire.DeliveryError
			var code *wire.Error
			switch {
			case err == nil:
				if !l.release(p, false) {
					unsaved = append(unsaved, l)
				}
			case errors.As(err, &stop):
				fatal = err
				return err
			case errors.As(err, &code), errors.Is(err, wire.ErrLogMoves), errors.Is(err, ErrLostMessages):
				l.retrySearch(ctx, err)
			default:
				return err
			}
			lanes = lanes[1:]
		}
		return nil
	})
	if fatal != nil {
		return fatal
	}
	for _, l := range lanes { // the connection failed before their turn
		l.retrySearch(ctx, connErr)
	}
	if len(unsaved) == 0 {
		return nil
	}
	err := ses.s.checkpoint.save(ctx)
	for _, l := range unsaved {
		if err != nil {
			l.retrySearch(ctx, err)
		} else {
			l.release(p, true)
		}
	}
	return nil
}

func highWatermarks(ctx context.Context, c *wire.Conn, lanes []*lane) (ends []int64, codes []int16, err error) {
	ids := make([]wire.PartitionID, len(lanes))
	for i, l := range lanes {
		ids[i] = l.id()
	}
	ends, codes = make([]int64, len(lanes)), make([]int16, len(lanes))
	err = c.EndOffsets(ctx, wire.LatestOffset, ids, func(i int, offset int64, code int16) { ends[i], codes[i] = offset, code })
	return ends, codes, err
}

// search finds the lane's stored messages and completes them. The lane sends
// nothing meanwhile.
func (l *lane) search(ctx context.Context, log wire.LogReader, end int64) error {
	ses, o := l.ses, &l.ses.s.o
	id := ses.s.sequences.identity()
	var q search
	ses.mu.Lock()
	l.withState(func(p *partitionState) { q = p.newSearch(id, end, l.firstNew(), time.Now()) })
	ses.mu.Unlock()

	v, err := q.run(log)
	var recreated, relocated bool
	if err == nil && o.Topics.Recreate && q.count < q.limit && (v.outcome != found || v.count == q.count) {
		var last verdict
		if last, relocated, err = q.relocated(log); err != nil {
			return err
		}
		if relocated {
			v = last
		}
	}
	if err == nil && v.outcome == truncated && o.Topics.Recreate {
		if recreated, err = q.recreated(log); err != nil {
			return err
		}
	}
	// I17: the doubt is saved first, because the assumed messages are acknowledged without being sent.
	if err == nil && v.basis == basisAssumed && o.OnAssumed != nil {
		if err := o.OnAssumed(ctx, l.t.name); err != nil {
			return err
		}
	}
	killpoint.Hit("kafka.searched")

	ses.mu.Lock()
	if recreated {
		l.warnRecreated()
		l.withState((*partitionState).rebase)
		v = verdict{count: q.count, offset: end}
	}
	if relocated {
		l.warnRecreated()
		l.withState(func(p *partitionState) { p.lowerLag(v.offset - v.count) })
	}
	stored, err := l.apply(v, end, err)
	ses.mu.Unlock()
	ses.done(stored, nil)
	return err
}

// apply records the result of a search, or its progress up to searchErr. It
// returns the messages that are already stored. Caller holds mu.
func (l *lane) apply(v verdict, end int64, searchErr error) ([]wire.Entry, error) {
	o, before := &l.ses.s.o, l.seq.stored
	switch {
	case l.ses.err != nil:
		return nil, l.ses.err
	case searchErr != nil:
		l.withState(func(p *partitionState) { p.advance(v) })
	case v.outcome == truncated && !l.stuck():
		return nil, possiblyLost(v)
	case v.outcome == truncated && o.OnLost != nil:
		l.ses.requestRenewal()
		return nil, possiblyLost(v)
	case v.outcome != found:
		return nil, refusal(l.id(), v)
	default:
		l.withState(func(p *partitionState) { p.resolve(v, end) })
		o.Logger.Debug("kafka: partition synchronized", "topic", l.t.name, "partition", l.partition, "already_stored", v.count-before, "high_watermark", end)
	}
	if v.basis == basisAssumed {
		o.Logger.Warn("kafka: recovery assumes this sink is the only writer", "topic", l.t.name, "partition", l.partition, "messages", v.count-before, "reason", v.why,
			"hint", "if another producer wrote these records, as many changes are missing; grant READ on the topic and keep retention longer than any downtime")
	}
	if l.seq.assumed {
		l.retract(l.firstNew())
	}
	if v.count > before {
		l.seq.since = time.Time{}
	}
	if err := l.verify(); err != nil {
		return nil, err
	}
	return l.skip(), searchErr
}

// isNew reports whether m was committed after the latest crash. A wrong clock
// loses nothing: the message is sent, and the broker rejects a duplicate.
func (ses *session) isNew(m sink.Ref) bool {
	committed := m.Info().Time
	return committed > ses.recoveredAt && committed < time.Now().Add(resendWindow).UnixMilli()
}

// firstNew returns the number of the first queued message that no crashed run
// can have sent, or noLimit. Caller holds mu.
func (l *lane) firstNew() int64 {
	for i := range l.queue.Len() {
		if l.ses.isNew(l.queue.At(i).Message) {
			return l.number + int64(i)
		}
	}
	return noLimit
}

// retract stops assuming that messages from n on are stored. Caller holds mu.
func (l *lane) retract(n int64) {
	if n >= l.seq.stored {
		return
	}
	l.ses.s.o.Logger.Warn("kafka: another producer seems to write to the partition", "topic", l.t.name, "partition", l.partition, "records", l.seq.stored-n,
		"hint", "changes from the time of the last crash may be missing; grant READ on the topic and take a snapshot")
	l.withState(func(p *partitionState) { p.retract(n) })
	l.seq.on = nil
}

// release lets a searched lane send over p. It returns false if the state must
// be saved first, which saved says has been done.
func (l *lane) release(p *pipe, saved bool) (ok bool) {
	l.ses.mu.Lock()
	defer l.ses.mu.Unlock()
	l.withState(func(c *partitionState) {
		c.unsaved = c.unsaved && !saved
		ok = !c.unsaved
	})
	if !ok {
		return false
	}
	s := l.seq
	s.running = false
	s.on, l.proven = p, false
	if len(l.retry) == 0 && l.err != nil {
		l.trouble(nil)
	}
	l.poke()
	return true
}

// retrySearch schedules another search after a temporary failure.
func (l *lane) retrySearch(ctx context.Context, err error) {
	l.ses.mu.Lock()
	defer l.ses.mu.Unlock()
	l.seq.running = false
	switch {
	case !l.pending(): // the search got far enough to complete every message
		l.trouble(nil)
	case ctx.Err() == nil && l.ses.err == nil:
		err = l.ses.s.topicAdmin.explainPartitionError(l.t.name, topicError(l.t.name, fmt.Errorf("synchronize partition %d: %w", l.partition, err)))
		l.trouble(err)
		l.ses.retries.Add(1)
		l.pause(l.attempts.next())
		l.ses.s.retrier.failed("synchronize partition", err)
		l.ses.lookUp(l.t.name)
	}
	l.poke()
}

// skip removes and returns the messages that are already stored. Caller holds mu.
func (l *lane) skip() (skipped []wire.Entry) {
	to := l.seq.stored
	kept := l.retry[:0]
	for _, b := range l.retry {
		k := int(min(max(to-b.first, 0), int64(len(b.entries))))
		skipped = append(skipped, b.entries[:k]...)
		if k == len(b.entries) {
			l.ses.recycle(b)
			continue
		}
		if k > 0 {
			n := copy(b.entries, b.entries[k:])
			clear(b.entries[n:])
			b.entries = b.entries[:n]
			b.first += int64(k)
		}
		kept = append(kept, b)
	}
	clear(l.retry[len(kept):])
	l.retry = kept
	if k := int(min(max(to-l.number, 0), int64(l.queue.Len()))); k > 0 {
		skipped = l.dequeue(skipped, k)
		l.number += int64(k)
	}
	return skipped
}

// verify runs the replay check if its message is in the lane. Caller holds mu.
func (l *lane) verify() error {
	c := &l.seq.check
	if !c.ok {
		return nil
	}
	for _, b := range l.retry {
		if i := c.number - b.first; i >= 0 && i < int64(len(b.entries)) {
			return l.verifyOne(b.entries[i].Message)
		}
	}
	if i := c.number - l.number; i >= 0 && i < int64(l.queue.Len()) {
		return l.verifyOne(l.queue.At(int(i)).Message)
	}
	return nil
}

func (l *lane) verifyOne(ref sink.Ref) error {
	c, m := &l.seq.check, ref.Info()
	if m.Sequence == c.seq && m.SubIndex == c.sub {
		return nil
	}
	return stopError(errcode.KafkaReplayMismatch, l.id(),
		fmt.Errorf("%w: message %d was stored with seq %d.%d and replayed with seq %d.%d", ErrNotReplayed, c.number, c.seq, c.sub, m.Sequence, m.SubIndex),
		"use the same source server and binlogmq version as before")
}

// publishSequenced publishes and counts messages. Those already stored complete at once.
func (s *Sink) publishSequenced(ctx context.Context, ses *session, slab *sink.Slab) (int, error) {
	if !ses.opened {
		ses.opened = true
		s.sequences.restart()
	}
	s.runs = s.runs[:0]
	var skipped []sink.Ref
	n, err := s.publish(ctx, ses, slab, func(l *lane, m sink.Ref) (bool, error) {
		q := l.seq
		number := l.number + int64(l.queue.Len())
		if q.assumed && number < q.stored && ses.isNew(m) {
			l.retract(number)
		}
		stored := number < q.stored
		if stored && q.check.ok && q.check.number == number {
			if err := l.verifyOne(m); err != nil {
				return false, err
			}
		}
		if k := len(s.runs); k > 0 && s.runs[k-1].c == q.c {
			s.runs[k-1].n++
		} else {
			s.runs = append(s.runs, run{q.c, 1})
		}
		if stored { // the queue is empty then
			l.number++
			skipped = append(skipped, m)
		}
		return stored, nil
	})
	s.sequences.publish(s.runs)
	var done sink.Completion
	for _, m := range skipped {
		done.Add(m)
	}
	done.Flush()
	return n, err
}
