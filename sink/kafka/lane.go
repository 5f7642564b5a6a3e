package kafka

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/internal/queue"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// topic holds a topic's metadata for the sink's lifetime. The session's mu
// guards batchBytes, learnedLimit and refusesGzip.
type topic struct {
	name       string
	partitions int32       // pinned on first use of the topic
	limit      int         // max.message.bytes: of a whole batch, compressed; 0: not known
	batchBytes int         // how large batches of several messages are made, before compression
	state      *topicState // sequenced delivery: its counters
	compacted  atomic.Bool
	written    atomic.Bool  // a message was confirmed since the topic was last found empty
	confirmed  []messageSeq // at_least_once, by partition: the last message that a broker has acknowledged

	learnedLimit int // just below the smallest uncompressed message that the broker has rejected; 0: none
	refusesGzip  bool
}

// messageSeq is a message's sequence and sub-index; the zero value comes before all.
type messageSeq struct {
	sequence int64
	sub      uint16
	set      bool
}

func seqOf(m sink.Ref) messageSeq {
	return messageSeq{m.Info().Sequence, m.Info().SubIndex, true}
}

// covers says whether m comes no later than k.
func (k messageSeq) covers(m *sink.Info) bool {
	return k.set && (m.Sequence < k.sequence || m.Sequence == k.sequence && m.SubIndex <= k.sub)
}

// less orders messages; the zero value comes before all.
func (k messageSeq) less(o messageSeq) bool {
	switch {
	case !k.set || !o.set:
		return o.set && !k.set
	case k.sequence != o.sequence:
		return k.sequence < o.sequence
	}
	return k.sub < o.sub
}

// lane is the ordered send queue of one partition within a session. The
// session's mu guards all fields.
//
// A message is in flight, in retry or in queue, and they are ordered that way.
// The exception is a failed batch: it waits at its position in retry until all
// later in-flight batches have been answered (draining).
type lane struct {
	ses       *session
	t         *topic
	partition int32

	queue       queue.Queue[wire.Entry]
	queuedBytes int64            // payload
	retry       []*producerBatch // by number
	inflight    int              // batches in flight
	number      int64            // of the next message in this lane and session, from 0

	// proven: the broker has acknowledged a batch since the session began or the last
	// error. Before that, one batch alone: a broker without state for a producer
	// takes any sequence, so a lost first batch would let the second one in. (I4)
	proven   bool
	draining bool

	// oversized: the broker may reject the latest batch for its size. If its message is then
	// left out, a later batch that is still in flight would have the wrong sequences.
	// It is also set for the first part of a batch that may have to be rejoined.
	oversized bool

	broker   *broker // of the leader; nil while unknown
	listed   bool    // is in broker.ready
	waiting  *time.Timer
	attempts attempts
	sentAt   time.Time // of the latest batch
	err      error     // why retry is not empty

	seq *laneSync // sequenced delivery; else nil

	// Transactional delivery: part of the open transaction, and known to be so at the coordinator. first is the offset
	// of the transaction's first batch here, -1 while there is none.
	member, added bool
	first         int64

	// stored: up to there the messages were acknowledged in sessions before this one, of which this one gets what follows the
	// bridge's acknowledgement once more. One message that cannot be sent would else have all around it stored again and again.
	stored messageSeq

	confirmedUpTo int64 // the number after the newest confirmed message
	confirmedEnd  int64 // the offset after it
}

// producerBatch is a run of messages with consecutive numbers. It keeps its messages and
// its time, so that a retry sends the same bytes.
type producerBatch struct {
	l       *lane
	first   int64 // number of the first message
	entries []wire.Entry
	time    int64 // of its records, in Unix milliseconds; 0 until it is sent
	encoded int   // bytes, as last sent
	gzip    bool  // as last sent; see needsGzip

	base     int64 // the message with sequence 0
	repeated bool  // an earlier attempt may have stored some of the messages
	answered bool  // the answer to its request names it

	offset     int64 // at which the broker has stored it
	overwrites bool  // confirmed messages had that offset, so the broker has lost them

	wholes  []int // its earlier message counts, with which the broker may have stored it; see fit
	rejoins int
}

// size returns the most bytes that the batch can take.
func (b *producerBatch) size() int { return wire.MaxBatchLen(b.entries) }

const maxSequence = 1<<31 - 1

// kafkaSequence is the base sequence: message numbers modulo 2^31.
func (b *producerBatch) kafkaSequence() int32 { return int32((b.first - b.base) & maxSequence) }

// enqueue appends a message to the queue.
func (l *lane) enqueue(e wire.Entry) {
	l.queue.Push(e)
	l.queuedBytes += int64(e.Payload)
}

// dequeue removes the first n messages from the queue and appends them to dst.
func (l *lane) dequeue(dst []wire.Entry, n int) []wire.Entry {
	dst = l.queue.Take(dst, n)
	for _, e := range dst[len(dst)-n:] {
		l.queuedBytes -= int64(e.Payload)
	}
	return dst
}

func (l *lane) id() wire.PartitionID {
	return wire.PartitionID{Topic: l.t.name, Partition: l.partition}
}

// pending reports whether the lane has unconfirmed messages.
func (l *lane) pending() bool { return l.inflight > 0 || len(l.retry) > 0 || l.queue.Len() > 0 }

