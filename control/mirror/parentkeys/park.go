package parentkeys

import (
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Park is like Finish for a batch that is repaired except in some tables, which must include their
// descendants. Their keys wait for Resume, and later batches pass them. That is safe because a
// repair publishes the rows as they are then.
func (s *Store) Park(sink string, b *Batch, tables []tablename.Name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.Index(s.queues[sink], b)
	if i < 0 {
		return
	}
	parked := s.parkedBefore(sink, i)
	complete := true
	for _, l := range b.lists {
		if slices.Contains(tables, l.key.Child) && parked.addAll(l) != nil {
			complete = false
		}
	}
	for _, table := range tables {
		if !b.tables[table] {
			continue
		}
		parked.tables[table] = true
		if !complete {
			s.drift.RequireScan(sink, table)
		}
	}
	s.finish(sink, b)
}

// parkedBefore returns the batch that takes the keys of the one at an index. Reusing it keeps
// a long lock from filling the queue with small batches.
func (s *Store) parkedBefore(sink string, i int) *Batch {
	queue := s.queues[sink]
	for _, earlier := range queue[:i] {
		if earlier.parked && earlier.Graph == queue[i].Graph {
			return earlier
		}
	}
	b := s.newBatch(queue[i].Graph, queue[i].since)
	b.opened = queue[i].opened
	b.sealed = true
	b.parked = true
	b.bytes = batchOverhead + b.Graph.Size()
	s.queues[sink] = slices.Insert(queue, i, b)
	return b
}

// addAll adds the keys of another batch's list, whether or not they are done.
func (b *Batch) addAll(l *keyList) error {
	for f := range fates {
		for _, value := range foreignkey.Tuple(l.all[f]).Values() {
			if err := b.add(l.key, l.types, f, foreignkey.Tuple(value), maxBatchBytes); err != nil {
				return err
			}
		}
	}
	return nil
}

// Resume lets Begin return the parked batches of a sink.
func (s *Store) Resume(sink string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range s.queues[sink] {
		b.parked = false
	}
}

// IsParked reports whether a parked batch concerns one of the selected tables.
func (s *Store) IsParked(sink string, selected func(schema, table string) bool) bool {
	return s.hasBatch(sink, selected, func(b *Batch) bool { return b.parked })
}

func (s *Store) hasBatch(sink string, selected func(schema, table string) bool, matches func(*Batch) bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range s.queues[sink] {
		for table := range b.tables {
			if matches(b) && selected(table.Schema, table.Table) {
				return true
			}
		}
	}
	return false
}
