package kafka

import (
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const (
	// cutsUntilSmaller is how often a large request must end the connection
	// before its size counts as the cause.
	cutsUntilSmaller = 2

	// smallRequest is a size that no service refuses.
	smallRequest = 16 << 10

	// halvedFor is how long a halved limit lasts. An unstable network looks like
	// a size limit, and must not slow the sink for good.
	halvedFor = 10 * time.Minute

	// maxRejoins ends the cycle of halving and rejoining a batch that is both too
	// large and out of order.
	maxRejoins = 16
)

// requestLimit learns the request size limit of one broker. Services enforce
// theirs by closing the connection, without an error code. Limits count bytes
// before compression. The session's mu guards all fields.
type requestLimit struct {
	lasting int // kafka.batch_bytes once larger requests have failed; otherwise 0
	halved  int // applies until halvedUntil

	halvedUntil time.Time

	cuts    int // large requests that ended the connection, with none as large answered since
	cutSize int // the smallest of them, as sent
}

// bytes returns the size that only a request with a single message may exceed.
func (l *requestLimit) bytes() int {
	switch {
	case l.halved > 0 && time.Now().Before(l.halvedUntil):
		return l.halved
	case l.lasting > 0:
		return l.lasting
	}
	return maxBatchBytes
}

// answered records that the broker has read a request.
func (l *requestLimit) answered(r *request) {
	if r.size >= l.cutSize {
		l.cuts = 0
	}
}

// cut records the oldest request of a connection that ended, and reports whether
// its size is the likely cause.
func (l *requestLimit) cut(r *request) bool {
	if r.size <= smallRequest {
		return false
	}
	if l.cuts++; l.cuts == 1 || r.size < l.cutSize {
		l.cutSize = r.size
	}
	return l.cuts >= cutsUntilSmaller
}

// shrink lowers the limit below r: first to the size of one batch, then by halves.
func (l *requestLimit) shrink(r *request, batchBytes int) {
	l.cuts = 0
	size := 0
	for _, b := range r.batches {
		size += b.size()
	}
	if size > batchBytes && l.lasting == 0 {
		l.lasting = batchBytes
		return
	}
	l.halved, l.halvedUntil = min(size, l.bytes())/2, time.Now().Add(halvedFor)
}

// noteCut makes requests smaller if large ones keep ending the connection. It returns
// err, with advice if the request cannot shrink. Caller holds mu.
func (b *broker) noteCut(oldest *request, err error) error {
	if !b.limit.cut(oldest) {
		return err
	}
	if first := oldest.batches[0]; len(oldest.batches) == 1 && len(first.entries) == 1 {
		return errcode.Errorf("%w, repeatedly at a request of %d bytes with one message for topic %s", err, oldest.size, first.l.t.name).
			WithFix("if the service limits the size of requests, set the sink's oversize with a lower max_message_bytes")
	}
	o := &b.ses.s.o
	b.limit.shrink(oldest, int(o.BatchBytes))
	o.Logger.Warn("kafka: large requests end the connection; sending smaller ones", "broker", b.id, "size", oldest.size, "limit", b.limit.bytes(),
		"hint", "if this repeats, lower kafka.batch_bytes below the service's request size limit")
	return err
}

// batchLimit returns the largest size of a new batch with several messages.
func (l *lane) batchLimit() int { return min(l.t.batchBytes, l.broker.limit.bytes()) }

// halve moves the second half of b's messages to a batch in retry. They keep their sequences.
func (l *lane) halve(b *producerBatch) {
	n := len(b.entries) / 2
	rest := l.ses.newBatch(l)
	rest.first = b.first + int64(n)
	rest.entries = append(rest.entries[:0], b.entries[n:]...)
	clear(b.entries[n:])
	b.entries = b.entries[:n]
	l.putBack(rest)
}

// fit halves a batch that is about to be sent again until it is within the limit.
//
// The broker may have stored the whole batch before the connection ended. It then
// rejects the first part as out of order, so nothing is duplicated. A sequenced
// lane resolves that by searching the partition, and the others by rejoin.
func (l *lane) fit(b *producerBatch) {
	for len(b.entries) > 1 && b.size() > l.broker.limit.bytes() {
		if l.seq == nil && b.rejoins < maxRejoins {
			b.wholes = append(b.wholes, len(b.entries))
		}
		l.halve(b)
	}
}

// rejoin undoes the last halving of fit, because a broker recognizes a duplicate
// only with its original bounds. The other parts are at the head of retry.
func (l *lane) rejoin(b *producerBatch) {
	last := len(b.wholes) - 1
	for len(b.entries) < b.wholes[last] && len(l.retry) > 0 {
		b.entries = append(b.entries, l.retry[0].entries...)
		l.retry = slices.Delete(l.retry, 0, 1)
	}
	b.wholes = b.wholes[:last]
	b.rejoins++
	l.broker.limit.halved = 0 // the whole batch arrived, so its size was not the cause
}
