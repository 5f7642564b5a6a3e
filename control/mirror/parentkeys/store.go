package parentkeys

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
)

// maxWaitingBytes bounds the keys of one sink and kind whose repair has not begun (I9).
const maxWaitingBytes = 18 << 20

// Drift is the drift records that stand for the keys.
type Drift interface {
	// Cascades returns the records of the cascades that have not been dealt with.
	Cascades() []Record
	// RequireScan asks for a full comparison of a table that has records.
	RequireScan(sink string, table tablename.Name)
	// Resolve clears a table's cascades up to a time, unless it needs a full comparison.
	Resolve(sink string, table tablename.Name, upTo time.Time)
	// Now returns the time on the clock of the records.
	Now() time.Time
	Save(context.Context) error
}

// Record is the drift record of a table's cascades.
type Record struct {
	Sink   string
	Table  tablename.Name
	ByKeys bool // it asks for no full comparison
}

// Store has the parent keys of one destination. It is safe for concurrent use.
type Store struct {
	documents   meta.Documents
	destination string
	drift       Drift
	log         *slog.Logger

	saving  sync.Mutex // guards the next three fields
	saved   int64      // the revision in the document
	room    int        // for keys in the document
	failing bool       // the last write was refused

	mu      sync.Mutex
	queues  map[string][]*Batch // by sink, oldest first; the document has the same sinks
	sinks   []string            // see Configure
	hides   func(foreignkey.Column) bool
	changes int64 // see revision
}

// Configure names the sinks that repair cascades, and discards the keys of all others. hides
// reports whether column rules hide a column, and may be nil.
func (s *Store) Configure(sinks []string, hides func(foreignkey.Column) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sinks, s.hides = sinks, hides
	for sink, queue := range s.queues {
		for _, b := range queue {
			clear(b.hidden)
			s.changes++
		}
		if !slices.Contains(sinks, sink) {
			s.discard(sink)
		}
	}
	for _, sink := range sinks {
		if _, listed := s.queues[sink]; !listed {
			s.queues[sink] = nil
			s.changes++
		}
	}
}

// Keep adds the keys of an event, and reports whether they suffice to repair it.
func (s *Store) Keep(sink string, e event.Drift) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.Parents == nil || !slices.Contains(s.sinks, sink) {
		return false
	}
	kind := Children
	graph := e.Parents.Graph
	if graph == nil {
		kind = MovedRows
		graph = noGraph
	}
	var b *Batch
	room := maxWaitingBytes
	for _, queued := range s.queues[sink] {
		if queued.kind != kind {
			continue
		}
		if b != nil || !queued.sealed {
			room -= queued.bytes
		}
		b = queued
	}
	if b == nil || b.sealed || b.Graph != graph {
		overhead := batchOverhead
		if b != nil && b.Graph != graph { // the reader holds only the newest graph
			overhead += graph.Size()
		}
		if room -= overhead; room < 0 {
			return false
		}
		s.seal(b)
		b = s.addBatch(sink, graph, time.Now())
		b.kind = kind
		b.opened = s.drift.Now()
		b.bytes = overhead
	}
	b.tables[e.Ref().Name] = true
	return b.addTrigger(e.Parents, b.bytes+room)
}

func (s *Store) newBatch(graph *foreignkey.Graph, since time.Time) *Batch {
	return &Batch{Graph: graph, mu: &s.mu, since: since, shared: map[tablename.Name]*foreignkey.Key{},
		tables: map[tablename.Name]bool{}, byKey: map[*foreignkey.Key]*keyList{}, hidden: map[foreignkey.Tuple]bool{}}
}

func (s *Store) addBatch(sink string, graph *foreignkey.Graph, since time.Time) *Batch {
	b := s.newBatch(graph, since)
	s.queues[sink] = append(s.queues[sink], b)
	return b
}

// seal ends the period of b, which may be nil.
func (s *Store) seal(b *Batch) {
	if b != nil {
		b.sealed = true
		b.last = nil
	}
}

