package server

import (
	"cmp"
	"maps"
	"time"

	"github.com/binlogmq/binlogmq/meta"
)

// Status returns a snapshot of every destination, sorted by name.
func (s *Server) Status() []DestinationStatus {
	ds := s.all()
	out := make([]DestinationStatus, len(ds))
	for i, d := range ds {
		out[i] = d.status()
	}
	return out
}

// StatusOf returns a snapshot of one destination, or the zero value if it does not exist.
func (s *Server) StatusOf(destination string) DestinationStatus {
	s.mu.RLock()
	d := s.destinations[destination]
	s.mu.RUnlock()
	if d == nil {
		return DestinationStatus{}
	}
	return d.status()
}

func (d *destination) status() DestinationStatus {
	d.mu.Lock()
	defer d.mu.Unlock()
	st := DestinationStatus{Name: d.name, MaxEvents: d.maxEvents, MaxBytes: d.maxBytes, Err: d.fatal, Left: maps.Clone(d.left.byClient)}
	m := d.main
	if m != nil {
		tail := transactionEnd(m.tail)
		st.RingEvents, st.RingBytes = m.ring.Len(), m.ring.Bytes()
		st.Put, st.Ack, st.Position = m.ring.Last(), m.ring.Last(), tail.Position
		st.Events, st.Rows, st.Bytes = m.events, m.rows, m.bytes
		if m.run.blocked {
			st.FullSince = m.run.fullSince
		}
		if m.run.reading {
			st.State = Reading
		}
		st.Err = cmp.Or(st.Err, m.err)
	}
	if st.Err != nil {
		st.State = Failed
	}
	for _, x := range sortedSubs(d.subs) {
		if !x.run.connected {
			st.Unsaved = append(st.Unsaved, x.id)
			continue
		}
		ss := x.status(st.Put)
		st.Ack = min(st.Ack, ss.Cursor.Last())
		st.Subscriptions = append(st.Subscriptions, ss)
	}
	return st
}

// status returns a snapshot; put is the last ordinal of the main ring.
func (s *sub) status(put int64) SubscriptionStatus {
	r := meta.Record{Cursor: s.cursor}
	ss := SubscriptionStatus{
		Identity: s.id, Filter: s.filter, Cursor: r.Clone().Cursor, Batches: len(s.batches),
		Saved: s.run.savedLast, SavedAt: s.run.savedAt, SaveErr: s.run.saveErr, Rows: s.rows, Detached: s.ringExits,
	}
	if len(s.batches) > 0 {
		ss.OldestUnacked = s.batches[0].at
	}
	f := s.feed
	if f == nil || s.ahead {
		ss.Feed = FeedAhead
		return ss
	}
	if i := s.rd.Acked(); i < f.ring.Next() {
		ss.OldestEvent = time.UnixMicro(f.ring.Event(i).Txn.Time)
	}
	if f.owner != nil {
		ss.RingEvents, ss.RingBytes, ss.Err = f.ring.Len(), f.ring.Bytes(), f.err
		switch {
		case f.run.reading:
			ss.Feed = FeedCatchUp
		case f.run.queued:
			ss.Feed = FeedQueued
		default:
			ss.Feed = FeedOwn
		}
	}
	ss.Lag = max(put, f.ring.Last()) - s.cursor.Last()
	// A subscription that is faster than its catch-up reader often finds its ring empty.
	awaitsReader := ss.Feed == FeedCatchUp && ss.Lag > 0 && ss.OldestEvent.IsZero()
	if awaitsReader && f.run.lastPut != nil {
		ss.OldestEvent = time.UnixMicro(f.run.lastPut.Time)
	}
	return ss
}

// Stalled does what [Client.Stalled] describes, for the subscription id.
func (s *Server) Stalled(id Identity) (handed int, stalled bool) {
	d, err := s.destination(id.Destination)
	if err != nil {
		return 0, false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	x, err := d.connected(id)
	if err != nil || x.feed == nil || x.rd == nil {
		return 0, false
	}
	return len(x.batches), x.feed.run.blocked && !x.feed.hasRoom() && x.rd.Taken() == x.feed.ring.Next()
}
