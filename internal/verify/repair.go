package verify

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/tablefilter"
	"github.com/binlogmq/binlogmq/internal/verify/message"
	"github.com/binlogmq/binlogmq/sink"
)

const (
	imageOverhead = 4 // bytes that each image adds to a request
	maxImageBytes = snapshot.MaxRepairBytes - imageOverhead
)

// rehearseDelete returns how an extra key can be deleted. The usual delete must encode,
// or it would stop the sink, and it must have exactly that key.
func (c *comparison) rehearseDelete(ctx context.Context, h *history) verdict {
	m, t := h.latest(), h.table.definition
	if len(m.image) == 0 {
		return irreversibleKey
	}
	rows := &event.Event{Kind: event.Rows, Op: event.Delete, Rows: 1, Table: t, Images: event.Images{Before: t.AllColumns()}, Raw: m.image,
		Txn: &event.Txn{Snapshot: &event.Snapshot{ID: "repair", Chunk: 1}}}
	var got entry
	err := c.format.preview(ctx, c.format.shaped, rows, func(sent *sink.Message, key *message.Key, value *message.Value) error {
		if value.Kind == message.Delete {
			c.digester.setKey(&got, key)
			got.partition = sent.Partition
		}
		return nil
	})
	switch {
	case err != nil || got.key != m.key:
		return irreversibleKey
	case got.sharesSlot(m):
		return noRow
	case got.keyBytes == m.keyBytes:
		return movedKey
	}
	return outdatedKey
}

// step orders the parts of a table's repair. Rows come last, because a consumer may
// equate a deleted key with a republished one.
type step uint8

const (
	stepTombstone step = iota
	stepDelete
	stepRow
)

// repairHeader precedes the image or key in a record of Verifier.repairs. Its order
// sorts rows by table, step and key.
type repairHeader struct {
	Table     int32
	Step      step
	Index     uint64
	Verdict   verdict
	Bucket    int32 // its partition
	Partition int32 // of the message
}

// proposeRepair keeps a row image or a key until its bucket is known to be planned.
func (c *comparison) proposeRepair(t *table, id bucketID, s step, e *entry, data []byte) error {
	header, err := binary.Append(c.record[:0], binary.BigEndian, repairHeader{t.id, s, e.index, id.verdict, id.partition, e.partition})
	if err != nil {
		return err
	}
	return tempFileError(c.repairs.Add(append(header, data...)))
}

// WithholdDeletes removes the deletes from the plan of a result.
func (v *Verifier) WithholdDeletes(r *Result) {
	t := v.tables[slices.IndexFunc(v.tables, func(t *table) bool { return &t.result == r })]
	for _, b := range t.buckets {
		if b.planned && b.repairs.Deletes > 0 {
			b.planned, r.Plan.Rows = false, r.Plan.Rows-b.repairs.Rows
		}
	}
	r.Plan.Deletes, r.Risky, r.Snapshot = 0, 0, false
}

// Repair carries out the plans in the results of Compare, then compares the
// affected topics again. send must return once the sink has published a request.
func (v *Verifier) Repair(ctx context.Context, send func(admin.SnapshotOrder) error, report func(*Result)) error {
	if err := v.checkUnchanged(ctx); err != nil {
		return err
	}
	if err := v.sendRepairs(send); err != nil {
		return err
	}
	for _, t := range v.tables {
		if t.result.Snapshot {
			v.opts.Progress(Progress{Step: "republishing " + t.result.Table})
			if err := send(admin.SnapshotOrder{Sinks: []string{v.sink.Name}, Tables: []string{tablefilter.Literal(t.name.Schema, t.name.Table)}}); err != nil {
				return err
			}
		}
	}
	v.repairs.Clear()
	v.opts.Repair = false
	repaired := slices.DeleteFunc(slices.Clone(v.topics), func(topic *topic) bool {
		return !slices.ContainsFunc(topic.tables, func(t *table) bool { return t.result.Repaired != Repairs{} })
	})
	return v.compareTopics(ctx, repaired, report)
}

func (v *Verifier) sendRepairs(send func(admin.SnapshotOrder) error) error {
	var batch repairBatch
	for record, err := range v.repairs.All() {
		var header repairHeader
		var size int
		if err == nil {
			size, err = binary.Decode(record, binary.BigEndian, &header)
		}
		if err != nil {
			return tempFileError(err)
		}
		t, data, overhead := v.tables[header.Table], bytes.Clone(record[size:]), imageOverhead
		if !t.buckets[bucketID{header.Verdict, header.Bucket}].planned {
			continue
		}
		if header.Step == stepTombstone {
			overhead = snapshot.TombstoneOverhead
		}
		if t != batch.table || batch.bytes+len(data)+overhead > snapshot.MaxRepairBytes || len(batch.Tombstones) > 0 && header.Step != stepTombstone {
			if err := v.sendBatch(&batch, send); err != nil {
				return err
			}
			batch = repairBatch{SnapshotRepair: admin.SnapshotRepair{Former: t.former}, table: t, bytes: len(t.former)}
		}
		switch batch.bytes += len(data) + overhead; header.Step {
		case stepTombstone:
			batch.Tombstones = append(batch.Tombstones, admin.StoredKey{Partition: header.Partition, Key: data})
		case stepDelete:
			batch.Deletes = append(batch.Deletes, data)
		default:
			batch.Keys = append(batch.Keys, data)
		}
	}
	return v.sendBatch(&batch, send)
}

// checkUnchanged detects a reload between the plan and its confirmation.
func (v *Verifier) checkUnchanged(ctx context.Context) error {
	if _, err := v.loadCursor(ctx); err != nil {
		return err
	}
	return v.checkSettings()
}

// repairBatch is the content of one request.
type repairBatch struct {
	admin.SnapshotRepair
	table *table
	bytes int
}

func (v *Verifier) sendBatch(b *repairBatch, send func(admin.SnapshotOrder) error) error {
	t := b.table
	if t == nil {
		return nil
	}
	done, plan, request := &t.result.Repaired, t.result.Plan, b.SnapshotRepair
	v.opts.Progress(Progress{Step: "repairing " + t.result.Table, Unit: "keys", Done: done.Rows + done.Deletes, Total: plan.Rows + plan.Deletes})
	request.Schema, request.Table, request.Layout, request.Reason = t.name.Schema, t.name.Table, snapshot.Layout(t.definition), v.opts.Reason
	err := send(admin.SnapshotOrder{Sinks: []string{v.sink.Name}, Repair: &request})
	if err == nil {
		done.Rows += int64(len(b.Keys))
		done.Deletes += int64(len(b.Deletes) + len(b.Tombstones))
	}
	return err
}
