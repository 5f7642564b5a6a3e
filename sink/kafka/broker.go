package kafka

import (
	"slices"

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

	// Guarded by the session's mu. A lane that moves to another leader or runs empty is not
	// removed from ready and unknown at once. Their readers skip it.
	addr    string
	ready   []*lane // have a batch to send
	unknown []*lane // must find out what their partition holds before they send
	pipe    *pipe   // nil: not connected
	err     error   // why it cannot be reached or does not answer

	fewReady  [16]*lane // backs a short ready, so that a small request allocates nothing
	limit     requestLimit
	throttles int // periods under a quota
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
