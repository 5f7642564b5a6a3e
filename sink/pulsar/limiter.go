package pulsar

import (
	"context"
	"sync"
)

// inFlightLimiter bounds the messages and bytes that are accepted and not done (I9).
type inFlightLimiter struct {
	maxMsgs, maxBytes int64

	mu          sync.Mutex
	msgs, bytes int64
	room        chan struct{} // closed when there may be room; nil without waiters
	idle        chan struct{} // closed when empty; nil without waiters
}

// load is an amount of messages.
type load struct{ msgs, bytes int64 }

func (l *load) add(e *entry) {
	l.msgs++
	l.bytes += e.size
}

// awaitRoom waits until a message of n bytes fits, or ctx or the session ends. It returns
// how much may enter, which remains true because only its caller lets messages enter.
func (g *inFlightLimiter) awaitRoom(ctx context.Context, ended <-chan struct{}, n int64) (load, error) {
	g.mu.Lock()
	for g.msgs > 0 && (g.msgs >= g.maxMsgs || g.bytes+n > g.maxBytes) {
		if g.room == nil {
			g.room = make(chan struct{})
		}
		room := g.room
		g.mu.Unlock()
		select {
		case <-room:
		case <-ended:
			return load{}, errEnded
		case <-ctx.Done():
			return load{}, ctx.Err()
		}
		g.mu.Lock()
	}
	defer g.mu.Unlock()
	return load{g.maxMsgs - g.msgs, g.maxBytes - g.bytes}, nil
}

// enter counts messages for which awaitRoom has found room.
func (g *inFlightLimiter) enter(l load) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.msgs += l.msgs
	g.bytes += l.bytes
}

// leave gives back what messages took.
func (g *inFlightLimiter) leave(l load) {
	g.mu.Lock()
	g.msgs -= l.msgs
	g.bytes -= l.bytes
	// A waiter is woken at three quarters: one switch for many messages.
	if g.room != nil && (g.msgs == 0 || g.msgs <= g.maxMsgs*3/4 && g.bytes <= g.maxBytes*3/4) {
		close(g.room)
		g.room = nil
	}
	if g.idle != nil && g.msgs == 0 {
		close(g.idle)
		g.idle = nil
	}
	g.mu.Unlock()
}

// wait returns when nothing is held, or ctx ends.
func (g *inFlightLimiter) wait(ctx context.Context) error {
	for {
		g.mu.Lock()
		if g.msgs == 0 {
			g.mu.Unlock()
			return nil
		}
		if g.idle == nil {
			g.idle = make(chan struct{})
		}
		idle := g.idle
		g.mu.Unlock()
		select {
		case <-idle:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (g *inFlightLimiter) held() (msgs, bytes int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.msgs, g.bytes
}
