package verify

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/event"
)

const (
	imageOverhead = 4 // bytes that each image adds to a request
	maxImageBytes = snapshot.MaxRepairBytes - imageOverhead

	maxLargeRequestKeys = 10_000 // fewer than the rows of a chunk
)

// repair carries out the plans of the last comparison.
//
// Rows follow removals, because a consumer may equate a removed key with a live one.
// If keys may have moved, the rows also go first, so that a failure loses none.
func (s *selection) repair(ctx context.Context, send Send) error {
	if err := s.env.checkUnchanged(ctx); err != nil {
		return err
	}
	if err := s.nominees.beforeRepair(ctx); err != nil {
		return err
	}
	s.attempts.startRound()
	began, moving := s.env.opts.Drift.Now(), map[*table]bool{}
	for _, t := range s.tables {
		moving[t] = t.countKeys(func(b *bucket) bool { return b.applied() && b.movesRows() && b.repairs.Deletes > 0 }) > 0
	}
	batch := repairBatch{env: s.env, selection: s, send: send}
	err := batch.sendAll(ctx, func(t *table, _ *bucket, kind step) bool { return moving[t] && kind == stepRow })
	if err != nil {
		return err
	}
	held, again := map[*table]bool{}, map[*table]bool{}
	for _, t := range s.tables {
		held[t] = moving[t] && !s.publishedAll(t, began)
		again[t] = moving[t] && !held[t] && !t.result.Snapshot && t.mayEquateKeys()
	}
	batch.repeating = moving
	err = batch.sendAll(ctx, func(t *table, b *bucket, kind step) bool {
		if kind == stepRow {
			return !moving[t] || again[t]
		}
		return !held[t] || !b.movesRows()
	})
	for _, t := range s.tables {
		if err == nil && t.result.Snapshot && !held[t] {
			err = batch.republish(ctx, t)
		}
	}
	return err
}

func (b *bucket) applied() bool   { return b.decision.Action == policy.Apply }
func (b *bucket) movesRows() bool { return b.MayHaveMoved || b.Replaced }

// publishedAll reports whether every row of a table's plan has reached the topic.
func (s *selection) publishedAll(t *table, since time.Time) bool {
	omitted := t.countKeys(func(b *bucket) bool { return b.applied() && !b.Remove && b.repairs.Rows < b.keys })
	oversized := s.env.driftOf(t, t.result.Topic).HasSince(event.DriftOversized, since)
	return omitted == 0 && (!oversized || s.env.sink.Oversize == "dead_letter") // that policy has sent a stub
}

// mayEquateKeys reports whether a database could map a removed key to a live row.
func (t *table) mayEquateKeys() bool {
	return t.countKeys(func(b *bucket) bool { return b.NeedsTombstone }) > 0 || t.hasTextKey()
}

// checkUnchanged detects a reload between the plan and its confirmation.
func (s *sinkCursor) checkUnchanged(ctx context.Context) error {
	if err := s.refreshState(ctx); err != nil {
		return err
	}
	return s.checkSettings()
}

// repairBatch collects the content of one request after another.
type repairBatch struct {
	env       *environment
	selection *selection
	send      Send
	repeating map[*table]bool // their rows have been counted
	requests  int             // that were sent

	table       *table
	items       []repairItem
	bytes       int
	mustBeSaved bool // see mayOutgrowState
}

type repairItem struct {
	planHeader
	data []byte
}

// sendAll publishes the selected records of the differences that the policy allows.
func (r *repairBatch) sendAll(ctx context.Context, selected func(*table, *bucket, step) bool) error {
	err := r.selection.plan.each(func(h *planHeader, data []byte) error {
		t := r.selection.tables[h.Table]
		b := t.buckets[h.Bucket]
		wanted := b.applied() && selected(t, b, h.Step)
		r.selection.attempts.note(h, wanted)
		if !wanted {
			return nil
		}
		return r.add(ctx, t, repairItem{*h, bytes.Clone(data)})
	})
	if err != nil {
		return err
	}
	return r.flush(ctx)
}

// republish sends all rows of a table, after the removal of keys whose rows are unknown.
func (r *repairBatch) republish(ctx context.Context, t *table) error {
	r.env.opts.Progress(Progress{Step: "republishing " + t.result.Table})
	if r.env.opts.Automatic == nil {
		return r.send(&Request{Table: r.env.sinkTable(t.name), AllRows: true})
	}
	// Unlike a snapshot, repair requests obey load, and leave out a row that does not fit.
	err := r.env.source.ScanKeys(ctx, t.name, t.fill.where, func(e *event.Event) error {
		return r.addRows(ctx, t, e)
	})
	if err != nil {
		return err
	}
	return r.flush(ctx)
}

