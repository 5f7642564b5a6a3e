package kafka

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// broker is the leader of some lanes. Its goroutine runs for as long as the
// session; it connects when a lane has something to send.
type broker struct {
	ses  *session
	id   int32
	wake chan struct{}

	search chan struct{} // unknown is not empty

	// Guarded by the session's mu.
	addr    string
	ready   []*lane // may hold lanes that have moved or emptied meanwhile
	unknown []*lane // to be synchronized before they send; likewise
	pipe    *pipe   // nil: not connected
	err     error   // why it cannot be reached or does not answer

	fewReady  [16]*lane // backs a short ready, so that a small request allocates nothing
	limit     requestLimit
	throttles int // periods under a quota
}

// pipe is one connection to a broker with the requests in flight, oldest first.
type pipe struct {
	b       *broker
	conn    *wire.Conn
	version int16 // of the Produce API

	// Guarded by the session's mu.
	sent    []*request
	free    []*request
	holding bool  // a request could be pipelined, but too little is queued
	err     error // why the connection is of no more use

	mutedUntil  time.Time     // by a quota
	answeredAt  time.Time     // of the last answer
	lastSilence time.Duration // before that answer
}

// request is one Produce request.
type request struct {
	batches []*batch
	acked   []*batch // of batches, when the answer is taken in
	size    int
	corr    int32
	at      time.Time
}

func (b *broker) signal() { notify(b.wake) }

// hasReady drops stale entries and says whether a lane is left. Caller holds mu.
func (b *broker) hasReady() bool {
	for len(b.ready) > 0 {
		l := b.ready[0]
		if l.broker == b && l.listed && l.sendable() {
			return true
		}
		b.drop()
		if l.broker == b {
			l.listed = false
			l.poke() // it may have to be synchronized
		}
	}
	return false
}

func (b *broker) drop() {
	b.ready[0] = nil
	b.ready = b.ready[1:]
	if len(b.ready) == 0 {
		b.ready = b.fewReady[:0]
	}
}

func (b *broker) run() {
	enc := &encoder{ses: b.ses}
	var tries attempts
	for b.waitReady() {
		b.ses.mu.Lock()
		addr := b.addr
		b.ses.mu.Unlock()
		if err := b.ses.s.o.Owner(); err != nil { // I8
			b.ses.fail(err)
			return
		}
		c, err := b.ses.s.dial.Dial(b.ses.ctx, addr)
		if b.ses.ctx.Err() != nil {
			if c != nil {
				c.Close()
			}
			return
		}
		var version int16
		if err == nil {
			version, err = c.Version(wire.ProduceKey, b.ses.s.o.minProduceVersion(), wire.MaxProduceVersion)
			if err != nil {
				c.Close()
			}
		}
		b.unreachable(err)
		if err != nil {
			delay := tries.next()
			b.ses.retries.Add(1)
			b.ses.s.retrier.failed("connect to leader", err)
			if retry.Sleep(b.ses.ctx, delay) != nil {
				return
			}
			continue
		}
		tries = attempts{}
		b.ses.s.o.Logger.Debug("kafka: connected to leader", "broker", b.id, "address", addr, "produce_version", version)
		b.serve(&pipe{b: b, conn: c, version: version}, enc)
	}
	b.unreachable(nil)
}

// waitReady waits until a lane has something to send; false at the session's end.
func (b *broker) waitReady() bool {
	for b.ses.ctx.Err() == nil {
		b.ses.mu.Lock()
		ready := b.hasReady() || b.hasUnknown()
		if !ready {
			b.setErr(nil)
		}
		b.ses.mu.Unlock()
		if ready {
			return true
		}
		select {
		case <-b.wake:
		case <-b.ses.ctx.Done():
		}
	}
	return false
}

// unreachable notes the outcome of connecting. After an error the lanes may
// have another leader: look at once.
func (b *broker) unreachable(err error) {
	b.ses.mu.Lock()
	defer b.ses.mu.Unlock()
	b.setErr(err)
	if err != nil {
		for _, l := range slices.Concat(b.ready, b.unknown) {
			b.ses.lookUp(l.t.name)
		}
	}
}

func (b *broker) setErr(err error) {
	b.ses.setTrouble(b.err != nil, err)
	b.err = err
}