// sendable says whether a batch may leave now.
func (l *lane) sendable() bool {
	if l.broker == nil || l.waiting != nil || l.draining || len(l.retry) == 0 && l.queue.Len() == 0 {
		return false
	}
	if l.ses.renewing {
		return false
	}
	if l.seq != nil && !l.synchronized() || l.ses.txn != nil && !l.added {
		return false
	}
	return l.inflight == 0 || l.proven && !l.oversized && l.inflight < l.ses.s.o.RequestsInFlight
}

// poke lists the lane at its broker if it has something to send.
func (l *lane) poke() {
	if l.listed || !l.ses.started || l.ses.err != nil {
		return
	}
	if !l.sendable() {
		if l.broker == nil && l.pending() {
			l.ses.lookUp(l.t.name)
		}
		if l.seq != nil && l.unknown() && !l.seq.listed {
			l.seq.listed = true
			l.broker.unknown = append(l.broker.unknown, l)
			l.broker.signal()
			notify(l.broker.search)
		}
		return
	}
	l.listed = true
	l.broker.ready = append(l.broker.ready, l)
	l.broker.signal()
}

// next takes the next batch off the lane, which is sendable.
func (l *lane) next() *producerBatch {
	now := time.Now()
	if l.inflight == 0 && now.Sub(l.sentAt) > l.ses.s.o.idleAfter {
		l.proven = false // the broker may have expired the producer
	}
	l.sentAt = now
	l.inflight++
	b := l.takeBatch()
	b.gzip = l.needsGzip(b)
	l.oversized = len(b.wholes) > 0 || len(b.entries) == 1 && b.size() > max(l.t.limit, l.t.batchBytes)
	if l.seq != nil {
		l.withState(func(p *partitionState) {
			b.base, b.repeated = p.base, p.send(b.first, b.first+int64(len(b.entries)), now)
		})
	}
	return b
}

func (l *lane) takeBatch() *producerBatch {
	if len(l.retry) > 0 {
		b := l.retry[0]
		l.retry = slices.Delete(l.retry, 0, 1)
		l.fit(b)
		return b
	}
	n, _ := l.measure()
	b := l.ses.newBatch(l)
	b.first = l.number
	b.entries = l.dequeue(b.entries, n)
	l.number += int64(n)
	return b
}

// measure returns how many queued messages form the next batch, and its largest
// size. A batch ends where sequences wrap, because Redpanda rejects one that spans that.
func (l *lane) measure() (n, size int) {
	first := l.number
	if l.seq != nil {
		first -= l.seq.base
	}
	most := int(min(int64(l.queue.Len()), maxSequence+1-first&maxSequence))
	limit := l.batchLimit()
	size = wire.BatchHeaderLen
	for _, part := range l.queue.Front(most) {
		for _, e := range part {
			if n > 0 && size+e.MaxLen() > limit {
				return n, size
			}
			n, size = n+1, size+e.MaxLen()
		}
	}
	return n, size
}

// nextFits reports whether the next batch takes at most room bytes.
func (l *lane) nextFits(room int) bool {
	if len(l.retry) > 0 {
		return l.retry[0].size() <= room
	}
	if max(l.t.batchBytes, wire.BatchHeaderLen+l.queue.Slot(0).MaxLen()) <= room {
		return true // no need to measure the queue
	}
	_, size := l.measure()
	return size <= room
}

// drain appends the messages that wait in the lane to dst and forgets them.
func (l *lane) drain(dst []wire.Entry) []wire.Entry {
	for _, b := range l.retry {
		dst = append(dst, b.entries...)
	}
	l.retry = nil
	return l.dequeue(dst, l.queue.Len())
}

// putBack inserts an in-flight batch into retry by number, so that retries
// never reorder messages (I4).
func (l *lane) putBack(b *producerBatch) {
	i := len(l.retry)
	for i > 0 && l.retry[i-1].first > b.first {
		i--
	}
	l.retry = slices.Insert(l.retry, i, b)
}

// answered notes that a batch in flight is no longer so. With an error, nothing
// more is sent until all that is in flight has been answered, and then one
// batch alone.
func (l *lane) answered(failed bool) {
	l.inflight--
	if failed {
		l.draining = true
		if l.seq != nil {
			l.seq.on = nil
		}
	}
	if l.draining {
		l.proven = false
		l.draining = l.inflight > 0
		return
	}
	l.proven = true
}

// pause keeps the lane from sending for d.
func (l *lane) pause(d time.Duration) {
	if d <= 0 || l.waiting != nil {
		return
	}
	var t *time.Timer
	t = time.AfterFunc(d, func() {
		l.ses.mu.Lock()
		defer l.ses.mu.Unlock()
		if l.waiting == t {
			l.waiting = nil
			l.poke()
		}
	})
	l.waiting = t
}

// lead makes b the lane's broker. It must have nothing in flight.
func (l *lane) lead(b *broker) {
	if l.broker != b {
		l.broker = b
		l.listed = false // the old broker drops its entry when it comes across it
		if l.seq != nil {
			l.seq.listed, l.seq.on = false, nil
		}
		if l.waiting != nil {
			l.waiting.Stop()
			l.waiting = nil
		}
	}
	l.poke()
}

// trouble notes an error that is being retried; a nil one clears it.
func (l *lane) trouble(err error) {
	l.ses.setTrouble(l.err != nil, err)
	l.err = err
}
