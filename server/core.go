package server

import (
	"cmp"
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/cancelable"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/store"
)

// core is the state of one destination: the main ring and the subscriptions. It
// is a state machine: no lock, no goroutine, no clock, no I/O, no waiting.
type core struct {
	name      string
	maxEvents int
	maxBytes  int64
	placed    bool  // cursors match the current source server; see DestinationOptions.Prepare
	main      *feed // nil until reading begins
	subs      map[string]*sub

	// ackedBegin holds the cursor ordinal of each disconnected client that has
	// acknowledged the next Begin. A Begin has no ordinal, so cursors omit this.
	ackedBegin map[string]int64
}

// sub is one connected subscription.
type sub struct {
	id            Identity
	filter        string
	matcher       Matcher
	heldBack      func(Identity, *event.Table) bool // may be nil
	weigher       Weigher                           // of matcher; nil: it has none
	cursor        event.Cursor                      // acknowledged
	skips         []meta.Skip                       // saved with the cursor; applied by the code that creates the source
	numbering     meta.Numbering                    // likewise saved, and never interpreted
	lazy          LazyState                         // source of cursor.State; nil if cursor.State is current
	cut           int64                             // ordinals up to this one are done and not redelivered
	cutAt         int64                             // the cursor's ordinal when it was loaded
	cutOf         event.GTID                        // the partly acknowledged transaction after cutAt, if known
	inTransaction bool                              // the Begin after the cursor is acknowledged
	changed       bool                              // the last move passed a captured change or replaced the state
	skipBegin     bool                              // do not deliver the Begin after cutAt
	began         map[event.GTID]int64              // ordinal before each transaction of cursor.Done.Parts that has come
	feed          *feed                             // nil until reading begins
	rd            *store.Reader                     // nil while ahead of its feed
	ahead         bool                              // the feed has not come to the cursor yet
	batches       []batch                           // outstanding, oldest first; each begins where the one before ends
	nextID        int64                             // id of the next batch
	floor         int64                             // ids up to this one are reserved
	gen           int64                             // changes with rd or matcher, except on acknowledgement

	lastTable *event.Table // verdicts by table
	lastTaken bool
	taken     map[*event.Table]bool

	rows      int64 // acknowledged, for metrics
	ringExits int64

	run subRun
}

func newSub(id Identity) *sub {
	return &sub{id: id, nextID: 1, run: subRun{saving: cancelable.NewMutex()}}
}

func newCore(name string, maxEvents int, maxBytes int64) *core {
	return &core{name: name, maxEvents: maxEvents, maxBytes: maxBytes, subs: make(map[string]*sub), ackedBegin: make(map[string]int64)}
}

// oldest returns the cursor with the lowest ordinal of the connected subscriptions.
func (c *core) oldest() (cur event.Cursor, ok bool) {
	for _, s := range c.subs {
		if !s.run.connected {
			continue
		}
		if !ok || s.cursor.Ordinal < cur.Ordinal {
			cur, ok = s.cursor, true
		}
	}
	return cur, ok
}

// begin makes the main feed at the oldest cursor and attaches every
// subscription that has no feed.
func (c *core) begin() error {
	cur, ok := c.oldest()
	if !ok {
		return nil
	}
	c.main = c.newFeed(nil, cur)
	return c.attachAll()
}

// attachAll attaches every subscription that has no feed. It returns the first error.
func (c *core) attachAll() (err error) {
	for _, s := range sortedSubs(c.subs) {
		if s.run.connected && s.feed == nil {
			err = cmp.Or(err, c.attach(s))
		}
	}
	return err
}

// attach positions a connected subscription on the main ring, ahead of it, or
// on a private ring. It creates or replaces the main feed if no other
// subscription needs it.
func (c *core) attach(s *sub) error {
	s.gen++
	m := c.main
	cur := &s.cursor
	switch {
	case m == nil:
		return c.begin()
	case cur.Ordinal < m.floor: // the ring may have other changes at that ordinal
	case cur.Ordinal > m.tail.Ordinal:
		if m.ring.Last() >= cur.Ordinal {
			return cursorDiverged(s, m, "the stream has no transaction end there")
		}
		s.feed, s.ahead = m, true
		m.subs = append(m.subs, s)
		return nil
	}
	if i, ok := m.ring.After(cur.Ordinal); ok && cur.Ordinal >= m.floor {
		if why := m.mismatch(i, cur); why != "" {
			return cursorDiverged(s, m, why)
		}
		s.feed, s.rd = m, m.ring.Attach(i)
		m.subs = append(m.subs, s)
		return nil
	}
	if len(m.subs) == 0 { // the main ring is unused, so it can restart here
		c.main = c.newFeed(nil, s.cursor)
		return c.attach(s)
	}
	f := c.newFeed(s, s.cursor)
	s.feed, s.rd = f, f.ring.Attach(f.ring.Next())
	f.subs = []*sub{s}
	return nil
}

// release takes a subscription off its feed and forgets its batches.
func (c *core) release(s *sub) {
	f := s.feed
	if f == nil {
		return
	}
	if s.rd != nil {
		f.ring.Detach(s.rd)
	}
	if f.owner == s && c.main != nil && c.main.pinBy == f {
		c.unpin()
	}
	f.subs = lists.Delete(f.subs, s)
	s.feed, s.rd, s.ahead, s.batches = nil, nil, false, nil
	s.gen++
}

func sortedSubs(m map[string]*sub) []*sub {
	return slices.SortedFunc(maps.Values(m), func(a, b *sub) int { return cmp.Compare(a.id.Client, b.id.Client) })
}