func (r *repairBatch) addRows(ctx context.Context, t *table, rows *event.Event) error {
	var scanner event.Scanner
	for scanner.Reset(rows); scanner.Next(); {
		if err := r.add(ctx, t, repairItem{planHeader{Step: stepRow}, snapshot.KeyImage(rows.Table, scanner.Row().After)}); err != nil {
			return err
		}
	}
	return scanner.Err()
}

func (r *repairBatch) add(ctx context.Context, t *table, item repairItem) error {
	size := len(item.data) + imageOverhead
	if item.Step == stepTombstone {
		size = len(item.data) + snapshot.TombstoneOverhead
	}
	afterTombstones := len(r.items) > 0 && r.items[0].Step == stepTombstone && item.Step != stepTombstone
	mustBeSaved := !r.mayOutgrowState(t, &item)
	if t != r.table || afterTombstones || len(t.former)+r.bytes+size > r.maxBytes(mustBeSaved || r.mustBeSaved) {
		if err := r.flush(ctx); err != nil {
			return err
		}
	}
	r.table, r.items, r.bytes = t, append(r.items, item), r.bytes+size
	r.mustBeSaved = r.mustBeSaved || mustBeSaved
	return nil
}

// mayOutgrowState reports whether an item can be in a request that is too large to be saved, and so is
// lost in a crash. The drift record of an automatic repair then causes another comparison. But a
// delete that counts against max_deletes would count twice.
func (r *repairBatch) mayOutgrowState(t *table, item *repairItem) bool {
	return r.env.opts.Automatic != nil && item.Step == stepDelete && !t.buckets[item.Bucket].decision.Charged
}

// maxBytes returns the limit of the current request.
func (r *repairBatch) maxBytes(mustBeSaved bool) int {
	limits := &r.env.destination.Snapshot
	exceedsRate := limits.RowsPerSecond > 0 && int64(len(r.items)) >= limits.RowsPerSecond
	if mustBeSaved || exceedsRate || len(r.items) >= maxLargeRequestKeys {
		return snapshot.MaxRepairBytes
	}
	return snapshot.MaxUnsavedRepairBytes(int(limits.ChunkBytes))
}

func (r *repairBatch) flush(ctx context.Context) error {
	t := r.table
	items, err := r.withoutRewrittenKeys(ctx)
	r.items = r.items[:0]
	r.bytes = 0
	r.mustBeSaved = false
	if err != nil || len(items) == 0 {
		return err
	}
	request := &Request{Table: r.env.sinkTable(t.name), Layout: snapshot.Layout(t.definition), Former: t.former}
	for _, item := range items {
		switch item.Step {
		case stepTombstone:
			request.Tombstones = append(request.Tombstones, event.StoredKey{Partition: item.Partition, Key: item.data})
		case stepDelete:
			if err := request.addDelete(t, item.data); err != nil {
				return err
			}
		default:
			request.Keys = append(request.Keys, item.data)
		}
		if item.Step != stepRow && t.buckets[item.Bucket].decision.Charged {
			request.Charged++
		}
	}
	if len(request.Keys) < len(items) {
		request.Compared = t.comparison.checkedEnds()
	}
	done, plan := &t.result.Repaired, t.result.Plan
	r.env.opts.Progress(Progress{Step: "repairing " + t.result.Table, Unit: "keys", Done: done.Rows + done.Deletes, Total: plan.Rows + plan.Deletes})
	if err := r.send(request); err != nil {
		return err
	}
	r.requests++
	if done.Deletes += int64(len(request.Deletes) + len(request.Tombstones)); !r.repeating[t] {
		done.Rows += int64(len(request.Keys))
	}
	return nil
}

// withoutRewrittenKeys returns the items, less the removals of keys that have got a message since the
// comparison. The stream's guard does the same, but would read all those messages for each request.
func (r *repairBatch) withoutRewrittenKeys(ctx context.Context) ([]repairItem, error) {
	if len(r.items) == 0 || r.items[0].Step == stepRow {
		return r.items, nil
	}
	if r.selection.nominees != nil && r.requests == 0 { // most cascades need no other, and their comparison has just ended
		return r.items, nil
	}
	rewritten, err := r.table.comparison.keysWrittenSince(ctx)
	return slices.DeleteFunc(r.items, func(item repairItem) bool {
		return item.Step != stepRow && rewritten.has(item.KeyBytes, item.Partition)
	}), err
}
