package verify

import (
	"encoding/binary"
	"errors"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/control/mirror/verify/extsort"
)

// plan keeps the row images and keys that a repair may need, until the policy has decided.
// If the disk is too small it keeps only some, and the next comparison finds the rest.
// A nil plan keeps nothing.
type plan struct {
	records *extsort.Sorter
	results *extsort.Sorter          // see laterMessages.states
	bytes   map[policy.Message]int64 // by kind of difference
	buffer  []byte

	// So that no kind crowds out the others, it exceeds its quota only while the disk has room
	// for another one.
	quota     int64 // 0 means unlimited
	freeBytes func() int64
	crowded   bool
	measured  int64 // the size of records when crowded was set
}

// step orders the parts of a table's repair.
type step uint8

const (
	stepTombstone step = iota
	stepDelete
	stepRow
)

const (
	planKeyBytes = 12 // the part of a header that sorts the records: by table, step and index
	indexBits    = 56
)

// planHeader precedes the image or key in a record.
type planHeader struct {
	Table     int32
	Step      step
	Index     uint64
	Bucket    int32
	Partition int32
	KeyBytes  uint64
	Values    uint64 // a digest of the columns outside the key
}

func newPlan(o *Options) *plan {
	if !o.Repair {
		return nil
	}
	p := &plan{records: o.newSorter(planKeyBytes, repairMemory), bytes: map[policy.Message]int64{}, freeBytes: o.freeBytes}
	p.results = o.newSorter(slotKeyBytes, repairMemory)
	if o.Automatic != nil {
		p.quota = max(int64(o.Automatic.TempBytes)/8, repairMemory/2)
	}
	return p
}

func (p *plan) clear() {
	if p != nil {
		p.records.Clear()
		p.results.Clear()
	}
}

func (p *plan) hasRoomFor(kind policy.Message) bool {
	if p == nil || p.quota == 0 || p.bytes[kind] <= p.quota {
		return p != nil
	}
	if size := p.records.Size(); size > p.measured+repairMemory/4 { // that takes a system call
		p.crowded, p.measured = p.freeBytes() < p.quota+repairMemory, size
	}
	return !p.crowded
}

// add keeps a row to publish and a message to remove. Either may be nil.
func (p *plan) add(t *table, b *bucket, row, removed *entry) (err error) {
	if !p.hasRoomFor(b.Last) {
		return nil
	}
	removal, data := stepDelete, []byte(nil)
	if removed != nil {
		if data = removed.image; b.NeedsTombstone {
			removal, data = stepTombstone, removed.stored
		}
		if len(data) == 0 && !(b.NeedsTombstone && removed.is(flagStored)) {
			return nil
		}
	}
	if row != nil {
		err = p.put(t, b, stepRow, row, row.image, &b.repairs.Rows)
	}
	if removed != nil && err == nil {
		err = p.put(t, b, removal, removed, data, &b.repairs.Deletes)
	}
	if errors.Is(err, extsort.ErrFull) {
		return nil
	}
	return tempFileError(err)
}

// append encodes h. A plan can have a record for every row, so it is short.
func (h *planHeader) append(dst []byte) []byte {
	be := binary.BigEndian
	dst = be.AppendUint64(be.AppendUint32(dst, uint32(h.Table)), uint64(h.Step)<<indexBits|h.Index)
	dst = be.AppendUint64(be.AppendUint64(dst, h.KeyBytes), h.Values)
	return binary.AppendVarint(binary.AppendUvarint(dst, uint64(h.Bucket)), int64(h.Partition))
}

// decode reverses append, and returns the rest of the record.
func (h *planHeader) decode(record []byte) []byte {
	be, order := binary.BigEndian, binary.BigEndian.Uint64(record[4:])
	bucket, n := binary.Uvarint(record[28:])
	partition, m := binary.Varint(record[28+n:])
	*h = planHeader{int32(be.Uint32(record)), step(order >> indexBits), order & (1<<indexBits - 1), int32(bucket), int32(partition), be.Uint64(record[12:]), be.Uint64(record[20:])}
	return record[28+n+m:]
}

func (p *plan) put(t *table, b *bucket, s step, e *entry, data []byte, count *int64) (err error) {
	header := planHeader{t.id, s, e.index, b.id, e.partition, e.keyBytes, e.columns.sumWithout(t.keyColumns)}
	p.buffer = header.append(p.buffer[:0])
	if s == stepDelete {
		p.buffer = append(p.buffer, e.computed...)
	}
	p.buffer = append(p.buffer, data...)
	if err = p.records.Add(p.buffer); err == nil {
		p.bytes[b.Last] += int64(len(p.buffer))
		*count++
	}
	return err
}

// each visits the records in order. data is valid during the call.
func (p *plan) each(visit func(h *planHeader, data []byte) error) error {
	if p == nil {
		return nil
	}
	var header planHeader
	for record, err := range p.records.All() {
		if err != nil {
			return tempFileError(err)
		}
		if err := visit(&header, header.decode(record)); err != nil {
			return err
		}
	}
	return nil
}

// sharesValues reports whether a row without a message may equal a message to remove,
// apart from its key.
func (p *plan) sharesValues(t *table) (shared bool, err error) {
	const maxRemoved = 1 << 18
	removed := map[uint64]bool{}
	err = p.each(func(h *planHeader, _ []byte) error {
		switch {
		case h.Table != t.id || shared:
		case h.Step != stepRow:
			removed[h.Values], shared = true, len(removed) >= maxRemoved
		case t.buckets[h.Bucket].Last == policy.Absent:
			shared = removed[h.Values]
		}
		return nil
	})
	return shared || t.countKeys(func(b *bucket) bool { return b.Last == policy.Absent && b.repairs.Rows < b.keys }) > 0, err
}