// serve sends over one connection until it fails or the session ends. The
// batches that are in flight then go back to their lanes.
func (b *broker) serve(p *pipe, enc *encoder) {
	ses := b.ses
	p.conn.SetDeadline(time.Time{}) //nolint:errcheck // a broken connection shows at the first use
	stop := context.AfterFunc(ses.ctx, func() { p.conn.Close() })
	defer stop()
	ses.mu.Lock()
	b.pipe = p
	ses.mu.Unlock()
	var parts sync.WaitGroup
	parts.Go(p.read)
	ctx, cancel := context.WithCancel(ses.ctx)
	defer cancel()
	if ses.s.sequences != nil {
		parts.Go(func() { p.synchronize(ctx) })
	}
	for p.sendNext(enc) {
	}
	p.conn.Close()
	cancel()
	parts.Wait()
	p.giveBack()
}

// sendNext waits until a request may be sent, and sends it. It returns false
// when the connection is of no more use.
func (p *pipe) sendNext(enc *encoder) bool {
	ses := p.b.ses
	for {
		ses.mu.Lock()
		if ses.err != nil || p.err != nil {
			ses.mu.Unlock()
			return false
		}
		if p.conn.Expired() {
			if len(p.sent) == 0 {
				ses.mu.Unlock()
				return false
			}
		} else if p.maySend() {
			break
		}
		ses.mu.Unlock()
		<-p.b.wake // the session's end closes the connection, and read then signals
	}
	r := p.take()
	ses.mu.Unlock()

	buf, err := enc.encode(r, p)

	ses.mu.Lock()
	// From here on giveBack owns the batches, whatever happens.
	p.sent = append(p.sent, r)
	r.at = time.Now()
	if err != nil {
		ses.mu.Unlock()
		ses.fail(err)
		return false
	}
	defer requestBuffers.put(buf)
	if ses.err != nil || p.err != nil {
		ses.mu.Unlock()
		return false
	}
	if len(p.sent) == 1 {
		p.setDeadlines()
	} else {
		p.conn.SetWriteDeadline(p.clockStart(r.at).Add(ses.s.o.clientTimeout())) //nolint:errcheck // Write reports it
	}
	ses.mu.Unlock()

	if err := ses.s.o.Owner(); err != nil { // I8: the last moment to know
		ses.fail(err)
		return false
	}
	killpoint.Hit("kafka.send")
	if _, err := p.conn.Write(*buf); err != nil {
		ses.mu.Lock()
		p.fail(err)
		ses.mu.Unlock()
		return false
	}
	return true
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
		if need -= l.queuedBytes; need <= 0 {
			return true
		}
	}
	return false
}

