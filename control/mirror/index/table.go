package index

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// minSweepWrites keeps small tables from being swept often.
const minSweepWrites = 100_000

// keyRange is the prefix of a set of keys in a Store.
type keyRange uint32

const keyRangeBytes = 4

func (r keyRange) append(dst []byte) []byte { return binary.BigEndian.AppendUint32(dst, uint32(r)) }

func (r keyRange) appendParent(dst []byte, foreignKey int, parent Parent) []byte {
	return binary.BigEndian.AppendUint64(binary.AppendUvarint(r.append(dst), uint64(foreignKey)), uint64(parent))
}

func (s *Store) newRange() keyRange {
	s.ranges++
	return keyRange(s.ranges)
}

func (s *Store) dropRange(r keyRange) error {
	if err := s.commit(); err != nil {
		return err
	}
	return s.fail(s.db.DeleteRange(r.append(nil), (r + 1).append(nil), pebble.NoSync))
}

// free deletes some ranges.
func (s *Store) free(ranges []keyRange) error {
	if len(ranges) == 0 {
		return nil
	}
	for _, r := range ranges {
		if err := s.dropRange(r); err != nil {
			return err
		}
	}
	_, err := s.db.AsyncFlush() // only then does Pebble free the space
	return s.fail(err)
}

// Table is the index of one table. Writes never read, so a row's earlier links remain
// until two sweeps have passed.
type Table struct {
	store           *Store
	topic           *Topic
	messages        keyRange // slot -> entry; outdated unless the table owns the slot
	links, oldLinks keyRange // foreign key, parent, slot, referenced values -> nothing

	createdAt int   // Store.commits then
	keys      int64 // at the last count
	uncounted int64 // writes since then
	countedAt int64 // Topic.writes then
	linked    int64 // entries that were written to links
	written   int64 // bytes
	swept     time.Time

	slot, key, value []byte // scratch space
}

func (t *Table) messageKey(slot []byte) []byte {
	t.key = append(t.messages.append(t.key[:0]), slot...)
	return t.key
}

// Put implements Messages.
func (t *Table) Put(e *Entry) error {
	s := t.store
	t.uncounted++
	t.slot = s.dictionary.appendSlot(t.slot[:0], e.Partition, e.Key)
	t.value = s.dictionary.appendEntry(t.value[:0], e)
	err := s.set(t.messageKey(t.slot), t.value)
	t.written += int64(len(t.key) + len(t.value))
	if cap(t.value) > blockBytes {
		t.value = nil
	}
	if err != nil {
		return err
	}
	owner := t.messages
	if e.Ambiguous {
		owner = anyOwner
	}
	if err := t.topic.own(t.slot, owner); err != nil {
		return err
	}
	return t.link(t.slot, e)
}

func (t *Table) link(slot []byte, e *Entry) error {
	t.linked++
	for i, parent := range e.Parents {
		if parent == Null {
			continue
		}
		t.key = append(appendBytes(t.links.appendParent(t.key[:0], i, parent), slot), e.Referenced...)
		if err := t.store.set(t.key, nil); err != nil {
			return err
		}
	}
	return nil
}

// Delete implements Messages.
func (t *Table) Delete(partition int32, key []byte) error {
	t.uncounted++
	t.slot = t.store.dictionary.appendSlot(t.slot[:0], partition, key)
	if err := t.topic.disown(t.slot); err != nil {
		return err
	}
	return t.deleteMessage(t.slot)
}

func (t *Table) deleteMessage(slot []byte) error {
	return t.store.delete(t.messageKey(slot))
}

// isOwner reports whether a value of Topic.owners includes the table.
func (t *Table) isOwner(value []byte) bool {
	if len(value) != keyRangeBytes {
		return false
	}
	owner := keyRange(binary.BigEndian.Uint32(value))
	return owner == t.messages || owner == anyOwner
}

// scanMessages visits the live messages, and deletes those whose keys the table has lost.
func (t *Table) scanMessages(visit func(slot, data []byte) error) error {
	s := t.store
	if !t.topic.IsDivided() {
		return s.scan(t.messages.append(nil), visit)
	}
	owners, err := s.newIterator(t.topic.owners.append(nil))
	if err != nil {
		return err
	}
	err = s.scan(t.messages.append(nil), func(slot, data []byte) error {
		key := t.topic.ownerKey(slot)
		if owners.SeekGE(key) && bytes.Equal(owners.Key(), key) && t.isOwner(owners.Value()) {
			return visit(slot, data)
		}
		return cmp.Or(s.fail(owners.Error()), t.deleteMessage(slot))
	})
	return cmp.Or(s.fail(owners.Close()), err)
}

// Keys implements Messages. The result is within a tenth of the truth.
func (t *Table) Keys() (_ int64, err error) {
	byOthers := (t.topic.writes - t.countedAt) / int64(len(t.topic.tables))
	if t.uncounted+byOthers > t.keys/10 {
		t.uncounted = 0
		t.countedAt = t.topic.writes
		t.keys, err = t.count()
	}
	return t.keys, err
}

// count needs no scan if the last commit has built the whole table.
func (t *Table) count() (keys int64, err error) {
	s := t.store
	err = s.commit()
	if built := s.ingested[t.messages]; built > 0 && s.commits == t.createdAt+1 && !t.topic.IsDivided() {
		return built, err
	}
	err = t.scanMessages(func(_, _ []byte) error {
		keys++
		return nil
	})
	return keys, err
}

func (t *Table) sweep(ctx context.Context, neededSince time.Time) error {
	keys, err := t.Keys()
	if err != nil || t.linked < 2*keys+minSweepWrites || t.swept.After(neededSince) {
		return err
	}
	s := t.store
	if err := s.dropRange(t.oldLinks); err != nil {
		return err
	}
	t.oldLinks, t.links = t.links, s.newRange()
	t.linked, t.swept = 0, time.Now()
	return t.scanMessages(func(slot, data []byte) error {
		e, err := s.dictionary.parseEntry(slot, data)
		if err = errors.Join(err, ctx.Err()); err != nil {
			return s.fail(err)
		}
		return t.link(slot, e)
	})
}
