package index

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// minSweepWrites keeps small tables from being swept often.
const minSweepWrites = 100_000

// keyRange is the prefix of a set of keys in a Store.
type keyRange uint32

func (r keyRange) append(dst []byte) []byte { return binary.BigEndian.AppendUint32(dst, uint32(r)) }

func (r keyRange) appendParent(dst []byte, foreignKey int, parent Parent) []byte {
	return binary.BigEndian.AppendUint64(binary.AppendUvarint(r.append(dst), uint64(foreignKey)), uint64(parent))
}

func (s *Store) newRange() keyRange {
	s.ranges++
	return keyRange(s.ranges)
}

func (s *Store) dropRange(r keyRange) error {
	return s.wrote(s.batch.DeleteRange(r.append(nil), (r + 1).append(nil), nil))
}

// Table is the index of one table. Writes never read, so a row's earlier links remain
// until two sweeps have passed.
type Table struct {
	store           *Store
	messages        keyRange // slot -> entry
	links, oldLinks keyRange // foreign key, parent, slot, referenced values -> nothing

	keys      int64 // at the last count
	uncounted int64 // writes since then
	linked    int64 // entries that were written to links
	written   int64 // bytes
	swept     time.Time

	slot, key, value []byte // scratch space
}

// NewTable adds an empty table.
func (s *Store) NewTable() *Table {
	return &Table{store: s, messages: s.newRange(), links: s.newRange(), oldLinks: s.newRange()}
}

// Written returns the bytes of all messages that were put.
func (t *Table) Written() int64 { return t.written }

// Drop deletes the table.
func (t *Table) Drop() error {
	for _, r := range []keyRange{t.messages, t.links, t.oldLinks} {
		if err := t.store.dropRange(r); err != nil {
			return err
		}
	}
	if err := t.store.commit(); err != nil {
		return err
	}
	_, err := t.store.db.AsyncFlush() // only then does Pebble free the space
	return t.store.fail(err)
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
	err := s.wrote(s.batch.Set(t.messageKey(t.slot), t.value, nil))
	t.written += int64(len(t.key) + len(t.value))
	if cap(t.value) > batchBytes {
		t.value = nil
	}
	if err != nil {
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
		if err := t.store.wrote(t.store.batch.Set(t.key, nil, nil)); err != nil {
			return err
		}
	}
	return nil
}

// Delete implements Messages.
func (t *Table) Delete(partition int32, key []byte) error {
	t.uncounted++
	t.slot = t.store.dictionary.appendSlot(t.slot[:0], partition, key)
	return t.store.wrote(t.store.batch.Delete(t.messageKey(t.slot), nil))
}

// get returns nil for a deleted key.
func (t *Table) get(slot []byte) (*Entry, error) {
	if err := t.store.commit(); err != nil {
		return nil, err
	}
	data, closer, err := t.store.db.Get(t.messageKey(slot))
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, t.store.fail(err)
	}
	defer closer.Close()
	e, err := t.store.dictionary.parseEntry(slot, bytes.Clone(data))
	return e, t.store.fail(err)
}

// Lookup implements Messages.
func (t *Table) Lookup(foreignKey int, parent Parent, visit Visitor) error {
	for _, links := range []keyRange{t.oldLinks, t.links} {
		prefix := links.appendParent(nil, foreignKey, parent)
		err := t.store.scan(prefix, func(link, _ []byte) error {
			p := parser{rest: bytes.Clone(link)}
			last, err := t.get(p.bytes())
			referenced := p.rest
			switch {
			case err != nil:
				return err
			case last != nil && last.Parents[foreignKey] == parent && bytes.Equal(last.Referenced, referenced):
				if links == t.oldLinks {
					return nil
				}
				return visit(last, referenced, false)
			case len(referenced) > 0:
				err = visit(nil, referenced, last == nil)
			}
			if err == nil && parent == Unknown { // every cascade would visit it again
				err = t.store.wrote(t.store.batch.Delete(slices.Concat(prefix, link), nil))
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Keys implements Messages. The result is within a tenth of the truth.
func (t *Table) Keys() (_ int64, err error) {
	if t.uncounted > t.keys/10 {
		t.keys, t.uncounted = 0, 0
		err = t.store.scan(t.messages.append(nil), func(_, _ []byte) error {
			t.keys++
			return nil
		})
	}
	return t.keys, err
}

// Sweep frees the space of outdated links once they may outnumber the others. It keeps those
// that were valid at any time since neededSince.
func (t *Table) Sweep(ctx context.Context, neededSince time.Time) error {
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
	return s.scan(t.messages.append(nil), func(slot, data []byte) error {
		e, err := s.dictionary.parseEntry(slot, data)
		if err = errors.Join(err, ctx.Err()); err != nil {
			return s.fail(err)
		}
		return t.link(slot, e)
	})
}
