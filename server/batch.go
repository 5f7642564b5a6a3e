package server

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/store"
)

// batch is a delivered range of ring indexes.
type batch struct {
	id       int64
	from, to int64
	at       time.Time
}

// scan previews the batch that a get would return.
type scan struct {
	gen    int64
	next   int64 // index after the scanned events
	rows   int
	bytes  int64
	events []*event.Event
	full   bool
	err    error // why no more events can be delivered
}

// look extends the scan until the batch is full or the ring ends.
func (s *sub) look(sc *scan, size Size) {
	if s.rd == nil {
		*sc = scan{gen: s.gen}
		return
	}
	if sc.gen != s.gen || sc.next < s.rd.Taken() {
		*sc = scan{gen: s.gen, next: s.rd.Taken()}
	}
	r := s.feed.ring
	if sc.events == nil {
		n := int(r.Next() - sc.next)
		if size.Events > 0 {
			n = min(n, size.Events)
		}
		if size.Rows > 0 {
			n = min(n, 3*size.Rows)
		}
		if n > 0 {
			sc.events = make([]*event.Event, 0, min(n, 4096))
		}
	}
	for next := r.Next(); sc.next < next && !sc.full; sc.next++ {
		e := r.Event(sc.next)
		cut, err := s.done(e, sc.next)
		if err != nil {
			sc.err = err
			return
		}
		switch e.Kind {
		case event.Begin, event.End:
			if s.skipBegin && e.Kind == event.Begin && r.Ordinal(sc.next) == s.cutAt {
				continue
			}
			if cut == math.MaxInt64 || !e.Txn.Snapshot.For(s.id.Client) {
				continue
			}
		case event.Rows:
			if !e.Txn.Snapshot.For(s.id.Client) {
				continue
			}
			if e.Ordinal+int64(e.Skip) <= cut {
				if store.LastOrdinal(e) <= cut {
					continue
				}
				e = cutRows(e, cut)
			}
			if !s.wants(e.Table) {
				continue
			}
			sc.rows += int(e.Rows - e.Skip)
		case event.DDL:
			if e.Ordinal <= cut {
				continue
			}
			if !s.wantsStatement(e) {
				continue
			}
		}
		sc.bytes += int64(s.weight(e))
		sc.events = append(sc.events, e)
		sc.full = size.Events > 0 && len(sc.events) >= size.Events || size.Rows > 0 && sc.rows >= size.Rows || size.Bytes > 0 && sc.bytes >= size.Bytes
	}
}

// done returns the highest acknowledged ordinal in the transaction of e, which
// is at ring index i. It returns math.MaxInt64 if all of it is acknowledged.
func (s *sub) done(e *event.Event, i int64) (cut int64, err error) {
	g := e.Txn.GTID
	if e.Kind == event.Begin && s.cut > s.cutAt && !s.cutOf.IsZero() && g != s.cutOf && s.feed.ring.Ordinal(i) == s.cutAt {
		var err error = errcode.StateCursorDiverged.Errorf("cursor of %s is inside transaction %s, but the source has %s at that position", s.id, s.cutOf, txnName(e.Txn))
		if at := s.cursor.Position.ServerUUID; at != e.Txn.ServerUUID && at != "" {
			err = fmt.Errorf("%w: %w", event.ErrAnotherServer, err)
		}
		return 0, err
	}
	if len(s.cursor.Omit) > 0 && slices.ContainsFunc(s.cursor.Omit, e.Txn.ID().Same) {
		return math.MaxInt64, nil
	}
	d := s.cursor.Done
	if d == nil || g.IsZero() {
		return s.cut, nil
	}
	if d.GTIDs.Contains(g) {
		return math.MaxInt64, nil
	}
	cut = s.cut
	for _, p := range d.Parts {
		if p.GTID != g {
			continue
		}
		if e.Kind == event.Begin {
			if s.began == nil {
				s.began = map[event.GTID]int64{}
			}
			s.began[g] = s.feed.ring.Ordinal(i)
		}
		cut = max(cut, s.began[g]+p.Ordinals)
	}
	return cut, nil
}

// wants reports whether the subscription's filter matches the table.
func (s *sub) wants(t *event.Table) bool {
	if t == nil {
		return false // rows that the source skips on request; they only consume ordinals
	}
	if s.matcher == nil && s.heldBack == nil {
		return true
	}
	if t == s.lastTable {
		return s.lastTaken
	}
	v, ok := s.taken[t]
	if !ok {
		if s.taken == nil || len(s.taken) >= maxVerdicts {
			s.taken = make(map[*event.Table]bool)
		}
		switch m := s.matcher.(type) {
		case nil:
			v = true
		case TableMatcher:
			v = m.MatchTable(t)
		case *tablefilter.Filter:
			v = m.MatchRef(t.Ref())
		default:
			v = m.Match(t.Schema, t.Name)
		}
		v = v && (s.heldBack == nil || !s.heldBack(s.id, t))
		s.taken[t] = v
	}
	s.lastTable, s.lastTaken = t, v
	return v
}

// wantsStatement reports whether the subscription's filter matches the DDL.
func (s *sub) wantsStatement(e *event.Event) bool {
	m, ok := s.matcher.(StatementMatcher)
	return !ok || m.MatchStatement(e)
}

// weight returns the event's contribution to a batch's size in bytes.
func (s *sub) weight(e *event.Event) int {
	if s.weigher != nil {
		return s.weigher.Weight(e)
	}
	return e.Size
}

// setFilter replaces the filter for undelivered events.
func (s *sub) setFilter(text string, m Matcher) {
	s.filter, s.matcher = text, m
	s.weigher, _ = m.(Weigher)
	s.lastTable, s.taken = nil, nil
	s.gen++
}

// swallow handles a scan that found only filtered events. They are acknowledged
// with the last outstanding batch, or immediately if there is none. It reports
// whether the ring freed events and whether the cursor moved.
func (s *sub) swallow(sc *scan) (freed, moved bool, err error) {
	if s.rd == nil || len(sc.events) > 0 || sc.next <= s.rd.Taken() {
		return false, false, nil
	}
	s.feed.ring.Take(s.rd, sc.next)
	if n := len(s.batches); n > 0 {
		s.batches[n-1].to = sc.next
		return false, false, nil
	}
	freed, err = s.move(sc.next)
	return freed, true, err
}

// take delivers the scanned events as a batch.
func (s *sub) take(sc *scan, now time.Time) (*Batch, error) {
	if s.nextID > s.floor {
		return nil, ErrBatchIDs
	}
	b := batch{id: s.nextID, from: s.rd.Taken(), to: sc.next, at: now}
	s.nextID++
	s.feed.ring.Take(s.rd, b.to)
	s.gen++
	s.batches = append(s.batches, b)
	return &Batch{ID: b.id, Events: sc.events}, nil
}

// cutRows returns e with the rows up to the given ordinal marked as done. Events are
// shared, so only the header is copied.
func cutRows(e *event.Event, ordinal int64) *event.Event {
	c := *e
	c.Skip = uint32(ordinal - e.Ordinal + 1)
	return &c
}

// maxVerdicts bounds the cache of filter results, one per table definition.
const maxVerdicts = 4096
