package verify

import "encoding/binary"

// phase says when an entry was read. A key's entries sort by it.
type phase uint8

const (
	phaseRow     phase = iota
	phaseEarlier       // a message from before the table scan
	phaseLater         // a message that may be older or newer than the scanned row
)

// Flags of an entry.
const (
	flagDeleted = 1 << iota
	flagOwn
	flagOversized
	flagUnreadable
	flagRecheck    // the first scan did not settle the key
	flagTombstone  // it has no value, so only its key's bytes say what it deletes
	flagSuperseded // a later update changed its key
	flagProtected  // its key may show a value that column rules hide by now
	flagAdopted    // an operator has made it this sink's
	flagNominated
	flagStored   // entry.stored is set, possibly to an empty key
	flagFiltered // it only says that the row exists, whether or not it passes the sink's filter
	flagSelected // it only says that snapshot.where selects the row
)

// entry is the digest of a row or a message.
type entry struct {
	key   keyDigest
	phase phase
	index uint64 // in the order of reading

	table     int32
	partition int32 // -1 for a row whose partition is unknown
	producer  int32
	flags     uint16
	keyBytes  uint64 // digest of the key as the broker sees it; 0 stands for all forms of the key
	keyNames  uint32 // digest of the key's field names
	snapshot  int    // 1-based index in comparison.snapshots, or 0
	sequence  int64  // 0 without the header
	time      int64

	columns  digests
	unmasked digests // of a row: its columns without column rules, if it has any
	label    []byte  // the key, for display
	image    []byte  // the row image for a repair
	stored   []byte  // the message's key, for a tombstone
}

// sharesSlot reports whether one of two entries replaces the other at the broker.
func (e *entry) sharesSlot(other *entry) bool {
	return e.keyBytes == other.keyBytes && (e.partition == other.partition || e.partition < 0 || other.partition < 0)
}

func (e *entry) is(flag uint16) bool { return e.flags&flag != 0 }

// append encodes e, so that entries sort by key, phase and index.
func (e *entry) append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(append(dst, e.key[:]...), byte(e.phase)), e.index)
	dst = binary.BigEndian.AppendUint64(dst, e.keyBytes)
	for _, n := range [...]int64{int64(e.table), int64(e.partition), int64(e.producer), int64(e.flags), int64(e.keyNames), int64(e.snapshot), e.sequence, e.time} {
		dst = binary.AppendVarint(dst, n)
	}
	for _, b := range [...][]byte{e.columns, e.unmasked, e.label, e.image, e.stored} {
		dst = append(binary.AppendVarint(dst, int64(len(b))), b...)
	}
	return dst
}

// decodeEntry reverses append. The result aliases b.
func decodeEntry(b []byte) *entry {
	take := func(n int64) (taken []byte) {
		taken, b = b[:n], b[n:]
		return taken
	}
	number := func() int64 {
		n, size := binary.Varint(b)
		b = b[size:]
		return n
	}
	return &entry{key: keyDigest(take(keyDigestBytes)), phase: phase(take(1)[0]), index: binary.BigEndian.Uint64(take(8)), keyBytes: binary.BigEndian.Uint64(take(8)),
		table: int32(number()), partition: int32(number()), producer: int32(number()), flags: uint16(number()), keyNames: uint32(number()),
		snapshot: int(number()), sequence: number(), time: number(),
		columns: take(number()), unmasked: take(number()), label: take(number()), image: take(number()), stored: take(number())}
}
