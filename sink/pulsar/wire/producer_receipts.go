package wire

import (
	"fmt"
	"slices"
	"time"
)

// receipt deals with SEND_RECEIPT. It is called by n's reader only.
func (p *Producer) receipt(n *conn, r *reader, id uint64, seq int64, duplicate bool) {
	r.done = r.done[:0]
	p.mu.Lock()
	if p.conn != n || p.id != id || p.state != open {
		p.mu.Unlock()
		return
	}
	count := 0
	switch {
	case p.probe >= 0 && seq == p.probe:
		p.probe = -1
		p.probeWait.Reset()
		if !duplicate && p.queue.Slot(0).ID != seq {
			p.mu.Unlock()
			p.fail(seq, n.localError("sending to", p.o.Topic, fmt.Sprintf("the broker lost messages up to ID %d that it had accepted; %s", seq, stateLostSuffix)))
			return
		}
		for count < p.skipped && p.queue.Slot(count).ID <= seq {
			count++
		}
		p.skipped -= count
	case p.entries.Len() == 0 || p.entries.At(0).first != seq:
		p.mu.Unlock()
		p.restart(n, fmt.Errorf("receipt for ID %d is out of order", seq))
		return
	case duplicate && p.o.Batching:
		// What the broker has of a batch is not known by this: ask it.
		p.mu.Unlock()
		p.restart(n, fmt.Errorf("ID %d is in flight on an earlier connection", seq))
		return
	default:
		e := p.entries.Pop()
		count = p.skipped + e.n
		p.largest = max(p.largest, e.size)
		p.skipped = 0
		p.border = false
		p.alone = false
		p.checksums = 0
	}
	for range count {
		r.done = append(r.done, p.queue.Pop().ID)
	}
	p.sent -= count
	if count > 0 {
		p.confirmed = r.done[count-1]
		p.reopens = 0
	}
	last := p.last
	ofLatestTurn := p.confirmed >= p.turnFrom
	needsProbe := p.skipped > 0 && p.entries.Len() == 0
	if p.sent < p.queue.Len() || needsProbe {
		p.wakeWriter()
	}
	p.mu.Unlock()
	if ofLatestTurn {
		p.awaitTurn() // a faulty broker may confirm an entry that is still being written
	}
	if tracker, ok := p.r.(interface{ StoredAt(Position) }); ok && !duplicate {
		tracker.StoredAt(r.id.position())
	}
	duplicates := count
	if !duplicate {
		duplicates, _ = slices.BinarySearch(r.done, last+1)
	}
	if duplicates > 0 {
		p.r.Receipt(r.done[:duplicates], true)
	}
	if duplicates < count {
		p.r.Receipt(r.done[duplicates:], false)
	}
}

// sendError deals with SEND_ERROR. It is called by n's reader only.
func (p *Producer) sendError(n *conn, id uint64, seq int64, e *Error) {
	p.mu.Lock()
	if p.conn != n || p.id != id || p.state != open {
		p.mu.Unlock()
		return
	}
	if p.probe >= 0 && seq == p.probe && e.Code == CodePersistence {
		// Pushed but not yet persisted. A later receipt or another probe resolves
		// it.
		p.probe = -1
		p.probeTimer = time.AfterFunc(p.probeWait.Next(), p.probeAgain)
		p.mu.Unlock()
		return
	}
	// A batch is refused under its lowest or its highest id (MessagePublishContext.completed).
	aboutHead := p.entries.Len() > 0 && (p.entries.At(0).first == seq || p.entries.At(0).last == seq)
	if !aboutHead {
		p.mu.Unlock()
		p.restart(n, fmt.Errorf("error for ID %d is out of order: %w", seq, e))
		return
	}
	head := p.entries.At(0)
	switch {
	case e.Code == CodeNotAllowed && head.n > 1 && p.entries.Len() == 1:
		// Nothing of it is stored and nothing followed: cut it smaller.
		p.entries.Pop()
		p.sent -= head.n
		p.alone = false
		p.batchCap = max(head.size/2, 1)
		p.wakeWriter()
		p.mu.Unlock()
		return
	case e.Code == CodeChecksum:
		p.checksums++
	}
	if e.Code != CodePersistence { // that code means this ID or a later one is being persisted
		p.refused = head.first
	}
	checksums := p.checksums
	p.mu.Unlock()
	if final(e.Code) || checksums > repeatedChecksumLimit {
		p.fail(head.first, e)
		return
	}
	p.restart(n, e)
}

func (p *Producer) probeAgain() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.probeTimer = nil
	p.wakeWriter()
}
