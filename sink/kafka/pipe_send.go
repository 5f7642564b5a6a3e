package kafka

import (
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
)

// sendNext waits until a request may be sent, and sends it. It returns false
// when the connection is of no more use.
func (p *pipe) sendNext(enc *encoder) bool {
	for {
		r, usable := p.choose()
		if !usable {
			return false
		}
		if r != nil {
			return p.send(r, enc)
		}
		<-p.b.wake // the session's end closes the connection, and read then signals
	}
}

// choose takes the next request from the lanes. It returns nil if the sender must wait.
func (p *pipe) choose() (r *request, usable bool) {
	p.b.ses.mu.Lock()
	defer p.b.ses.mu.Unlock()
	switch {
	case !p.usable():
		return nil, false
	case p.conn.Expired(): // its login is about to end, so it only waits for its answers
		return nil, len(p.sent) > 0
	case p.maySend():
		return p.take(), true
	}
	return nil, true
}

// send encodes and writes a request, and reports whether the connection is still usable.
func (p *pipe) send(r *request, enc *encoder) bool {
	ses := p.b.ses
	buf, err := enc.encode(r, p)
	usable := p.track(r) // also after an error, so that giveBack finds the batches
	if err != nil {
		ses.fail(err)
		return false
	}
	defer requestBuffers.put(buf)
	if !usable {
		return false
	}
	if err := ses.s.o.Owner(); err != nil { // I8: a node without the lease sends nothing
		ses.fail(err)
		return false
	}
	killpoint.Hit("kafka.send")
	if _, err := p.conn.Write(*buf); err != nil {
		p.disconnect(err)
		return false
	}
	return true
}

// track counts a request as in flight, and starts its clock. This must precede the write,
// because the answer can arrive before Write returns.
func (p *pipe) track(r *request) (usable bool) {
	ses := p.b.ses
	ses.mu.Lock()
	defer ses.mu.Unlock()
	p.sent = append(p.sent, r)
	r.at = time.Now()
	if len(p.sent) == 1 {
		p.setDeadlines()
	} else {
		p.conn.SetWriteDeadline(p.clockStart(r.at).Add(ses.s.o.clientTimeout())) //nolint:errcheck // Write reports it
	}
	return p.usable()
}

// maySend reports whether a request should leave now. While one is in flight,
// the next waits for a backlog: small requests would fill the pipeline without
// filling the network. Caller holds mu.
func (p *pipe) maySend() bool {
	ready := len(p.sent) < p.b.ses.s.o.RequestsInFlight && p.b.hasReady()
	p.holding = ready && len(p.sent) > 0 && !p.b.hasBacklog()
	return ready && !p.holding
}

// hasBacklog reports whether enough is queued for a pipelined request. Caller holds mu.
func (b *broker) hasBacklog() bool {
	need := b.ses.s.o.pipelineBytes
	for _, l := range b.ready {
		need -= l.queuedBytes
		if need <= 0 {
			return true
		}
	}
	return false
}

// wakeForBacklog wakes the senders that were waiting for more messages. Caller holds mu.
func (ses *session) wakeForBacklog() {
	if ses.bytes < ses.s.o.pipelineBytes {
		return
	}
	for _, b := range ses.brokers {
		if b.pipe != nil && b.pipe.holding && b.hasBacklog() {
			b.signal()
		}
	}
}

// batchOverhead is what a request needs for each batch, apart from the topic's name.
const batchOverhead = 16

// take builds the next request's list of batches: at most one per lane. Caller holds mu.
func (p *pipe) take() *request {
	var r *request
	if n := len(p.free); n > 0 {
		r = p.free[n-1]
		p.free = p.free[:n-1]
	} else {
		r = &request{}
	}
	b := p.b
	size, limit := 0, b.limit.bytes()
	for size < b.ses.s.o.requestBytes && b.hasReady() {
		l := b.ready[0]
		size += len(l.t.name) + batchOverhead
		if len(r.batches) > 0 && !l.nextFits(limit-size) {
			break
		}
		b.drop()
		l.listed = false
		bt := l.next()
		bt.answered = false
		r.batches = append(r.batches, bt)
		size += bt.size()
	}
	for _, bt := range r.batches {
		bt.l.poke() // the rest of its queue can follow in the next request
	}
	slices.SortFunc(r.batches, func(x, y *producerBatch) int {
		if x.l.t != y.l.t {
			return strings.Compare(x.l.t.name, y.l.t.name)
		}
		return int(x.l.partition) - int(y.l.partition)
	})
	return r
}
