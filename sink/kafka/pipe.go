package kafka

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// pipe is one connection to a broker with the requests in flight, oldest first.
//
// One goroutine sends (pipe_send.go), and another reads the answers (pipe_receive.go). Both decide
// under the session's mutex, and do their encoding, I/O and callbacks without it. A batch always
// has one owner: its lane, the sender while it encodes, or sent. It leaves sent with its answer,
// or through giveBack once both goroutines have ended. So each message completes exactly once.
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
	batches []*producerBatch
	acked   []*producerBatch // of batches, when the answer is taken in
	size    int
	corr    int32
	at      time.Time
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

// setDeadlines starts the clock for the oldest request. Caller holds mu.
func (p *pipe) setDeadlines() {
	var t time.Time
	if len(p.sent) > 0 {
		t = p.clockStart(time.Now()).Add(p.b.ses.s.o.clientTimeout())
	}
	// Also for writes, because a pipelined request waits for the same broker.
	p.conn.SetDeadline(t) //nolint:errcheck // a broken connection shows in read
}

// usable reports that neither the connection nor the session has failed. Caller holds mu.
func (p *pipe) usable() bool { return p.err == nil && p.b.ses.err == nil }

// disconnect is fail for a caller that does not hold mu.
func (p *pipe) disconnect(err error) {
	p.b.ses.mu.Lock()
	defer p.b.ses.mu.Unlock()
	p.fail(err)
}

// fail notes why the connection is of no more use. Caller holds mu.
func (p *pipe) fail(err error) {
	p.err = cmp.Or(p.err, err)
	p.b.signal()
}

// giveBack returns in-flight batches to their lanes, or fails them if the
// session has ended.
func (p *pipe) giveBack() {
	ses := p.b.ses
	ses.mu.Lock()
	sent := p.sent
	ended := ses.err
	p.sent = nil
	p.b.pipe = nil
	if ended == nil && len(sent) > 0 {
		p.requeue(sent)
		sent = nil
	}
	ses.mu.Unlock()
	for _, r := range sent {
		for _, bt := range r.batches {
			ses.done(bt.entries, ended)
		}
	}
}

// requeue schedules unanswered requests for another connection. Caller holds mu.
func (p *pipe) requeue(sent []*request) {
	ses := p.b.ses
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
	ses.s.retrier.failed("produce", err)
	for _, l := range lanes {
		// The first retry does not wait, because brokers close idle connections.
		delay := l.attempts.next()
		if l.attempts.n > 1 {
			l.pause(delay)
		}
		ses.lookUp(l.t.name)
		l.poke()
	}
}
