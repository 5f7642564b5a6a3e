package pulsar

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/sink/internal/queue"
)

// lane is the send queue of one partition in one session.
//
// The queue holds the in-flight entries, followed by those not yet sent. There
// is always exactly one sender. While the lane is direct, the publishing
// goroutine sends entries immediately. Otherwise run does, because it may
// have to wait for a producer, a checkpoint or receipts.
type lane struct {
	s         *session
	topic     string // as the messages name it
	partition int32

	// Only the publishing goroutine uses these.
	backlog      *compactionBacklog // may be nil
	backlogKnown bool
	stagedID     int64 // of the last accepted entry, or -1
	group        int   // 1 + its index in stage.groups, or 0

	policy atomic.Int64 // the topic's maxMessageSize, or 0 if unknown

	// run sets these when it opens the producer.
	prod  producer // nil while asleep
	state *partitionState
	held  *heldPartition // may be nil
	where string         // full name of the partition

	closing chan struct{} // closed when the previous producer is closed; may be nil
	wake    chan struct{} // wakes run; capacity 1

	mu sync.Mutex
	recovery
	queue    queue.Queue[entry]
	schemas  schemaVersions
	sent     int  // in-flight entries at the head of queue
	direct   bool // the publishing goroutine sends
	active   bool // the saved state allows sending
	alone    bool // the last entry must be confirmed before the next is sent
	asleep   bool // there is no producer; the next message opens one
	waiting  bool // run waits until at most wakeAt entries are in flight
	wakeAt   int
	lastID   int64 // of the last queued entry, or -1
	largest  int   // largest confirmed wire size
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

// push queues entries, and sends those that need not wait. If the lane is over, it fails them.
func (l *lane) push(entries []entry) {
	l.mu.Lock()
	if n := l.queueDirect(entries); n > 0 {
		prod := l.prod
		l.mu.Unlock()
		prod.send(entries[:n]) // before run can send later ones
		entries = entries[n:]
		if len(entries) == 0 {
			return
		}
		l.mu.Lock()
	}
	if err := l.over; err != nil {
		l.mu.Unlock()
		l.s.sink.done(entries, err)
		return
	}
	for i := range entries {
		l.queue.Push(entries[i])
		l.lastID = entries[i].id
	}
	if l.asleep || l.direct {
		l.asleep = false
		l.direct = false
		l.s.goLane(l)
	}
	l.mu.Unlock()
}

// queueDirect queues the leading entries that the caller must send at once, and
// returns their number. l.mu is held.
func (l *lane) queueDirect(entries []entry) int {
	if l.over != nil || !l.direct || !l.active {
		return 0
	}
	for i := range entries {
		e := &entries[i]
		mustWait := e.id <= l.stored || l.goesAlone(e) || l.sent >= l.s.window
		if mustWait || !l.schemas.stamp(e) {
			return i
		}
		l.queue.Push(*e)
		l.lastID = e.id
		l.sent++
	}
	return len(entries)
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
	next := make([]entry, 1)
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
			e = l.queue.Slot(l.sent)
			if policy := int(l.policy.Load()); policy > 0 && l.s.sink.entrySize(e.wire) > policy {
				// Accepted before the policy was known.
				err := l.s.sink.exceedsTopicLimit(e.m, e.id, policy)
				l.mu.Unlock()
				l.abandon(l.s.refuse(err))
				return
			}
			if !l.schemas.stamp(e) {
				if !l.fetchVersion(e.m.Schema()) {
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
		next[0] = *e
		l.mu.Unlock()
		l.prod.send(next)
	}
}

// recoverHead performs the next step for a first entry that cannot be sent yet,
// or need not be. It releases l.mu, which the caller holds.
func (l *lane) recoverHead() error {
	s, e := l.s.sink, l.queue.At(0)
	unconfirmed := e.id > l.known
	switch {
	case unconfirmed && !l.active:
		committed := time.UnixMilli(e.m.Info().Time)
		l.mu.Unlock()
		return l.activate(e.id, committed)
	case l.needsProof(e.id, unconfirmed):
		l.mu.Unlock()
		return l.prove(e.id)
	case unconfirmed:
		l.confirm(e.id, e.m.Info().Snapshot)
	}
	l.queue.Pop()
	l.mu.Unlock()
	s.duplicates.Add(1)
	s.done([]entry{e}, nil)
	return nil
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
	l.queue.Clear() // frees its buffer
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

// find returns a copy of an entry, or nil. l.mu is held.
func (l *lane) find(id int64) *entry {
	for i := range l.queue.Len() {
		if l.queue.Slot(i).id == id {
			return new(l.queue.At(i))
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
	prod := l.prod
	l.mu.Unlock()
	if prod != nil {
		prod.stop() // first, because the owners reuse the buffers of messages that are done
	}
	l.s.sink.done(held, err)
}

// oldest returns what the watchdog needs to name.
func (l *lane) oldest() (e *entry, sent int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sent > 0 && !l.verifying { // else the first may have its receipt
		e = new(l.queue.At(0))
	}
	return e, l.sent
}
