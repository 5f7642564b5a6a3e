package wire

import (
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
)

// wakeWriter puts p into its connection's list unless it is there. p.mu is held.
func (p *Producer) wakeWriter() {
	if p.conn != nil && !p.ready && p.queue.Len() > 0 && !p.batchGrows() {
		p.ready = true
		p.conn.enqueue(p)
	}
}

// batchGrows reports that the writer would only find the next batch still too small. A receipt
// ends that, at the latest. p.mu is held.
func (p *Producer) batchGrows() bool {
	hasRoom := p.batchRoom > 0 && p.queue.Len()-p.sent < batchMessages
	return hasRoom && p.entries.Len() >= smallInFlight
}

// plan is what a producer sends in one turn.
type plan struct {
	msgs    []Message
	entries []planned
}

// plan chooses the entries of a turn and counts them as sent. p.mu is held.
func (p *Producer) plan(l *plan) {
	for p.sent == p.skipped && p.sent < p.queue.Len() && p.queue.Slot(p.sent).ID <= p.last {
		p.skipped++
		p.sent++
	}
	p.batchRoom = 0
	bytes := 0
	for p.sent < p.queue.Len() {
		if p.alone && p.entries.Len() > 0 {
			break
		}
		p.alone = false
		if bytes >= turnBytes || len(l.msgs) >= turnMessages {
			p.ready = true
			p.conn.enqueue(p) // others first
			return
		}
		n, size := 1, p.queue.Slot(p.sent).Size
		if p.o.Batching {
			if n, size = p.batch(); n == 0 {
				break
			}
		}
		first := p.queue.Slot(p.sent).ID
		for i := range n {
			l.msgs = append(l.msgs, p.queue.At(p.sent+i))
		}
		l.entries = append(l.entries, planned{n})
		p.entries.Push(entry{first, p.queue.Slot(p.sent + n - 1).ID, n, size})
		p.sent += n
		bytes += size
	}
	if p.skipped > 0 && p.entries.Len() == 0 && p.probe < 0 && p.probeTimer == nil {
		m := p.queue.At(p.skipped - 1)
		p.probe = m.ID
		l.msgs = append(l.msgs, m)
		l.entries = append(l.entries, planned{1})
	}
}

type planned struct{ n int }

func (l *plan) clear() {
	clear(l.msgs)
	l.msgs, l.entries = l.msgs[:0], l.entries[:0]
}

// fill writes what p has to send now. It is called by n's writer only.
func (p *Producer) fill(n *conn, w *composer, l *plan) {
	if id, err := p.compose(n, w, l); err != nil {
		p.fail(id, err) // I3: nothing after it is sent, so its id is not used up
	}
}

// awaitTurn returns when the writer's current turn has ended, if there is one.
//
// The writer reads the sources of messages without p.mu, so that compression does not
// block Send. Their owner reuses them as soon as they are done. For example, a session may
// fail and complete message 7 while the writer is copying it. The broker would then store
// another row under that ID. So whoever releases a message first excludes it from later turns,
// under p.mu, and then waits here.
func (p *Producer) awaitTurn() {
	p.composing.Lock()
	defer p.composing.Unlock()
}

// compose performs one turn. With an error, it returns the ID of the entry that cannot be sent.
func (p *Producer) compose(n *conn, w *composer, l *plan) (int64, error) {
	p.composing.Lock()
	defer p.composing.Unlock()
	l.msgs, l.entries = l.msgs[:0], l.entries[:0]
	p.mu.Lock()
	p.ready = false
	if p.conn != n || p.state != open || p.stopped {
		p.mu.Unlock()
		return -1, nil
	}
	p.plan(l)
	if len(l.msgs) > 0 {
		p.turnFrom = l.msgs[0].ID
	}
	id := p.id
	p.mu.Unlock()
	killpoint.Hit("wire.send")
	now := time.Now().UnixMilli()
	at := 0
	for _, e := range l.entries {
		msgs := l.msgs[at : at+e.n]
		at += e.n
		size, err := w.entry(p, id, msgs, now, n.maxMessage)
		if err == nil && size > n.maxMessage {
			err = &Error{Code: CodeNotAllowed, Op: "sending to", Topic: p.o.Topic, Broker: n.addr.broker,
				Message: fmt.Sprintf("an entry of %d bytes exceeds the broker's maxMessageSize of %d", size, n.maxMessage)}
		}
		if err != nil {
			return msgs[0].ID, err
		}
	}
	return -1, nil
}

// batch returns how many messages the next entry takes, and their size; 0 if it has to
// wait. p.mu is held.
func (p *Producer) batch() (n, size int) {
	waiting := p.queue.Len() - p.sent
	if p.border {
		// I7: nothing but one message alone proves that no entry of an older
		// connection comes after it.
		if p.entries.Len() > 0 {
			return 0, 0
		}
		p.alone = true
		return 1, p.queue.Slot(p.sent).Size
	}
	first := p.queue.Slot(p.sent)
	metadata := len(p.fixedFields) + entryKeySize(first.Source) + 64
	limit := min(p.batchCap, max(firstBatch, 2*p.largest), p.conn.maxMessage-metadata)
	full, version := false, first.SchemaVersion
	for n < waiting && n < batchMessages {
		m := p.queue.Slot(p.sent + n)
		s := m.Size
		if n > 0 && (size+s > limit || m.SchemaVersion != version) {
			full = true
			break
		}
		size += s
		n++
	}
	if p.entries.Len() >= smallInFlight && n < batchMessages && !full {
		p.batchRoom = limit - size
		return 0, 0 // it grows until a receipt comes
	}
	if size > p.largest {
		// I3: a topic's own limit shows only when it refuses; nothing may follow then.
		if p.entries.Len() > 0 {
			return 0, 0
		}
		p.alone = true
	}
	return n, size
}
