package pulsar

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/cancelable"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

const (
	operationTimeout = 10 * time.Second

	drainQuiet = 500 * time.Millisecond // without receipts: none is to be expected
	drainMost  = 5 * time.Second
)

// client is the backend that uses [Library]. The library's calls take no context,
// so each runs in a goroutine that close waits for. The library hides the
// broker's progress, the topic's current producer and the reason why a topic is
// missing, so these are queried over the wire protocol.
type client struct {
	inspector
	s  *Sink
	c  LibraryClient
	wg sync.WaitGroup

	begun    time.Time
	answered atomic.Int64 // when a message was last done, since begun
	drained  atomic.Int64 // first close of a producer with in-flight messages, relative to begun; 0: never

	view sink.Message // reused by prepare
}

func newClient(s *Sink) (backend, error) {
	o := &s.opt
	wireClient, err := o.wireClient()
	if err != nil {
		return nil, err
	}
	c, err := Library.NewClient(LibraryOptions{Options: o, Name: o.producerName(), Tokens: o.tokens(), Timeout: o.timeout(), TokenTimeout: operationTimeout, MaxPending: laneMessages})
	if err != nil {
		wireClient.Close()
		return nil, errcode.PulsarOptions.Errorf("pulsar: %s: %w", o.URL, err)
	}
	return &client{s: s, c: c, inspector: inspector{wireClient, o.producerName()}, begun: time.Now()}, nil
}

// call runs f and returns its result, or ctx's error when that ends first; then
// what f returns later goes to drop.
func call[T any](ctx context.Context, wg *sync.WaitGroup, f func() (T, error), drop func(T)) (T, error) {
	wg.Add(1)
	v, err := cancelable.Call(ctx, f, func(v T, unclaimed bool) {
		defer wg.Done()
		if unclaimed && drop != nil {
			drop(v)
		}
	})
	if err != nil && err != ctx.Err() {
		err = flat{err}
	}
	return v, err
}

func (c *client) prepare(e *entry) {
	e.message = Library.NewMessage(e.m.Decode(&c.view), new(e.id))
	c.view.Value = nil // I9: it may be large
}

func (c *client) open(ctx context.Context, topic string, r wire.Receiver) (producer, int64, error) {
	// The topic is taken over as the other backend does it, and given to the client.
	first, err := c.wire.Open(ctx, c.s.exclusive(topic), make(wire.Outcome, 1))
	if err != nil {
		return nil, 0, err
	}
	c.s.opened.Store(topic, true)
	last := first.LastSequenceID()
	first.Close()
	cp := &clientProducer{c: c, topic: topic, r: r, gone: make(chan struct{}), closed: make(chan struct{}), idle: make(chan struct{}, 1)}
	cp.confirmed.Store(-1)
	p, err := call(ctx, &c.wg,
		func() (LibraryProducer, error) { return c.c.NewProducer(topic, cp.reconnecting, cp.done) },
		func(p LibraryProducer) {
			cp.p = p
			cp.close()
		})
	if err != nil {
		return nil, 0, err
	}
	cp.p = p
	return cp, last, nil
}

func (c *client) deduplicates(ctx context.Context, topic string) (bool, error) {
	return call(ctx, &c.wg, func() (bool, error) { return c.c.Deduplicates(ctx, topic) }, nil)
}

func (c *client) lastError() error { return c.c.LastError() }

func (c *client) close() {
	c.wg.Wait()
	c.c.Close()
	c.wire.Close()
}

type clientProducer struct {
	c         *client
	topic     string
	p         LibraryProducer
	r         wire.Receiver
	confirmed atomic.Int64
	pending   atomic.Int64           // messages that are not done
	refusal   atomic.Pointer[string] // why the client closes itself; it reports that only to pending messages
	gone      chan struct{}          // closed first
	closed    chan struct{}          // closed when the client's producer is

	// The client checks for a closed producer only before it reconnects. Closing
	// during a reconnect would hold the topic forever, so closing waits for the
	// connection.
	mu         sync.Mutex
	connecting bool
	idle       chan struct{} // holds one when a link was made or given up
}

// done is the producer's [Receipt].
func (p *clientProducer) done(id int64, at wire.Position, duplicate bool, err error) {
	p.pending.Add(-1)
	p.c.answered.Store(int64(time.Since(p.c.begun)))
	if err != nil {
		p.connects(false) // it has closed itself
		if cause := p.refusal.Load(); cause != nil && errors.Is(err, Library.ErrClosed) {
			err = fmt.Errorf("%w, after %s", err, *cause)
		}
		p.r.Failure(id, err)
		return
	}
	p.confirmed.Store(id)
	if l, ok := p.r.(*lane); ok {
		l.StoredAt(at)
	}
	p.r.Receipt([]int64{id}, duplicate)
}

