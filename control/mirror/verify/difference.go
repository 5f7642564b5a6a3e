package verify

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/sink"
)

// difference is what one key's entries show. The facts that depend on the whole topic are
// added when the comparison ends.
type difference struct {
	policy.Difference
	mismatch  mismatch
	changing  bool  // the key changed during both scans
	rowKnown  bool  // the comparison would have matched the row of this outdated key
	partition int32 // of a row without a message; each has its own evidence about retention
	producer  int32 // of another producer's key; see producers
}

// mismatch says how a key to remove relates to the keys that the sink writes now.
type mismatch uint8

const (
	currentKey     mismatch = iota
	irreversible            // no delete with this key can be built
	otherBytes              // the same values in an earlier form
	otherPartition          // the same values in another partition
	otherFields
	otherDates // its dates or times have an earlier pattern or zone, so its row is unknown
)

// hasOtherForm reports whether no row can have the key any more, even if the key's row still exists.
func (d *difference) hasOtherForm() bool {
	return d.mismatch == otherFields || d.mismatch == otherDates
}

// bucket collects the keys with the same difference.
type bucket struct {
	difference
	id       int32 // index in tally.buckets
	keys     int64
	examples []Example
	firstRow uint64  // the lowest index of its rows
	repairs  Repairs // its records in the plan
	decision policy.Decision
}

// isLiveKeyOfSink reports whether its keys are to be removed, and have a row that this sink wrote.
func (b *bucket) isLiveKeyOfSink() bool {
	return b.Remove && !b.AlreadyDeleted && b.producer == ownProducer
}

// tally is what a comparison has learned about a table.
type tally struct {
	coverage
	rows, equal  int64
	buckets      []*bucket
	byDifference map[difference]*bucket

	keyNames    uint32                 // as in the entries of its rows; 0 if it has none
	keyForms    map[uint32]keyForm     // of its messages, by keyNames
	columnSince map[uint32]int64       // if NULLs are omitted: the first sequence with each column
	truncations [phaseLater + 1]*entry // the last TRUNCATE message of each phase
	datesSince  time.Time              // when the dates in its key got their present form; zero if all keys have that
	sharedKey   error                  // names two rows that have one message key
	hasCollided bool                   // another table has taken the key of a row that got no delete
	unsettled   bool                   // some keys need a second scan
	screened    [unproven]int          // the rows that a screening found to differ, by verdict
}

func newTally() tally {
	return tally{byDifference: map[difference]*bucket{}, keyForms: map[uint32]keyForm{}, columnSince: map[uint32]int64{},
		currentEpoch: map[int]bool{}, firstRow: map[snapshotPartition]uint64{}}
}

// countRow records how a row compares with its last message.
func (c *keyJudge) countRow(h *history) error {
	if h.table.rows++; h.best == policy.Equal {
		h.table.equal++
		return nil
	}
	d := difference{changing: h.touched && differs(h.best)}
	if d.Last = h.best; d.Last == policy.Absent {
		d.partition, d.Selected = h.row.partition, h.selected || h.table.fill.everyRow()
	}
	if m := h.latest(); m != nil && d.Last > policy.Copied {
		d.Contested = !m.is(flagDeleted) && c.producers.hasClaim(m.producer)
	}
	b := c.count(h, d, h.row)
	if d.Last == policy.Stub {
		return nil
	}
	h.resent = differs(d.Last) && d.Last != policy.Absent && !d.changing
	return c.selection.plan.add(h.table, b, h.row, nil)
}

// countOrphan records the last message of a key without a row.
func (c *keyJudge) countOrphan(ctx context.Context, h *history) error {
	m := h.latest()
	d := difference{changing: h.touched}
	if c.env.opts.DeleteExtra && m.is(flagOwn|flagAdopted) {
		var imagePasses bool
		d.mismatch, imagePasses = c.rehearseDelete(ctx, h.table, m)
		// The image has NULL for what the message does not show, and that may pass a narrower filter.
		imageIsWhole := !h.table.hides && m.columns.len() >= len(h.table.revealed)
		imagePasses = imagePasses && (imageIsWhole || c.selection.nominees != nil)
		sameFilter := h.table.wasEqual || c.env.hasCurrentSettings(m)
		d.PassesFilter = sameFilter || imagePasses
	}
	if !h.filtered && h.table.hasEarlierDates(m) {
		d.mismatch = otherDates
	}
	d.rowKnown = d.mismatch != irreversible && d.mismatch != otherDates
	if c.selection.nominees != nil && !h.filtered {
		c.selection.nominees.reportGone(m)
	}
	return c.countRemoval(h, m, d)
}