// Oldest returns when a sink's first unfinished cascade was read, or else the current time.
func (s *Store) Oldest(sink string, kind Kind) (at time.Time, waiting bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range s.queues[sink] {
		if b.kind == kind {
			return b.since, true
		}
	}
	return time.Now(), false
}

// IsDue reports whether Begin would return a batch with a cascade that was read by a time.
func (s *Store) IsDue(sink string, kind Kind, readBy time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.next(sink, kind)
	return b != nil && !b.since.After(readBy)
}

// Begin returns a sink's oldest batch that is not parked, or nil. It remains until Finish, Abandon or Park.
func (s *Store) Begin(sink string, kind Kind) *Batch {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.next(sink, kind)
	s.seal(b)
	return b
}

func (s *Store) next(sink string, kind Kind) *Batch {
	for _, b := range s.queues[sink] {
		if b.kind == kind && !b.parked {
			return b
		}
	}
	return nil
}

// Finish removes a batch that has been repaired, and clears its drift.
func (s *Store) Finish(sink string, b *Batch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.finish(sink, b)
}

func (s *Store) finish(sink string, b *Batch) {
	s.release(sink, b, slices.Collect(maps.Keys(b.tables)))
	s.remove(sink, b)
}

// Release clears the drift of some tables of a batch, to which none of its unrepaired keys lead.
func (s *Store) Release(sink string, b *Batch, tables []tablename.Name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.release(sink, b, tables)
}

func (s *Store) release(sink string, b *Batch, tables []tablename.Name) {
	for _, table := range tables {
		if b.removed || !b.tables[table] {
			continue
		}
		delete(b.tables, table)
		// All events are repaired up to the oldest batch that still concerns the table. An event gets
		// its time just after it is kept, so none of that batch's is earlier.
		upTo := s.drift.Now()
		for _, other := range s.queues[sink] {
			if other.tables[table] && other.opened.Before(upTo) {
				upTo = other.opened
			}
		}
		s.drift.Resolve(sink, table, upTo)
	}
}

// Abandon removes a batch, and leaves it to full comparisons.
func (s *Store) Abandon(sink string, b *Batch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.abandon(sink, b)
}

func (s *Store) abandon(sink string, b *Batch) {
	if s.remove(sink, b) {
		for table := range b.tables {
			s.drift.RequireScan(sink, table)
		}
	}
}

// remove reports whether b was still in the sink's queue.
func (s *Store) remove(sink string, b *Batch) bool {
	queue := s.queues[sink]
	i := slices.Index(queue, b)
	if i < 0 {
		return false
	}
	s.queues[sink], s.changes = slices.Delete(queue, i, i+1), s.changes+b.added+1
	b.removed = true // this ends a repair that is under way
	return true
}

// Discard leaves the cascades of the selected sinks to full comparisons, and saves that.
func (s *Store) Discard(ctx context.Context, selected func(sink string) bool) error {
	s.mu.Lock()
	before := s.changes
	for sink := range s.queues {
		if selected(sink) {
			s.discard(sink)
		}
	}
	unchanged := s.changes == before
	s.mu.Unlock()
	if unchanged {
		return nil
	}
	return s.Save(ctx)
}

func (s *Store) discard(sink string) {
	for len(s.queues[sink]) > 0 {
		s.abandon(sink, s.queues[sink][0])
	}
	if !slices.Contains(s.sinks, sink) {
		delete(s.queues, sink)
		s.changes++
	}
}

// RequireScan asks for a full comparison of a table if an unfinished cascade concerns it, and
// reports whether one does.
func (s *Store) RequireScan(sink string, table tablename.Name) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	concerned := s.concerns(sink, table)
	if concerned {
		s.drift.RequireScan(sink, table)
	}
	return concerned
}

func (s *Store) concerns(sink string, table tablename.Name) bool {
	return slices.ContainsFunc(s.queues[sink], func(b *Batch) bool { return b.tables[table] })
}

// revision rises with each change that the document must show.
func (s *Store) revision() int64 {
	revision := s.changes
	for _, queue := range s.queues {
		for _, b := range queue {
			revision += b.added
		}
	}
	return revision
}