// connects notes that the client begins to make a link, or has ended that.
func (p *clientProducer) connects(now bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.connecting == now {
		return
	}
	p.connecting = now
	if now {
		select {
		case <-p.idle: // of an earlier one
		default:
		}
	} else {
		p.idle <- struct{}{}
	}
}

// reconnecting is called by the client when a link is lost, before it makes a new one and sends again.
func (p *clientProducer) reconnecting() Backoff {
	p.resume()
	return &reconnect{p: p, b: newBackoff()}
}

// resume returns when the client may make a link, or must see that the producer is closed.
func (p *clientProducer) resume() {
	select {
	case <-p.gone:
	default:
		p.awaitRecovery()
	}
	p.connects(true)
	select {
	case <-p.gone:
		p.connects(false)
		<-p.closed
	default:
	}
}

// awaitRecovery blocks until the topic is free and the broker is known to
// remember the confirmed ID, or the producer is closed. Resending earlier could
// duplicate.
func (p *clientProducer) awaitRecovery() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		select {
		case <-p.gone:
			cancel()
		case <-ctx.Done():
		}
	}()
	begun := time.Now()
	for wait := newBackoff(); ; {
		err := p.verify(ctx)
		code := wire.Code(err)
		switch {
		case err == nil:
			p.refusal.Store(nil)
			return
		case code == wire.CodeTopicNotFound, code == wire.CodeTopicTerminated: // the client knows what that means
			p.refusal.Store(new(err.Error()))
			return
		case wire.Forgotten(err), isFenced(err.Error()) && time.Since(begun) > staleConnectionTimeout:
			p.r.Failure(-1, err)
			<-p.gone
			return
		case ctx.Err() == nil:
			p.c.c.Warnf("%w", err) // lets the watchdog report the cause
		}
		if wait.Wait(ctx) != nil {
			return
		}
	}
}

// verify briefly opens the topic as its only producer, in a mode that leaves
// the topic epoch unchanged.
func (p *clientProducer) verify(ctx context.Context) error {
	o := p.c.s.exclusive(p.topic)
	o.Access, o.Takeover = wire.Shared, nil
	first, err := p.c.wire.Open(ctx, o, make(wire.Outcome, 1))
	if err != nil {
		return err
	}
	last, confirmed := first.LastSequenceID(), p.confirmed.Load()
	first.Close()
	if o.Deduplicates && last < confirmed {
		return wire.Forgot(p.topic, o.Name, last, confirmed)
	}
	return nil
}

func (p *clientProducer) expect(id int64) { p.confirmed.Store(id) }

// stop implements producer. The client has its own copies.
func (p *clientProducer) stop() {}

func (p *clientProducer) send(entries []entry) {
	for i := range entries {
		p.sendOne(&entries[i])
	}
}

func (p *clientProducer) sendOne(e *entry) {
	defer func() {
		// A producer that closes itself (fenced, topic gone) closes a channel that
		// Send may be about to write to.
		if r := recover(); r != nil {
			p.pending.Add(-1)
			p.connects(false)
			p.r.Failure(e.id, fmt.Errorf("the producer closed during a send: %v", r))
		}
	}()
	p.pending.Add(1)
	p.p.Send(e.message)
}

// drain waits for receipts of in-flight messages while they keep arriving. If
// the client reads a receipt while failing that message on close, it panics or
// credits it to another message (I3).
func (p *clientProducer) drain() {
	c := p.c
	for p.pending.Load() > 0 {
		now := int64(time.Since(c.begun))
		c.drained.CompareAndSwap(0, now)
		first := c.drained.Load()
		if now-max(first, c.answered.Load()) >= int64(drainQuiet) || now-first >= int64(drainMost) {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

func (p *clientProducer) close() {
	close(p.gone)
	p.mu.Lock()
	wait := p.connecting
	p.mu.Unlock()
	if wait {
		// A producer that closes itself with nothing pending gives no signal.
		// Reconnecting takes one lookup and one request.
		select {
		case <-p.idle:
		case <-time.After(2 * operationTimeout):
		}
	}
	p.drain()
	p.p.Close()
	close(p.closed)
}

// reconnect is the wait between a producer's attempts to connect again: our own, but
// of the client's type. Its default goes up to a minute.
type reconnect struct {
	p *clientProducer
	b retry.Backoff
}

func (r *reconnect) Next() time.Duration {
	r.p.connects(false)
	r.p.resume()
	return r.b.Next()
}

// IsMaxBackoffReached only feeds a client metric that the sink does not export.
func (r *reconnect) IsMaxBackoffReached() bool { return false }

// Reset is called once the connection is established.
func (r *reconnect) Reset() {
	r.p.connects(false)
	r.b.Reset()
}

// flat is an error on one line; the client joins its errors with line ends.
type flat struct{ error }

func (f flat) Error() string { return strings.ReplaceAll(f.error.Error(), "\n", "; ") }
func (f flat) Unwrap() error { return f.error }
