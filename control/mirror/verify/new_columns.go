package verify

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
)

func (s *selection) publishNewColumns(ctx context.Context, send Send, report func(*Result)) error {
	for _, t := range s.tables {
		if t.result.Err != nil || !s.selected(t.name) || !s.env.mustPublishEveryRow(t) {
			continue
		}
		rows, err := s.env.source.EstimateRows(ctx, t.name)
		if err != nil {
			return err
		}
		// A small table is compared at once, and the rows that were written since need no second message.
		if rows <= int64(s.env.opts.inspectedKeys) {
			continue
		}
		if err := s.env.checkUnchanged(ctx); err != nil {
			return err
		}
		t.result.Plan.Rows = rows
		batch := repairBatch{env: s.env, selection: s, send: send}
		err = batch.republish(ctx, t)
		report(&t.result)
		if err != nil {
			return err
		}
	}
	return nil
}

// mustPublishEveryRow reports whether a mirror's messages all lack a value, and whether the
// policy would publish every row that the snapshot settings select, with or without a message.
func (s *services) mustPublishEveryRow(t *table) bool {
	known := s.driftOf(t, t.result.Topic)
	mayShareKeys := known.Obstacle == policy.PeerRows || known.Others.Keys > 0 || len(known.All.ActiveProducers) > 0
	if mayShareKeys || !s.sink.Mirror || !t.fill.table || !t.gainedValue(known) {
		return false
	}
	facts := policy.Table{
		Mirror:           true,
		AfterAlter:       s.opts.Automatic.AfterAlter,
		WasExcluded:      known.WasExcluded,
		TopicExpires:     known.CompactCommand != "",
		TopicUnavailable: !known.HasTopic,
	}
	rows := []policy.Counted{
		{Last: policy.OlderColumns},
		{Last: policy.Absent, Selected: true},
	}
	return !slices.ContainsFunc(policy.Decide(facts, rows), func(d policy.Decision) bool { return d.Action != policy.Apply })
}

// gainedValue reports whether an added column is published, and never as NULL.
func (t *table) gainedValue(known *drift.Table) bool {
	return slices.ContainsFunc(known.AddedColumns(), func(name string) bool {
		c := t.layout.Published(name)
		return c != nil && !c.Nullable && !c.Masked && c.Virtual == event.VirtualNone
	})
}
