package wire

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const promptAnswer = 200 * time.Millisecond

// Paused reports whether a broker ignores one of the client's connections while it answers a new one.
func (c *Client) Paused(ctx context.Context) bool {
	return c.PausedDuring(ctx, func() bool { return true })
}

// PausedDuring is like Paused, but the connection must also stay silent until work has succeeded.
// A broker that is only slow, as after a restart, answers a ping before it finishes other work.
func (c *Client) PausedDuring(ctx context.Context, work func() bool) bool {
	for _, n := range c.connections() {
		before := n.received.Load()
		if !n.silentFor(ctx, promptAnswer) {
			continue
		}
		began := time.Now()
		other, _, err := c.connect(ctx, n.addr)
		if err != nil {
			continue
		}
		other.nc.Close()
		if n.silentFor(ctx, promptAnswer+time.Since(began)) {
			return work() && n.received.Load() == before && !n.dead.Load()
		}
	}
	return false
}

func (c *Client) connections() (all []*conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.pool {
		select {
		case s.sem <- struct{}{}:
			if s.n != nil {
				all = append(all, s.n)
			}
			<-s.sem
		default: // it is dialing
		}
	}
	return all
}

// silentFor sends a ping, and reports whether a live connection receives nothing for that long.
func (n *conn) silentFor(ctx context.Context, wait time.Duration) bool {
	if n.dead.Load() {
		return false
	}
	before := n.received.Load()
	n.send(cmdPing, nil)
	return retry.Sleep(ctx, wait) == nil && n.received.Load() == before
}
