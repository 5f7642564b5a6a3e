package index

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/binlogmq/binlogmq/control/mirror/verify/extsort"
)

// The children of a parent are scattered over a table, and Pebble reads and decompresses a whole block for
// each. So a lookup first collects the links of all its parents, and then reads their messages in the order
// of their slots. A cascade that deletes every second row then reads each block once, not once per row.
//
// A visitor may add messages meanwhile. Each row is judged by its last message at the time of its visit.
// The lookup misses only the links of those new messages, which are newer than the cascade.

// linkMemory bounds the links that a lookup sorts in memory.
const linkMemory = 4 << 20

// foundLink is a link of one of a lookup's parents.
type foundLink struct {
	slot, referenced []byte
	links            keyRange // that have it
	parent           Parent
}

// append encodes l, so that records sort by their range and slot.
func (l *foundLink) append(dst []byte) []byte {
	dst = append(l.links.append(dst), l.slot...)
	dst = binary.BigEndian.AppendUint64(dst, uint64(l.parent))
	dst = append(dst, l.referenced...)
	return binary.BigEndian.AppendUint32(dst, uint32(keyRangeBytes+len(l.slot)))
}

// decode reverses append. Afterwards, l aliases record.
func (l *foundLink) decode(record []byte) {
	key := keyOf(record)
	rest := record[len(key) : len(record)-4]
	l.links = keyRange(binary.BigEndian.Uint32(key))
	l.slot = key[keyRangeBytes:]
	l.parent = Parent(binary.BigEndian.Uint64(rest))
	l.referenced = rest[8:]
}

// Lookup implements Messages.
func (t *Table) Lookup(foreignKey int, parents []Parent, visit Visitor) error {
	found := extsort.NewCompressed(keyOf, linkMemory)
	defer found.Clear()
	for _, links := range []keyRange{t.oldLinks, t.links} {
		if err := t.collectLinks(found, links, foreignKey, parents); err != nil {
			return err
		}
	}
	r := lastMessages{table: t, messages: seeker{store: t.store}, owners: seeker{store: t.store}}
	defer r.close()
	var link foundLink
	for record, err := range found.All() {
		if err != nil {
			return t.store.fail(err)
		}
		link.decode(record)
		last, err := r.get(link.slot)
		if err == nil {
			err = t.visitLink(foreignKey, &link, last, visit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t *Table) collectLinks(found *extsort.Sorter, links keyRange, foreignKey int, parents []Parent) error {
	s := t.store
	it, err := s.newIterator(links.append(nil))
	if err != nil {
		return err
	}
	var prefix, record []byte
	for i := 0; i < len(parents) && err == nil; i++ {
		err = s.ctx.Err()
		prefix = links.appendParent(prefix[:0], foreignKey, parents[i])
		for ok := it.SeekGE(prefix); ok && err == nil && bytes.HasPrefix(it.Key(), prefix); ok = it.Next() {
			p := parser{rest: it.Key()[len(prefix):]}
			link := foundLink{slot: p.bytes(), links: links, parent: parents[i]}
			link.referenced = p.rest
			record = link.append(record[:0])
			err = cmp.Or(p.err, found.Add(record))
		}
		err = cmp.Or(err, it.Error()) // the next seek would clear it
	}
	return s.fail(cmp.Or(it.Close(), err))
}

// visitLink visits the row of a link. last is nil if its key is deleted.
func (t *Table) visitLink(foreignKey int, l *foundLink, last *Entry, visit Visitor) (err error) {
	switch {
	case last != nil && last.Parents[foreignKey] == l.parent && bytes.Equal(last.Referenced, l.referenced):
		if l.links == t.oldLinks {
			return nil
		}
		return visit(last, last.Referenced, false)
	case len(l.referenced) > 0:
		err = visit(nil, bytes.Clone(l.referenced), last == nil)
	}
	// Every cascade would visit it again. In an anonymous topic, other tables must do so.
	if err == nil && l.parent == Unknown && !t.topic.anonymous {
		key := appendBytes(l.links.appendParent(nil, foreignKey, l.parent), l.slot)
		err = t.store.delete(append(key, l.referenced...))
	}
	return err
}

// lastMessages reads the messages of a table's slots, in ascending order.
type lastMessages struct {
	table            *Table
	messages, owners seeker
}

// get returns nil for a deleted key.
func (r *lastMessages) get(slot []byte) (*Entry, error) {
	t := r.table
	if t.topic.IsDivided() {
		owner, err := r.owners.get(t.topic.ownerKey(slot))
		if !t.isOwner(owner) {
			return nil, err
		}
	}
	data, err := r.messages.get(t.messageKey(slot))
	if data == nil {
		return nil, err
	}
	both := slices.Concat(slot, data) // the entry aliases them
	e, err := t.store.dictionary.parseEntry(both[:len(slot):len(slot)], both[len(slot):])
	return e, t.store.fail(err)
}

func (r *lastMessages) close() {
	r.messages.close()
	r.owners.close()
}

// seeker reads the current values of keys in one keyRange. Ascending keys share the blocks that it has read.
type seeker struct {
	store   *Store
	it      *pebble.Iterator // nil before the first read
	commits int              // Store.commits when it was opened
}

// get returns nil for a missing key. A value is valid until the next call.
func (k *seeker) get(key []byte) (_ []byte, err error) {
	s := k.store
	if err := s.commit(); err != nil {
		return nil, err
	}
	if k.it == nil || k.commits != s.commits {
		k.close()
		if k.it, err = s.newIterator(slices.Clone(key[:keyRangeBytes])); err != nil {
			return nil, err
		}
		k.commits = s.commits
	}
	if !k.it.SeekGE(key) || !bytes.Equal(k.it.Key(), key) {
		return nil, s.fail(k.it.Error())
	}
	value, err := k.it.ValueAndErr()
	return value, s.fail(err)
}

func (k *seeker) close() {
	if k.it != nil {
		_ = k.store.fail(k.it.Close()) // the store keeps the failure
		k.it = nil
	}
}
