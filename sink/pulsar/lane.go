package pulsar

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/sink/internal/queue"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// lane is the send queue of one partition in one session.
//
// The queue holds the in-flight entries, followed by those not yet sent. There
// is always exactly one sender. While the lane is direct, the publishing
// goroutine sends each entry immediately. Otherwise run does, because it may
// have to wait for a producer, a checkpoint or receipts.
type lane struct {
	s         *session
	topic     string // as the messages name it
	partition int32

	// Only the publishing goroutine uses these.
	backlog      *compactionBacklog // may be nil
	backlogKnown bool

	// run sets these when it opens the producer.
	prod  producer // nil while asleep
	state *partitionState
	held  *heldPartition // may be nil
	where string         // full name of the partition

	closing chan struct{} // closed when the previous producer is closed; may be nil
	wake    chan struct{} // wakes run; capacity 1

	mu sync.Mutex
	recovery
	queue    queue.Queue[*entry]
	schemas  schemaVersions
	sent     int  // in-flight entries at the head of queue
	direct   bool // the publishing goroutine sends
	active   bool // the saved state allows sending
	alone    bool // the last entry must be confirmed before the next is sent
	asleep   bool // there is no producer; the next message opens one
	waiting  bool // run waits until at most wakeAt entries are in flight
	wakeAt   int
	lastID   int64 // of the last accepted entry, or -1
	largest  int   // largest confirmed wire size
	policy   int   // the topic's maxMessageSize, or 0 if unknown
	over     error // why the lane has ended
	receipts uint64
	suspect  int64 // copy of state.suspect

	lastReceipt int64 // its ID

	known     int64            // confirmed ID when the producer was opened
	proof     *proof           // result of the last tail scan, while it is needed
	pending   []pendingReceipt // receipts that wait for a tail scan
	verifying bool             // verifyReceipts is running

	// Only the watchdog uses these.
	seenReceipts uint64
	seenID       int64
	waitingSince time.Time // zero while no receipt is due
	backlogEnd   int64     // the highest ID in any lane when the wait began
	unusedSince  time.Time
}

// push accepts e. It fails if the lane is over.
func (l *lane) push(e *entry) error {
	l.mu.Lock()
	if l.over != nil {
		err := l.over
		l.mu.Unlock()
		return err
	}
	l.lastID = e.id
	l.queue.Push(e)
	if l.asleep {
		l.asleep = false
		l.s.goLane(l)
	}
	if l.direct {
		if l.active && e.id > l.stored && !l.goesAlone(e) && l.sent < l.s.window && l.schemas.stamp(e) {
			l.sent++
			l.mu.Unlock()
			l.prod.send(e)
			return nil
		}
		l.direct = false
		l.s.goLane(l)
	}
	l.mu.Unlock()
	return nil
}

// alwaysAlone is the wire size above which an entry is always sent alone,
// because a topic's limit can be lowered at any time.
const alwaysAlone = 128 << 10

// goesAlone reports whether e must be the only entry in flight. If the broker
// rejects it for its size and stores a later one, e cannot be resent. l.mu is
// held.
func (l *lane) goesAlone(e *entry) bool { return e.wire > min(l.largest, alwaysAlone) }

// run opens the lane if it is not, sends what waits, and ends when nothing
// waits or the lane is over.
func (l *lane) run() {
	if l.prod == nil && !l.open() {
		return
	}
	for {
		l.mu.Lock()
		switch {
		case l.over != nil:
			l.mu.Unlock()
			return
		case l.queue.Len() == l.sent && !l.alone:
			l.direct = true
			l.mu.Unlock()
			return
		}
		if l.sent == 0 && (!l.active || l.queue.At(0).id <= l.stored) {
			if err := l.recoverHead(); err != nil {
				if l.s.ctx.Err() == nil {
					l.s.fail(err)
				}
				return
			}
			continue
		}
		var e *entry
		hold := l.alone || l.sent >= l.s.window
		l.wakeAt = 0
		if hold {
			if !l.alone {
				l.wakeAt = l.s.window / 2
			}
		} else {
			e = l.queue.At(l.sent)
			if l.policy > 0 && l.s.sink.entrySize(e.wire) > l.policy {
				// Accepted before the policy was known.
				err := l.s.sink.exceedsTopicLimit(e.m, e.id, l.policy)
				l.mu.Unlock()
				l.abandon(l.s.refuse(err))
				return
			}
			if !l.schemas.stamp(e) {
				if !l.fetchVersion(e.m.Schema) {
					return
				}
				continue
			}
			alone := l.goesAlone(e)
			hold = alone && l.sent > 0
			l.alone = alone && !hold
		}
		if hold {
			l.waiting = true
			l.mu.Unlock()
			select {
			case <-l.wake:
			case <-l.s.ctx.Done():
				return
			}
			continue
		}
		l.sent++
		l.mu.Unlock()
		l.prod.send(e)
	}
}

