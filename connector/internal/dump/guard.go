package dump

import (
	"context"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
)

// Guard is the reading side of a dump connection. The deadline runs while we
// wait for bytes and at no other time: back-pressure must not look like a lost link.
type Guard struct {
	nc     net.Conn
	client *Client
	ctx    context.Context
	bytes  *atomic.Int64 // may be nil

	// Idle, if set, runs before each wait and after each wake. It reports whether it
	// did any work, which does not count toward the timeout.
	Idle  func() (bool, error)
	woken atomic.Bool

	linger *lingering // nil without LingerFor

	gtids    string // of the request, for which the server must search; may be empty
	received int64
	pausesAt int64 // the value of received at which the same request timed out before
}

func (g *Guard) expectSearch(gtids event.GTIDSet) {
	g.gtids = gtids.String()
	known := &g.client.searches
	known.locked(func() {
		if known.silent.gtids == g.gtids {
			g.pausesAt = known.silent.bytes
		}
	})
}

func (g *Guard) Read(p []byte) (n int, err error) {
	c := g.client
	if g.gtids != "" && (g.received == 0 || g.received == g.pausesAt) {
		err = c.search(func(limit time.Duration) error {
			n, err = g.readWithin(p, limit)
			return err
		})
	} else {
		n, err = g.readWithin(p, c.ReadTimeout)
	}
	if n > 0 {
		silence.Progress(g.ctx)
	}
	g.received += int64(n)
	if errors.Is(err, os.ErrDeadlineExceeded) && g.gtids != "" {
		c.searches.locked(func() { c.searches.silent = silentDump{g.gtids, g.received} })
	}
	return n, err
}

func (g *Guard) readWithin(p []byte, timeout time.Duration) (int, error) {
	now := time.Now()
	for until := now.Add(timeout); ; now = time.Now() {
		if g.Idle != nil {
			g.woken.Store(false)
			if worked, err := g.Idle(); err != nil {
				return 0, err
			} else if worked {
				until = until.Add(time.Since(now))
			}
		}
		// This overwrites the deadline of an earlier cancellation or wake, so check both.
		_ = g.nc.SetReadDeadline(until)
		if err := g.ctx.Err(); err != nil {
			return 0, err
		}
		if g.woken.Load() {
			continue
		}
		wait := stuck.Wait(g.ctx) // for the binlog
		n, err := g.receive(p)
		wait.End()
		if g.bytes != nil {
			g.bytes.Add(int64(n))
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) || g.ctx.Err() != nil {
			return n, err
		}
		if n == 0 && time.Now().Before(until) {
			continue // interrupted
		}
		return n, errcode.SourceUnreachable.Errorf("no event or heartbeat from %s for %v: %w", g.nc.RemoteAddr(), timeout, err).WithFix("check the network and the server")
	}
}

// Wake ends the wait for bytes, without any harm. It may be called from any goroutine.
func (g *Guard) Wake() {
	g.woken.Store(true)
	g.interrupt()
}

func (g *Guard) interrupt() { _ = g.nc.SetReadDeadline(time.Unix(1, 0)) }
