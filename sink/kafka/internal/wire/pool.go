package wire

import (
	"context"
	"sync"
	"time"

	"github.com/segmentio/kafka-go/protocol/apiversions"
)

const (
	probeAfter   = time.Second // of idleness, after which the broker may have closed a connection
	probeTimeout = 2 * time.Second

	// maxIdle is per broker. Searches, scans and topic creation can overlap, and
	// each connection that finds no room must be opened again.
	maxIdle = 4
)

// Pool keeps idle connections to each broker, because hosted services limit the
// rate of new connections. It is safe for concurrent use.
type Pool struct {
	d *Dialer

	mu     sync.Mutex
	idle   map[string][]idleConn // by address, oldest first
	closed bool
}

type idleConn struct {
	*Conn
	since time.Time
}

// NewPool returns an empty pool.
func NewPool(d *Dialer) *Pool { return &Pool{d: d, idle: map[string][]idleConn{}} }

// With lends f a connection to a broker. An error from f closes the connection.
func (p *Pool) With(ctx context.Context, addr string, f func(*Conn) error) (err error) {
	c := p.take(ctx, addr)
	if c == nil {
		if c, err = p.d.Dial(ctx, addr); err != nil {
			return err
		}
		c.Renewer = p.d // reading a partition can outlast a token
	}
	// A canceled request may still be setting the connection's deadline.
	if err = f(c); err != nil || ctx.Err() != nil || !p.keep(c) {
		c.Close()
	}
	return err
}

// take returns a working idle connection, or nil.
func (p *Pool) take(ctx context.Context, addr string) *Conn {
	c, found := p.takeNewest(addr)
	if !found {
		return nil
	}
	if time.Since(c.since) >= probeAfter {
		ctx, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		if _, err := c.exchange(ctx, &apiversions.Request{}, 0); err != nil {
			c.Close()
			return nil
		}
	}
	return c.Conn
}

func (p *Pool) takeNewest(addr string) (c idleConn, found bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := p.idle[addr]
	if len(idle) == 0 {
		return c, false
	}
	p.idle[addr] = idle[:len(idle)-1]
	return idle[len(idle)-1], true
}

func (p *Pool) keep(c *Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle[c.Addr]) == maxIdle || p.closed {
		return false
	}
	p.idle[c.Addr] = append(p.idle[c.Addr], idleConn{c, time.Now()})
	return true
}

// Disconnect closes the idle connections.
func (p *Pool) Disconnect() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, idle := range p.idle {
		for _, c := range idle {
			c.Close()
		}
	}
	clear(p.idle)
}

// Close is Disconnect, and closes lent connections when they return.
func (p *Pool) Close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.Disconnect()
}
