package repair

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/event"
)

// newBatch returns a batch of a table's topic and others that are due, or nil if the table needs a
// scan of its own. Each topic gets one batch before that scan.
func (s *schedule) newBatch(table drift.SinkTable, started time.Time) *scan {
	first := s.list.topicOf[table]
	b := &scan{job: s.job, schedule: s, list: s.list, tables: map[drift.SinkTable]bool{}, batch: true, started: started}
	if !b.admit(first) {
		return nil
	}
	for _, topic := range s.list.topics {
		if topic != first {
			b.admit(topic)
		}
	}
	if len(b.tables) < 2 {
		return nil
	}
	for _, topic := range b.topics {
		s.batched[topic] = true
	}
	return b
}

// admit adds a topic to a batch if there is room, and all its tables are due and may well be equal.
func (s *scan) admit(topic string) bool {
	tables := s.list.byTopic[topic]
	needsOwnScan := func(name drift.SinkTable) bool {
		t := s.Drifts.Of(name, topic)
		troubled := t.Obstacle != "" || t.Failures > 0 || t.Has(event.DriftCascade)
		return troubled || !s.isDue(t) || drift.Decide(t, s.settings).ReadOnly
	}
	fits := len(s.tables)+len(tables) <= verify.BatchTables && len(s.topics) < s.topicsAtOnce()
	if topic == "" || !fits || !s.schedule.slot.admits(topic) || s.schedule.batched[topic] || slices.ContainsFunc(tables, needsOwnScan) {
		return false
	}
	s.topics = append(s.topics, topic)
	for _, table := range tables {
		s.tables[table] = true
	}
	return true
}

// proveSmall reports the tables of a batch that are equal. The others stay due.
func (s *scan) proveSmall(ctx context.Context) error {
	proven, err := s.schedule.conn.comparer.ProveSmall(ctx, s.includes)
	for _, r := range proven {
		delete(s.schedule.batched, r.Topic)
		err = errors.Join(err, s.conclude(ctx, r, r.Scanned, false))
	}
	return err
}
