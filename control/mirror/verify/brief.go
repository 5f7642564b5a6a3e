package verify

import (
	"encoding/binary"
	"slices"
)

// brief is an entry without its details, in about 25 bytes. One digest stands for all columns.
type brief struct {
	entry        // with only the first 62 bits of key, and the first 40 of keyBytes
	value uint64 // 48 bits of the sum of the table's columns, or see sumText; of a delete, keyNames

	shape shape  // of a message
	older []byte // of a row: 32 bits of its sum in each of the older shapes
}

// shape says which columns a message has, compared with its table.
type shape uint8

const (
	allColumns   shape = 0 // the next ones are indexes in columnSet.omitted, from 1
	unlisted     shape = 7
	extraColumns shape = 8  // a flag: it also has columns that the table lacks
	copied       shape = 16 // a flag: its best verdict is policy.Copied
	shapeBits          = 5
)

const (
	briefKeyBytes  = 8
	briefHeadBytes = 20
	phaseBits      = 2
	olderBytes     = 4
	droppedKeyBits = 24 // of keyBytes
)

// briefKey returns the part of a key's digest that a brief has.
func briefKey(digest []byte) uint64 { return binary.BigEndian.Uint64(digest) >> phaseBits << phaseBits }

// append encodes b, so that briefs sort by key and phase.
func (b *brief) append(dst []byte) []byte {
	be := binary.BigEndian
	dst = be.AppendUint64(dst, briefKey(b.key[:])|uint64(b.phase))
	dst = be.AppendUint32(be.AppendUint64(dst, b.value<<16|b.keyBytes>>56<<8|uint64(uint8(b.flags))), uint32(b.keyBytes>>droppedKeyBits))
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(b.table-otherTable)), uint64(b.partition+1))
	if b.phase == phaseRow {
		return append(binary.AppendUvarint(dst, b.index), b.older...)
	}
	if dst = binary.AppendUvarint(dst, uint64(b.snapshot)<<shapeBits|uint64(b.shape)); b.sequence > 0 {
		dst = be.AppendUint64(dst, uint64(b.sequence))
	}
	return dst
}

// decode reverses append, apart from the key. Afterwards, b aliases record.
func (b *brief) decode(record []byte) {
	be := binary.BigEndian
	packed, rest := be.Uint64(record[briefKeyBytes:]), record[briefHeadBytes:]
	b.phase = phase(record[briefKeyBytes-1] % (1 << phaseBits))
	b.value = packed >> 16
	b.flags = uint32(uint8(packed))
	b.keyBytes = packed>>8<<56 | uint64(be.Uint32(record[briefKeyBytes+8:]))<<droppedKeyBits
	next := func() uint64 {
		n, size := binary.Uvarint(rest)
		rest = rest[size:]
		return n
	}
	b.table, b.partition = int32(next())+otherTable, int32(next())-1
	last := next()
	if b.phase == phaseRow {
		b.index, b.older = last, rest
		return
	}
	if b.snapshot, b.shape, b.sequence = int(last>>shapeBits), shape(last%(1<<shapeBits)), 0; len(rest) > 0 {
		b.sequence = int64(be.Uint64(rest))
	}
}

// columnSet is the columns of a table's rows. Tables of one topic share it if theirs are the same.
type columnSet struct {
	ids     []uint32
	has     []bool     // by ID
	omitted [][]uint32 // the columns that messages lack, for each older shape
	lacking []uint32   // scratch space
}

func (s *columnSet) add(id uint32) {
	s.ids, s.has = append(s.ids, id), append(s.has, make([]bool, max(0, int(id)+1-len(s.has)))...)
	s.has[id] = true
}

// sum returns brief.value, and how many of the columns are in the set.
func (s *columnSet) sum(columns digests) (value uint64, common int) {
	for i := range columns.len() {
		if id, digest := columns.at(i); int(id) < len(s.has) && s.has[id] {
			value, common = value+mix(id, digest), common+1
		}
	}
	return value >> 16, common
}

// listShape returns the shape of a message that lacks some columns.
func (s *columnSet) listShape(columns digests) shape {
	s.lacking = s.lacking[:0]
	for i, id := range s.ids {
		if _, found := columns.find(id, i-len(s.lacking)); !found {
			s.lacking = append(s.lacking, id)
		}
	}
	i := slices.IndexFunc(s.omitted, func(omitted []uint32) bool { return slices.Equal(omitted, s.lacking) })
	if i < 0 {
		if i = len(s.omitted); shape(i+1) < unlisted {
			s.omitted = append(s.omitted, slices.Clone(s.lacking))
		}
	}
	return shape(i + 1)
}

// appendOlder appends brief.older.
func (s *columnSet) appendOlder(dst []byte, row digests) []byte {
	for _, omitted := range s.omitted {
		dst = binary.BigEndian.AppendUint32(dst, uint32(row.sumWithout(omitted)>>32))
	}
	return dst
}

// equalsInShape compares the columns that a row and a message have in common, if that is possible.
func (b *brief) equalsInShape(m *brief) (equal, known bool) {
	switch n := int(m.shape &^ (extraColumns | copied)); {
	case n == int(allColumns):
		return b.value == m.value, true
	case n*olderBytes > len(b.older): // unlisted, or first seen after the row
		return false, false
	default:
		return binary.BigEndian.Uint32(b.older[(n-1)*olderBytes:]) == uint32(m.value>>16), true
	}
}
