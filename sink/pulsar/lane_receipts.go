package pulsar

import (
	"fmt"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// takenAtOnce limits the entries that are completed under one lock, so that they fit on the stack.
const takenAtOnce = 32

// Receipt implements wire.Receiver.
func (l *lane) Receipt(ids []int64, duplicate bool) {
	for range ids {
		killpoint.Hit("pulsar.receipt")
	}
	for len(ids) > 0 {
		n := min(len(ids), takenAtOnce)
		if duplicate {
			n = 1 // each needs its own proof
		}
		l.receipt(ids[:n], duplicate)
		ids = ids[n:]
	}
}

func (l *lane) receipt(ids []int64, duplicate bool) {
	l.mu.Lock()
	if l.over != nil {
		l.mu.Unlock() // late result: the messages were already completed
		return
	}
	if l.verifying || l.needsProof(ids[0], duplicate) {
		// I3: the broker says that it has stored this id or a later one.
		for _, id := range ids {
			l.pending = append(l.pending, pendingReceipt{id, duplicate})
		}
		begin := !l.verifying
		l.verifying = true
		l.mu.Unlock()
		if begin {
			l.s.begin(l.verifyReceipts)
		}
		return
	}
	l.take(ids, duplicate)
}

// take completes the first entries, at most takenAtOnce. It releases l.mu, which the caller holds.
func (l *lane) take(ids []int64, duplicate bool) {
	for i, id := range ids {
		if i >= l.sent || l.queue.Slot(i).id != id {
			l.mu.Unlock()
			l.s.fail(errcode.PulsarRequestFailed.Errorf("receipt for ID %d is out of order, topic %s", id, l.where))
			return
		}
	}
	if !duplicate {
		l.proof = nil
	}
	var buffer [takenAtOnce]entry
	taken := l.queue.Take(buffer[:0], len(ids))
	published, snapshot := 0, false
	for i := range taken {
		e := &taken[i]
		l.largest = max(l.largest, e.wire)
		published += e.wire + metadataRoom
		snapshot = snapshot || e.m.Info().Snapshot
	}
	l.sent -= len(ids)
	l.receipts++
	l.lastReceipt = ids[len(ids)-1]
	l.confirm(l.lastReceipt, snapshot)
	if l.held != nil {
		l.held.published.Add(int64(published))
	}
	wake := l.waiting && l.sent <= l.wakeAt
	l.alone = false
	if wake {
		l.waiting = false
	}
	l.mu.Unlock()
	if duplicate {
		// I5, I7: under Exclusive and with ids that are a function of the row these
		// messages are stored, or about to be by an older session of ours.
		l.s.sink.duplicates.Add(int64(len(ids)))
	}
	l.s.sink.done(taken, nil)
	if wake {
		l.wake <- struct{}{} // never blocks: one token per wait
	}
}

// confirm records that all messages up to id are stored. snapshot means that the newly
// stored ones include a row of a snapshot. l.mu is held.
func (l *lane) confirm(id int64, snapshot bool) {
	if snapshot && l.s.sink.opt.holdsSnapshots() {
		l.state.snapshotAt.Store(time.Now().Unix())
	}
	l.s.sink.tracker.confirm(l.state, id)
	if l.suspect >= 0 && id >= l.suspect {
		l.suspect = -1
		l.s.sink.tracker.clearSuspect(l.state)
	}
}

// done completes entries.
func (s *Sink) done(entries []entry, err error) {
	var freed load
	done := sink.Completion{Err: err}
	for i := range entries {
		freed.add(&entries[i])
		done.Add(entries[i].m)
	}
	done.Flush()
	s.limiter.leave(freed) // after Flush: with nothing in flight, no completion is under way
}

// Failure implements wire.Receiver.
func (l *lane) Failure(id int64, err error) {
	killpoint.Hit("pulsar.receipt")
	l.mu.Lock()
	if l.over != nil {
		l.mu.Unlock() // late result: the message was already completed
		return
	}
	e := l.find(id)
	followed := l.sent > 0 && l.queue.Slot(l.sent-1).id > id
	refusedTooLate := followed && wire.Refused(err)
	overtaken := refusedTooLate || wire.Spent(err)
	state := l.state
	l.mu.Unlock()
	if l.s.closing.Load() {
		return // Reset reports it
	}
	if strings.Contains(err.Error(), "TopicTerminated") {
		// After this rejection the broker treats the producer as holding the
		// topic, and reports that instead until it is fenced. No producer can
		// send there until then.
		l.s.sink.opened.Delete(l.where)
	}
	if overtaken && state != nil {
		// Something of what followed may be stored: then this id is spent.
		l.s.sink.tracker.markSuspect(state, id)
	}
	problem := fmt.Sprintf("cannot send %s to topic %s", describe(e, id), l.where)
	switch {
	case isTooLarge(err):
		l.s.fail(tooLarge(id, problem+": "+err.Error(), topicSizeFix))
	case l.s.sink.opt.Mirror && (wire.Forgotten(err) || isMissing(err)):
		// Only a message resets a failed session, and the refill waits for a healthy sink.
		l.s.begin(func() {
			if !l.sleep() {
				l.s.fail(explain(problem, err, nil))
			}
		})
	default:
		l.s.fail(l.s.sink.explainQuota(l.where, explain(problem, err, nil)))
	}
}