// countRemoval records a message that no row explains.
func (c *keyJudge) countRemoval(h *history, m *entry, d difference) error {
	if h.table.keyless && h.table.identifiesNoRow(string(m.label)) {
		return nil
	}
	d.Remove, d.Last, d.producer = true, policy.Orphan, m.producer
	d.RowFiltered = h.filtered && !d.AlreadyDeleted
	d.Protected = m.is(flagProtected)
	keyless := d.mismatch == otherFields && h.table.keyForms[m.keyNames] == noColumns
	d.Replaced = h.row != nil || keyless
	d.NeedsTombstone = d.mismatch != currentKey || d.RowFiltered
	if m.is(flagNominated) {
		d.ParentDeleted, d.ParentUpdated = c.selection.nominees.Deleted, c.selection.nominees.Updated
	}
	if m.is(flagUnreadable) {
		d.Last = policy.Undecodable
	}
	if m.is(flagAdopted) {
		d.Owner = policy.Adopted
	}
	b := c.count(h, d, m)
	if !c.env.opts.DeleteExtra {
		return nil
	}
	// A database may map the key and the row's current one to the same row, so the row follows.
	row := h.row
	if h.resent {
		row = nil
	} else if row == nil && d.AlreadyDeleted && len(m.image) > 0 {
		row = m // see keepDelete
	}
	return c.selection.plan.add(h.table, b, row, m)
}

func (c *keyJudge) count(h *history, d difference, e *entry) *bucket {
	t := h.table
	d.Cascaded, d.Repeated = c.selection.nominees != nil, c.selection.attempts.exhausted(t, e)
	b := t.byDifference[d]
	if b == nil {
		b = &bucket{difference: d, id: int32(len(t.buckets)), firstRow: e.index}
		t.byDifference[d], t.buckets = b, append(t.buckets, b)
	}
	b.keys, b.firstRow = b.keys+1, min(b.firstRow, e.index)
	if len(b.examples) < c.env.opts.Examples && !e.is(flagProtected) && !h.screened {
		example := Example{Key: printable(string(e.label))}
		if !d.Remove {
			c.judge(h, h.latest(), &example.Columns)
		}
		b.examples = append(b.examples, example)
	}
	return b
}

// rehearseDelete encodes the sink's usual delete for a message. That must succeed, or it
// would stop the sink, and it must have exactly the message's key.
func (c *keyJudge) rehearseDelete(ctx context.Context, of *table, m *entry) (_ mismatch, passesFilter bool) {
	if len(m.image) == 0 {
		return irreversible, false
	}
	if c.deletes == nil {
		c.deletes = c.env.format.newPreviews(ctx, c.env.format.shaped)
	}
	if t := of.definition; c.deleted.Table != t {
		c.deleted = event.Event{Kind: event.Rows, Op: event.Delete, Rows: 1, Table: t, Images: event.Images{Before: t.AllColumns()},
			Txn: &event.Txn{Snapshot: &event.Snapshot{ID: "repair", Chunk: 1}}}
	}
	c.deleted.Raw = m.image
	var got entry
	err := c.deletes.of(&c.deleted, func(sent *sink.Message, key *message.Key, value *message.Value) error {
		if value.Kind == message.Delete {
			c.digester.setKey(&got, key)
			got.partition, passesFilter = sent.Partition, true
		}
		return nil
	})
	switch {
	case err != nil || got.key != m.key || !of.keyIsUnique():
		return irreversible, passesFilter
	case got.sharesSlot(m):
		return currentKey, true
	case got.keyBytes == m.keyBytes:
		return otherPartition, true
	}
	return otherBytes, true
}
