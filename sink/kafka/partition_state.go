package kafka

import (
	"slices"
	"time"
)

// resendWindow is how long a broker is trusted to recognize a batch that it has
// stored. Kafka's producer.id.expiration.ms defaults to one day.
const resendWindow = 5 * time.Minute

// partitionState records which messages of a producer identity a partition
// holds, and which it may hold. Messages are numbered from 0. It does no I/O
// and is guarded by the tracker's mu.
type partitionState struct {
	// Saved with the cursor.
	acked      int64 // count of acknowledged messages
	lag        int64 // message n >= acked is at offset n+lag or later
	base       int64 // the message with Kafka sequence 0; nonzero in a recreated topic, and after a renewal
	shared     bool  // another producer has written here
	idle       bool  // no message from acked on has been sent
	recovering bool  // a crashed run may have stored any number of messages

	stored    int64  // count of stored messages
	storedLag int64  // like lag, for n >= stored
	spans     []span // changes of lag between acked and stored
	sent      int64  // no batch of this run can have stored a message from here on
	inherited int64  // count of stored messages when another run's were last found
	check     replayCheck
	activeAt  time.Time // no unconfirmed batch was first sent much earlier

	unsaved   bool // the state must be saved before the next send
	assumed   bool // stored rests on the assumption that nobody else writes
	refused   bool // the broker rejected a sequence since the last progress
	contested bool // and only another process with this identity explains that
	unread    *unreadRange

	topic   string // set by the tracker
	encoded bool   // the tracker has cached the saved fields; see sequenceTracker.touch
}

// span says that messages from first on are at offset n+lag or later.
type span struct{ first, lag int64 }

// unreadRange holds the values from before offsets were attributed to other
// producers without reading them. A frozen predecessor or a cursor restored
// from a backup can make that wrong. The broker's next response shows it.
type unreadRange struct {
	lag    int64
	shared bool
}

// replayCheck holds the headers of a stored message. Its replay must match.
type replayCheck struct {
	number int64
	seq    int64
	sub    uint16
	ok     bool
}

// newPartitionState returns the state of an unused partition that ends at end.
func newPartitionState(end int64, now time.Time) partitionState {
	return partitionState{lag: end, storedLag: end, activeAt: now}
}

func (p *partitionState) acknowledge(n int64) {
	p.acked += n
	p.applySpans()
}

func (p *partitionState) applySpans() {
	i := 0
	for ; i < len(p.spans) && p.spans[i].first <= p.acked; i++ {
		p.lag = p.spans[i].lag
	}
	if i > 0 {
		p.spans = slices.Delete(p.spans, 0, i)
	}
}

// locate records that message n and its successors are at offset or later.
func (p *partitionState) locate(n, offset int64) {
	if lag := offset - n; lag > p.storedLag {
		p.storedLag, p.shared = lag, true
		p.spans = append(p.spans, span{n, lag})
		p.applySpans()
	}
}

// lowerLag withdraws what is known about offsets beyond lag.
func (p *partitionState) lowerLag(lag int64) {
	p.lag, p.storedLag, p.unread = min(p.lag, lag), lag, nil
	p.spans = slices.DeleteFunc(p.spans, func(s span) bool { return s.lag > lag })
}

// skipUnread attributes the remaining offsets before end to other producers.
func (p *partitionState) skipUnread(end int64) {
	if p.unread == nil {
		p.unread = &unreadRange{p.storedLag, p.shared}
	}
	p.locate(p.stored, end)
	p.unsaved = true
}

// undoSkip reverts skipUnread.
func (p *partitionState) undoSkip() {
	if u := p.unread; u != nil {
		p.shared = u.shared
		p.lowerLag(u.lag)
	}
}

// send records that messages first to next-1 are about to be sent. It reports
// whether an earlier attempt may have stored some of them.
func (p *partitionState) send(first, next int64, now time.Time) (repeated bool) {
	if p.sent <= p.stored {
		p.activeAt = now
	}
	repeated = first < p.sent
	p.sent = max(p.sent, next)
	return repeated
}

// confirm records that the broker stored messages first to next-1 at offset,
// which is negative if unknown. It returns false if the log has become shorter.
func (p *partitionState) confirm(first, next, offset int64, now time.Time) bool {
	if offset >= 0 {
		if offset-first < p.storedLag {
			p.undoSkip() // the broker may have recognized a predecessor's batch
		}
		if offset-first < p.storedLag {
			return false
		}
		p.locate(first, offset)
		p.unread = nil
	}
	p.stored, p.activeAt = max(p.stored, next), now
	p.assumed, p.refused = false, false
	return true
}

// reject records that the broker did not store the batch that starts at first.
func (p *partitionState) reject(first int64, repeated, outOfOrder bool) {
	p.refused = p.refused || outOfOrder
	if repeated {
		return
	}
	p.sent = first
	if outOfOrder {
		p.contested = true
		p.undoSkip()
	}
}

// newSearch returns the search up to the high watermark end. firstNew is the
// first message that is too recent for a crashed run to have sent, or noLimit.
func (p *partitionState) newSearch(id producerIdentity, end, firstNew int64, now time.Time) search {
	q := search{
		producerID: id.producerID, epoch: id.epoch, base: p.base,
		count: p.stored, offset: p.stored + p.storedLag, end: end, shared: p.shared,
		limit: noLimit, firstNew: noLimit, refused: p.refused,
	}
	if p.unread != nil {
		q.unread = p.storedLag - p.unread.lag
	}
	switch {
	case p.contested:
	case p.recovering:
		q.firstNew = firstNew
	default:
		q.limit = max(p.sent, p.stored)
		q.canResend = !p.refused && now.Sub(p.activeAt) < resendWindow
	}
	return q
}

// advance records the progress of a search, which need not be complete.
func (p *partitionState) advance(v verdict) {
	if v.count > p.stored {
		if v.basis != basisAssumed {
			p.undoSkip()
		}
		if v.count > p.sent {
			p.inherited = v.count
		}
		p.stored, p.check, p.unread, p.refused = v.count, v.check, nil, false
		p.assumed = v.basis == basisAssumed && p.recovering && !p.contested
		p.wake()
	}
	p.locate(p.stored, v.offset)
}

// resolve records a successful search up to the high watermark end.
func (p *partitionState) resolve(v verdict, end int64) {
	p.advance(v)
	if v.basis == basisNotSent {
		p.skipUnread(end)
	}
	p.recovering, p.contested = false, false
	p.wake()
}

// retract withdraws the assumption that messages from n on are stored.
func (p *partitionState) retract(n int64) {
	end := p.stored + p.storedLag
	p.stored, p.inherited, p.assumed = n, n, false
	p.undoSkip()
	p.skipUnread(end)
}

// rebase continues in a recreated partition, at Kafka sequence 0.
func (p *partitionState) rebase() {
	p.base, p.sent, p.unsaved = p.stored, p.stored, true
	p.lowerLag(-p.stored)
}

// markIdle sets the idle flag if every message is acknowledged and none was
// sent after since. It reports whether the flag changed.
func (p *partitionState) markIdle(since time.Time) bool {
	if p.idle || p.recovering || p.contested || p.acked < max(p.sent, p.stored) || p.activeAt.After(since) {
		return false
	}
	p.idle = true
	return true
}

func (p *partitionState) wake() {
	if p.idle {
		p.idle, p.unsaved = false, true
	}
}