// wakeForBacklog wakes the senders that were waiting for more messages. Caller holds mu.
func (ses *session) wakeForBacklog() {
	if ses.bytes.Load() < ses.s.o.pipelineBytes {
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
	for size < b.ses.s.o.RequestBytes && b.hasReady() {
		l := b.ready[0]
		if size += len(l.t.name) + batchOverhead; len(r.batches) > 0 && !l.nextFits(limit-size) {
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
	slices.SortFunc(r.batches, func(x, y *batch) int {
		if x.l.t != y.l.t {
			return strings.Compare(x.l.t.name, y.l.t.name)
		}
		return int(x.l.partition) - int(y.l.partition)
	})
	return r
}

// setDeadlines starts the clock for the oldest request. Caller holds mu.
func (p *pipe) setDeadlines() {
	var t time.Time
	if len(p.sent) > 0 {
		t = p.clockStart(time.Now()).Add(p.b.ses.s.o.clientTimeout())
	}
	// Also for writes, because a pipelined request waits for the same broker.
	p.conn.SetDeadline(t) //nolint:errcheck // a broken connection shows in read
}

// fail notes why the connection is of no more use. Caller holds mu.
func (p *pipe) fail(err error) {
	p.err = cmp.Or(p.err, err)
	p.b.signal()
}

// read handles the answers, which come in the order of the requests.
func (p *pipe) read() {
	var frame []byte
	for {
		var err error
		if frame, err = p.conn.ReadFrame(frame); err == nil {
			err = p.handle(frame)
		}
		if cap(frame) > 1<<20 {
			frame = nil
		}
		if err != nil {
			p.b.ses.mu.Lock()
			p.fail(err)
			p.b.ses.mu.Unlock()
			return
		}
	}
}

// handle takes one answer in.
func (p *pipe) handle(frame []byte) error {
	ses := p.b.ses
	ses.mu.Lock()
	if len(p.sent) == 0 {
		ses.mu.Unlock()
		return errors.New("kafka: unsolicited response")
	}
	r := p.sent[0]
	if corr := int32(binary.BigEndian.Uint32(frame[4:])); corr != r.corr {
		ses.mu.Unlock()
		return fmt.Errorf("kafka: out-of-order response (correlation id %d, not %d)", corr, r.corr)
	}
	killpoint.Hit("kafka.answer") // under the lock: nothing else is sent meanwhile
	// All answers are read before any takes effect: a torn response counts as none.
	next, n := 0, 0
	err := wire.ParseProduce(frame[8:], p.version, func(a wire.ProduceResult) error {
		next = r.find(&a, next)
		if next < 0 || r.batches[next].answered {
			return fmt.Errorf("kafka: unexpected partition %s/%d in a Produce response", a.Topic, a.Partition)
		}
		r.batches[next].answered = true
		n++
		return nil
	})
	if err == nil && n != len(r.batches) {
		err = fmt.Errorf("kafka: the Produce response covers %d of %d partitions", n, len(r.batches))
	}
	if err != nil {
		ses.mu.Unlock()
		return err
	}
	p.lastSilence = p.silence()
	p.answeredAt = time.Now()
	p.sent = slices.Delete(p.sent, 0, 1)
	p.throttle(wire.ProduceThrottle(frame))
	p.setDeadlines()
	p.b.limit.answered(r)
	p.b.setErr(nil)

	var fatal error
	next = 0
	_ = wire.ParseProduce(frame[8:], p.version, func(a wire.ProduceResult) error { // cannot fail: it has just not failed
		next = r.find(&a, next)
		bt := r.batches[next]
		acked, err := ses.settle(bt, &a)
		if acked {
			r.acked = append(r.acked, bt)
		}
		fatal = cmp.Or(fatal, err)
		return nil
	})
	if len(p.b.ready) > 0 || !p.conn.Expires.IsZero() { // otherwise the sender has nothing to do
		p.b.signal()
	}
	ended, rest := ses.err, []wire.Entry(nil)
	if ended != nil { // fail has been there before these came back to their lanes
		for _, bt := range r.batches {
			rest = bt.l.drain(rest)
		}
	}
	ses.mu.Unlock()

	for _, bt := range r.acked {
		ses.acknowledged(bt)
	}
	ses.done(rest, ended)
	if fatal != nil {
		ses.fail(fatal)
	}

	ses.mu.Lock()
	for _, bt := range r.acked {
		ses.recycle(bt)
	}
	p.reuse(r)
	ses.mu.Unlock()
	return nil
}

// reuse keeps r for another use. Caller holds mu.
func (p *pipe) reuse(r *request) {
	clear(r.batches)
	clear(r.acked)
	r.batches, r.acked = r.batches[:0], r.acked[:0]
	p.free = append(p.free, r)
}

// find returns the index of the batch that a answers, looking from hint on; -1: none.
func (r *request) find(a *wire.ProduceResult, hint int) int {
	for i := range r.batches {
		k := (hint + i) % len(r.batches)
		if l := r.batches[k].l; l.partition == a.Partition && l.t.name == string(a.Topic) {
			return k
		}
	}
	return -1
}

// settle applies the broker's answer to a batch: it is acknowledged, or goes back
// to its lane; then an error returned ends the session. Caller holds mu.
func (ses *session) settle(bt *batch, a *wire.ProduceResult) (acked bool, fatal error) {
	l := bt.l
	if l.seq != nil {
		if err := l.recordResponse(bt, a); err != nil {
			ses.putBack(bt, err)
			return false, err
		}
	}
	switch {
	case a.Code == wire.CodeNoError || a.Code == wire.CodeDuplicate:
		l.answered(false)
		l.noteStored(a.Offset)
		l.noteConfirmed(bt, a)
		if l.first < 0 {
			l.first = a.Offset
		}
		// The mark covers all earlier messages, so none of them may be in doubt.
		if l.t.confirmed != nil && (len(l.retry) == 0 || l.retry[0].first > bt.first) {
			m := bt.entries[len(bt.entries)-1].Message
			l.t.confirmed[l.partition] = mark{m.Sequence, m.SubIndex, true}
		}
		if l.err != nil && len(l.retry) == 0 {
			l.trouble(nil)
		}
		l.attempts = attempts{}
		l.poke()
		return true, nil

	case a.Code == wire.CodeMessageTooLarge || a.Code == wire.CodeRecordListTooLarge:
		return false, ses.tooLarge(bt)

	case a.Code == wire.CodeOutOfOrder && !l.draining && len(bt.wholes) > 0:
		l.rejoin(bt)
		ses.putBack(bt, l.err)
		l.poke()
		return false, nil

	// While an earlier batch awaits a retry, later in-flight batches of the lane
	// are expected to be out of order.
	case wire.Retriable(a.Code) || a.Code == wire.CodeOutOfOrder && l.draining || l.seq != nil && disagrees(a.Code):
		err := ses.answerError(bt, a)
		ses.putBack(bt, err)
		l.pause(l.attempts.nextQuick(a.Code == wire.CodeNotEnoughReplicas || a.Code == wire.CodeConcurrentTxns))
		ses.s.retrier.failed("produce", err)
		if wire.MovesLeader(a.Code) {
			ses.lookUp(l.t.name)
		}
		l.poke()
		return false, nil
	}
	err := ses.answerError(bt, a)
	ses.putBack(bt, err)
	return false, err
}

func (ses *session) answerError(bt *batch, a *wire.ProduceResult) error {
	err := fmt.Errorf("kafka: topic %s partition %d: %w", bt.l.t.name, bt.l.partition, &Error{Code: a.Code, Message: string(a.Message)})
	switch a.Code {
	case wire.CodeNotEnoughReplicas, 20:
		err = errcode.KafkaReplicasUnavailable.Errorf("%w: fewer in-sync replicas than min.insync.replicas; fix: start the missing brokers", err)
	case wire.CodeInvalidRecord, wire.CodeCorruptMessage:
		if slices.ContainsFunc(bt.entries, func(e wire.Entry) bool { return e.Message.Key == nil }) {
			if a.Code == wire.CodeInvalidRecord {
				bt.l.t.compacted.Store(true) // the policy has changed, or cannot be read
			}
			err = errcode.KafkaCompactedTopic.Errorf("%w: a compacted topic rejects messages without a key, such as DDL statements and rows of a table without a key; fix: %s", err, ses.s.topicAdmin.compactionRemedy(bt.l.t.name))
		}
	case wire.CodeOutOfOrder, wire.CodeUnknownProducer:
		if bt.l.seq != nil && !bt.l.draining {
			err = errcode.KafkaSequenceRejected.Errorf("%w; fix: wait a minute for the sink to synchronize; then, %s", err, lostRemedy)
		}
	}
	return ses.s.topicAdmin.explainPartitionError(bt.l.t.name, err)
}

// putBack returns an unacknowledged batch to its lane. After the session's end,
// the caller of fail or giveBack fails it instead. Caller holds mu.
func (ses *session) putBack(bt *batch, err error) {
	l := bt.l
	if l.seq != nil {
		bt.time = 0 // keep the stored part; rebatch and restamp the rest
	}
	ses.retries.Add(1)
	l.answered(true)
	l.putBack(bt)
	l.trouble(err)
}

// tooLarge halves a batch that the broker refused for its size. The broker has
// not counted its sequences, so the halves take them. Caller holds mu.
func (ses *session) tooLarge(bt *batch) error {
	l := bt.l
	size := bt.encoded
	l.answered(true)
	if len(bt.entries) > 1 {
		// Start later batches smaller, so that they do not fail the same way.
		l.t.batchBytes = max(min(l.t.batchBytes, bt.size()/2), 1024)
		l.halve(bt)
		l.putBack(bt)
		ses.retries.Add(1)
		l.poke()
		return nil
	}
	l.putBack(bt)
	if l.inflight > 0 {
		return nil // it is sent again alone; see lane.oversized
	}
	return ses.recordTooLarge(bt, size)
}

// roundUp returns a power of two with room for n and some growth.
func roundUp(n int) int {
	p := 1 << 20
	for p < n+n/4 {
		p <<= 1
	}
	return p
}

// giveBack returns in-flight batches to their lanes, or fails them if the
// session has ended.
func (p *pipe) giveBack() {
	ses := p.b.ses
	ses.mu.Lock()
	sent := p.sent
	p.sent = nil
	p.b.pipe = nil
	if ses.err == nil && len(sent) > 0 {
		err := p.err
		if err == nil || errors.Is(err, io.EOF) {
			err = errors.New("connection closed")
		}
		err = errcode.KafkaUnreachable.Errorf("kafka: broker %d (%s): %w", p.b.id, p.conn.Addr, p.b.noteCut(sent[0], err))
		var lanes []*lane
		for _, r := range sent {
			for _, bt := range r.batches {
				ses.putBack(bt, err)
				if bt.l.inflight == 0 { // its last one
					lanes = append(lanes, bt.l)
				}
			}
		}
		for _, l := range lanes {
			// At once the first time: brokers close idle connections.
			if delay := l.attempts.next(); l.attempts.n > 1 {
				l.pause(delay)
			}
			ses.s.retrier.failed("produce", err)
			ses.lookUp(l.t.name)
			l.poke()
		}
		ses.mu.Unlock()
		return
	}
	err := ses.err
	ses.mu.Unlock()
	for _, r := range sent {
		for _, bt := range r.batches {
			ses.done(bt.entries, err)
		}
	}
}
