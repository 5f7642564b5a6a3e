package verify

import (
	"bytes"
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
)

// confirmation is the stage that follows a repair which has only published some rows. It screens
// those rows against the messages since their comparison, whose verdicts about the other keys
// remain. It can only prove all of them equal, and leaves anything else to a full comparison.
type confirmation struct {
	*screening
	pending  int64  // the published rows that are not proven equal
	keyBytes uint64 // their sum, which remains if a key has another form by now, and so leaves an outdated one
}

// confirmRows reports whether the repair has left nothing to do, and then updates the results.
func (c *comparison) confirmRows(ctx context.Context) (confirmed bool, err error) {
	if !c.publishedFewRows() {
		return false, nil
	}
	s := &confirmation{screening: newScreening(c.topicReader)}
	defer s.briefs.discard()
	if err := c.batchOf(s).read(ctx, &c.scanned); err != nil {
		return false, err
	}
	if _, err := s.judgeAll(ctx); err != nil || !s.provesAll() {
		return false, err
	}
	c.countRepairs()
	return true, nil
}

// publishedFewRows reports whether the plan had all that the policy did not ignore, removed nothing,
// and was short enough for lookups to be cheaper than a scan. An operator's repair is confirmed
// in full, because any time may have passed since its comparison.
func (c *comparison) publishedFewRows() bool {
	if c.env.opts.Automatic == nil || c.selection.nominees != nil || c.overtaken || len(c.topicReader.partitions) == 0 {
		return false
	}
	needsComparison := func(b *bucket) bool {
		published := b.applied() && !b.Remove && b.repairs.Rows == b.keys
		return !published && b.decision.Action != policy.Ignore
	}
	var published, rows int64
	for _, t := range c.topic.tables {
		known := c.env.driftOf(t, c.topic.name)
		if t.result.Err != nil || known.HasNewsAfter(c.scanned) || slices.ContainsFunc(t.buckets, needsComparison) {
			return false
		}
		published += t.result.Plan.Rows
		rows += t.rows
	}
	return published <= rows/2
}

// countRepairs turns the published rows into equal ones, and forgets the removed keys.
func (c *comparison) countRepairs() {
	c.selection.plan.clear()
	for _, t := range c.topic.tables {
		t.equal += t.result.Plan.Rows
		t.buckets = slices.DeleteFunc(t.buckets, (*bucket).applied)
		d := newDecider(c)
		d.resetResult(t)
		d.addDecisions(t)
	}
}

func (s *confirmation) readTables(ctx context.Context) error {
	var t *table
	var images [][]byte
	progress := s.selection.startStep(Progress{Step: "confirming " + s.topic.name, Unit: "rows"}, 0)
	lookUp := func() error {
		if len(images) == 0 {
			return nil
		}
		// The rows then stay pending, and the full comparison reports an error that lasts.
		_ = s.env.source.Lookup(ctx, t.name, t.definition, images, func(rows *event.Event) error { return s.addRows(ctx, t, rows) })
		done := len(images)
		images = nil
		return progress.add(ctx, done)
	}
	err := s.selection.plan.each(func(h *planHeader, image []byte) (err error) {
		next := s.selection.tables[h.Table]
		if !next.buckets[h.Bucket].applied() {
			return nil
		}
		if next != t || len(images) == maxBatch {
			err = lookUp()
		}
		t, images = next, append(images, bytes.Clone(image))
		s.pending++
		s.keyBytes += h.KeyBytes >> droppedKeyBits
		return err
	})
	if err != nil {
		return err
	}
	return lookUp()
}

func (s *confirmation) judgeAll(ctx context.Context) (again bool, err error) {
	return false, s.eachKey(ctx, func(_ uint64, proof *keyProof) {
		row := proof.onlyRow()
		proof.finish(func(_ *table, verdict policy.Message) {
			if row != nil && verdict == policy.Equal {
				s.pending--
				s.keyBytes -= row.keyBytes >> droppedKeyBits
			}
		})
	})
}

func (s *confirmation) provesAll() bool { return s.pending == 0 && s.keyBytes == 0 && !s.isOvertaken() }
