package wire

import (
	"fmt"
)

// dropConnection forgets the connection; unconfirmed messages are queued again. p.mu is held.
func (p *Producer) dropConnection() {
	p.conn = nil
	p.ready = false
	p.sent = 0
	p.skipped = 0
	p.probe = -1
	p.alone = false
	p.entries.Clear()
	if p.probeTimer != nil {
		p.probeTimer.Stop()
		p.probeTimer = nil
	}
}

// restart reopens the producer although connection n is still up.
func (p *Producer) restart(n *conn, why error) {
	p.mu.Lock()
	if p.conn != n || p.state != open {
		p.mu.Unlock()
		return
	}
	id := p.id
	p.mu.Unlock()
	p.leave(n, id, why, func() {
		// The name has to be free before it is taken again.
		ctx, cancel := p.c.bound(p.ctx)
		defer cancel()
		request := p.c.ids.Add(1)
		n.request(ctx, "closing a producer on", p.o.Topic, cmdCloseProducer, request, closeBody(id, request))
	})
	n.unregister(id)
}

// closedByBroker deals with CLOSE_PRODUCER: the topic moves, or another producer has fenced us out.
func (p *Producer) closedByBroker(n *conn, id uint64) {
	n.unregister(id)
	p.leave(n, id, fmt.Errorf("broker %s has closed the producer", n.addr.broker), nil)
}

// lost handles a dead connection.
func (p *Producer) lost(n *conn, why error) {
	p.mu.Lock()
	id := p.id
	p.mu.Unlock()
	p.leave(n, id, why, func() { <-n.done })
}

// leave releases n, runs before, and reopens the producer.
func (p *Producer) leave(n *conn, id uint64, why error, before func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conn != n || p.id != id {
		return
	}
	p.dropConnection()
	if p.state != open {
		return
	}
	p.state = opening
	p.c.recordError(why)
	wait := newBackoff()
	for range min(p.reopens, 10) { // the link comes back, and the next entry is refused again
		wait.Next()
	}
	p.reopens++
	hurry := p.reopens == 1
	p.wg.Go(func() {
		if before != nil {
			before()
		}
		if hurry || wait.Wait(p.ctx) == nil {
			p.reopen()
		}
	})
}

// reopen ends when the producer is open again, has failed or is closed.
func (p *Producer) reopen() {
	for wait := newBackoff(); ; {
		if p.o.Requires != "" {
			if _, err := p.c.ExistingPartitions(p.ctx, p.o.Requires); Code(err) == CodeTopicNotFound {
				p.fail(-1, err)
				return
			}
		}
		err := p.openAtBroker(p.ctx)
		if err == nil || p.ctx.Err() != nil {
			return
		}
		p.c.recordError(err)
		if code := Code(err); Spent(err) || Forgotten(err) || code == CodeProducerFenced || code == CodeTopicTerminated {
			p.mu.Lock()
			id := int64(-1)
			switch {
			case Spent(err):
				id = p.refused
			case p.queue.Len() > 0:
				id = p.queue.Slot(0).ID
			}
			p.mu.Unlock()
			p.fail(id, err)
			return
		}
		if wait.Wait(p.ctx) != nil {
			return
		}
	}
}
