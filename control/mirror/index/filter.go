package index

import (
	"bytes"
	"errors"
	"hash/maphash"
	"maps"
	"math/bits"
)

const (
	maxFilterBytes = 32 << 20
	linkOverhead   = 200
	maxSampledKeys = 1 << 14
)

// ErrTooMany means that the matching messages do not fit in memory.
var ErrTooMany = errors.New("the cascade affects too many keys")

// Filter keeps only the messages that refer to some parents by one foreign key.
type Filter struct {
	foreignKey int
	links      map[Parent]map[link]bool
	last       map[string][]byte // encoded entries, by slot
	dictionary dictionary
	bytes      int
	keys       keySample
}

type link struct{ slot, referenced string }

// NewFilter returns a Filter that can look up the given parents, and [Unknown].
func NewFilter(foreignKey int, parents []Parent) *Filter {
	f := &Filter{foreignKey: foreignKey, links: map[Parent]map[link]bool{Unknown: nil}, last: map[string][]byte{},
		keys: keySample{seed: maphash.MakeSeed(), hashes: map[uint64]bool{}}}
	for _, parent := range parents {
		f.links[parent] = nil
	}
	return f
}

// forget drops a key's last message, and returns its slot.
func (f *Filter) forget(partition int32, key []byte) string {
	slot := string(f.dictionary.appendSlot(nil, partition, key))
	f.bytes -= len(f.last[slot])
	delete(f.last, slot)
	return slot
}

// Put implements Messages.
func (f *Filter) Put(e *Entry) error {
	slot, parent := f.forget(e.Partition, e.Key), e.Parents[f.foreignKey]
	f.keys.add(slot)
	if links, wanted := f.links[parent]; !wanted {
		return nil
	} else if links == nil {
		f.links[parent] = map[link]bool{}
	}
	if l := (link{slot, string(e.Referenced)}); !f.links[parent][l] {
		f.links[parent][l] = true
		f.bytes += linkOverhead + len(l.slot) + len(l.referenced)
	}
	f.last[slot] = bytes.Clone(f.dictionary.appendEntry(nil, e))
	if f.bytes += len(f.last[slot]); f.bytes > maxFilterBytes {
		return ErrTooMany
	}
	return nil
}

// Delete implements Messages.
func (f *Filter) Delete(partition int32, key []byte) error {
	f.keys.remove(f.forget(partition, key))
	return nil
}

// Lookup implements Messages.
func (f *Filter) Lookup(_ int, parents []Parent, visit Visitor) error {
	for _, parent := range parents {
		if err := f.visitChildren(parent, visit); err != nil {
			return err
		}
	}
	return nil
}

func (f *Filter) visitChildren(parent Parent, visit Visitor) (err error) {
	for l := range f.links[parent] {
		var last *Entry
		if data := f.last[l.slot]; data != nil {
			last, err = f.dictionary.parseEntry([]byte(l.slot), data)
		}
		switch {
		case err != nil:
		case last != nil && last.Parents[f.foreignKey] == parent && string(last.Referenced) == l.referenced:
			err = visit(last, last.Referenced, false)
		case l.referenced != "":
			err = visit(nil, []byte(l.referenced), false)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Keys implements Messages.
func (f *Filter) Keys() (int64, error) { return int64(len(f.keys.hashes)) << f.keys.zeros, nil }

// keySample counts keys in bounded memory, by keeping the hashes that end with enough zeros.
type keySample struct {
	seed   maphash.Seed
	hashes map[uint64]bool
	zeros  int
}

func (s *keySample) add(key string) {
	if hash := maphash.String(s.seed, key); bits.TrailingZeros64(hash) >= s.zeros {
		s.hashes[hash] = true
	}
	if len(s.hashes) > maxSampledKeys {
		s.zeros++
		maps.DeleteFunc(s.hashes, func(hash uint64, _ bool) bool { return bits.TrailingZeros64(hash) < s.zeros })
	}
}

func (s *keySample) remove(key string) { delete(s.hashes, maphash.String(s.seed, key)) }
