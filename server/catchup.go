package server

import (
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// leaveRing moves a subscription and its unacknowledged events to a private ring,
// so that it no longer blocks the main ring.
func (c *core) leaveRing(s *sub) {
	m := c.main
	f := &feed{owner: s, placed: c.placed, subs: []*sub{s}, start: transactionEnd(m.start), tail: transactionEnd(m.tail), open: m.open}
	ring, rd := m.ring.Fork(s.rd)
	m.ring.Detach(s.rd)
	m.subs = lists.Delete(m.subs, s)
	f.ring = ring
	s.feed, s.rd = f, rd
	s.gen++
	s.ringExits++
}

// join moves a subscription from its own ring to the main ring if the two meet
// at a transaction end.
func (c *core) join(f *feed) (bool, error) {
	m := c.main
	if m == nil || f.open != nil || f.tail.Ordinal < m.floor || f.ring.Last() != f.tail.Ordinal {
		return false, nil
	}
	i, ok := m.ring.After(f.tail.Ordinal)
	if !ok {
		return false, nil
	}
	if why := m.mismatch(i, &f.tail); why == unproven {
		return false, nil // try again at the next transaction end
	} else if why != "" {
		err := errcode.StateCursorDiverged.Errorf("ordinal %d is the transaction end at %s:%d for the catch-up reader, but %s for the main reader",
			f.tail.Ordinal, f.tail.Position.File, f.tail.Position.Offset, why).
			WithFix("make the source address reach one server, then restart")
		if m.tail.Position.ServerUUID != f.tail.Position.ServerUUID {
			err = fmt.Errorf("%w: %w", event.ErrAnotherServer, err)
		}
		return false, err
	}
	s := f.owner
	old := s.rd
	rd := m.ring.Join(f.ring, old)
	if rd == nil {
		return false, nil
	}
	shift := rd.Acked() - old.Acked()
	for i := range s.batches {
		s.batches[i].from += shift
		s.batches[i].to += shift
	}
	if m.pinBy == f {
		c.unpin()
	}
	m.subs = append(m.subs, s)
	f.subs = nil
	s.feed, s.rd = m, rd
	s.gen++
	return true, nil
}

// near pins the current end of the main ring so that a nearby catch-up reader
// can join it. The pin is released when the main ring fills.
func (c *core) near(f *feed) {
	m := c.main
	if m == nil || m.pin != nil || m.ring.Used() > 0.5 {
		return
	}
	if lag := m.ring.Last() - f.ring.Last(); lag > 0 && lag <= int64(c.maxEvents)/2 {
		m.pin, m.pinBy = m.ring.Attach(m.ring.Next()), f
	}
}

// unpin releases the pin set by near.
func (c *core) unpin() {
	m := c.main
	if m.pin != nil {
		pin := m.pin
		m.pin, m.pinBy = nil, nil
		m.ring.Detach(pin)
	}
}

// overtaken reports whether nobody uses the main ring, and a catch-up reader is past
// its end. The main reader must then follow, because only it takes snapshots.
func (c *core) overtaken() bool {
	m := c.main
	if m == nil || m.ring.Readers() > 0 {
		return false
	}
	for _, s := range c.subs {
		if f := s.feed; f != nil && f.owner == s && f.ring.Last() > m.ring.Last() {
			return true
		}
	}
	return false
}

// laggards returns the slowest subscriptions if they block the feed's ring
// while another has acknowledged everything.
func (f *feed) laggards() []*sub {
	var behind []*sub
	idle := false
	for _, s := range f.subs {
		switch {
		case s.ahead:
			idle = true // it waits for the stream to come
		case s.rd.Acked() == f.ring.Next():
			idle = true
		case s.rd.Acked() == f.ring.Low():
			behind = append(behind, s)
		}
	}
	if !idle {
		return nil
	}
	return behind
}

// tryJoin moves the owner of f to the main ring if they meet.
func (d *destination) tryJoin(f *feed) (bool, error) {
	s := f.owner
	joined, err := d.join(f)
	if !joined {
		return false, err
	}
	d.s.log.Info("subscription caught up and rejoined the ring buffer", "destination", d.name, "client", s.id.Client, "ordinal", s.cursor.Last())
	d.leave(f, errLeft)
	s.wake()
	return true, nil
}

// meet joins private rings that the main ring has caught up with. A reader that
// briefly got ahead would otherwise not be checked again until the next write.
func (d *destination) meet() {
	if d.catchUps == 0 {
		return
	}
	for _, s := range d.subs {
		if f := s.feed; f != nil && f.owner == s && f.err == nil {
			if _, err := d.tryJoin(f); err != nil {
				d.fail(f, err)
			}
		}
	}
}

// next starts catch-up readers that waited for a free one.
func (d *destination) next() {
	for len(d.queue) > 0 && d.catchUps < d.opts.CatchUpReaders {
		f := d.queue[0]
		d.queue = d.queue[1:]
		f.run.queued = false
		d.read(f)
	}
}

// park is how long the catch-up reader of a stalled subscription keeps its slot.
func (d *destination) park() time.Duration {
	if d.opts.DetachAfter > 0 {
		return d.opts.DetachAfter
	}
	return 3 * time.Second
}