// recoverHead performs the next step for a first entry that cannot be sent yet,
// or need not be. It releases l.mu, which the caller holds.
func (l *lane) recoverHead() error {
	s, e := l.s.sink, l.queue.At(0)
	unconfirmed := e.id > l.known
	switch {
	case unconfirmed && !l.active:
		committed := time.UnixMilli(e.m.Time)
		l.mu.Unlock()
		return l.activate(e.id, committed)
	case l.needsProof(e.id, unconfirmed):
		l.mu.Unlock()
		return l.prove(e.id)
	case unconfirmed:
		l.confirm(e)
	}
	l.queue.Pop()
	l.mu.Unlock()
	s.duplicates.Add(1)
	s.done(e, nil)
	return nil
}

// confirm records that all messages up to e are stored. l.mu is held.
func (l *lane) confirm(e *entry) {
	if e.m.Snapshot && l.s.sink.opt.holdsSnapshots() {
		l.state.snapshotAt.Store(time.Now().Unix())
	}
	l.s.sink.tracker.confirm(l.state, e.id)
	if l.suspect >= 0 && e.id >= l.suspect {
		l.suspect = -1
		l.s.sink.tracker.clearSuspect(l.state)
	}
}

// receipt implements receiver.
func (l *lane) receipt(id int64, duplicate bool, err error) {
	killpoint.Hit("pulsar.receipt")
	l.mu.Lock()
	if l.over != nil {
		l.mu.Unlock() // late result: the message was already completed
		return
	}
	if err != nil {
		e := l.find(id)
		overtaken, state := wire.Refused(err) && l.sent > 0 && l.queue.At(l.sent-1).id > id || wire.Spent(err), l.state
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
		return
	}
	if l.verifying || l.needsProof(id, duplicate) {
		// I3: the broker says that it has stored this id or a later one.
		l.pending = append(l.pending, pendingReceipt{id, duplicate})
		begin := !l.verifying
		l.verifying = true
		l.mu.Unlock()
		if begin {
			l.s.begin(l.verifyReceipts)
		}
		return
	}
	l.take(id, duplicate)
}

// take completes the first entry. It releases l.mu, which the caller holds.
func (l *lane) take(id int64, duplicate bool) {
	if l.sent == 0 || l.queue.At(0).id != id {
		l.mu.Unlock()
		l.s.fail(errcode.PulsarRequestFailed.Errorf("receipt for ID %d is out of order, topic %s", id, l.where))
		return
	}
	e := l.queue.At(0)
	if !duplicate {
		l.proof = nil
	}
	l.queue.Pop()
	l.sent--
	l.receipts++
	l.lastReceipt = id
	l.confirm(e)
	l.largest = max(l.largest, e.wire)
	if l.held != nil {
		l.held.published.Add(int64(e.wire + metadataRoom))
	}
	wake := l.waiting && l.sent <= l.wakeAt
	l.alone = false
	if wake {
		l.waiting = false
	}
	l.mu.Unlock()
	if duplicate {
		// I5, I7: under Exclusive and with ids that are a function of the row this
		// message is stored, or about to be by an older session of ours.
		l.s.sink.duplicates.Add(1)
	}
	l.s.sink.done(e, nil)
	if wake {
		l.wake <- struct{}{} // never blocks: one token per wait
	}
}

// isUnused reports an open lane with an empty queue. l.mu is held.
func (l *lane) isUnused() bool { return l.direct && l.queue.Len() == 0 && l.over == nil }

// sleep closes the producer if the lane is unused, and reports whether it did.
func (l *lane) sleep() bool {
	n := l.s
	l.mu.Lock()
	if !l.isUnused() {
		l.mu.Unlock()
		return false
	}
	p, closing := l.prod, make(chan struct{})
	l.prod, l.direct, l.asleep, l.closing = nil, false, true, closing
	l.markIdle()
	if l.held != nil {
		l.held.inUse.Store(false)
	}
	l.mu.Unlock()
	n.producers.Add(-1)
	n.wg.Go(func() {
		defer close(closing)
		n.closers <- struct{}{}
		defer func() { <-n.closers }()
		p.close()
	})
	return true
}

func (l *lane) find(id int64) *entry {
	for i := range l.queue.Len() {
		if e := l.queue.At(i); e.id == id {
			return e
		}
	}
	return nil
}

// abandon ends the lane and fails its messages with err.
func (l *lane) abandon(err error) {
	l.mu.Lock()
	if l.over != nil {
		l.mu.Unlock()
		return
	}
	l.over = err
	l.pending = nil
	if l.sent > 0 {
		l.s.sink.tracker.setHighest(l.state, max(l.highest, l.queue.At(l.sent-1).id))
	} else if l.state != nil {
		l.markIdle()
	}
	held := l.queue.Take(nil, l.queue.Len())
	l.queue.Clear()
	l.sent = 0
	l.mu.Unlock()
	for _, e := range held {
		l.s.sink.done(e, err)
	}
}

// oldest returns what the watchdog needs to name.
func (l *lane) oldest() (e *entry, sent int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sent > 0 && !l.verifying { // else the first may have its receipt
		e = l.queue.At(0)
	}
	return e, l.sent
}
