package verify

import "encoding/binary"

// phase says when an entry was read. A key's entries sort by it.
type phase uint8

const (
	phaseRow     phase = iota
	phaseEarlier       // a message from before the table scan
	phaseLater         // a message that may be older or newer than the scanned row
)

// Flags of an entry. A brief has only the first eight.
const (
	flagDeleted = 1 << iota
	flagOwn
	flagOversized
	flagUnreadable
	flagTombstone    // it has no value, so only its key's bytes say what it deletes
	flagSequenced    // a sink wrote it
	flagFirstEpoch   // its sequence is from before any change of the sink's settings
	flagCurrentEpoch // or from after the last one
	flagRecheck      // the first scan did not settle the key in the tables that this entry reaches
	flagSuperseded   // a later update changed its key
	flagProtected    // its key may show a value that column rules hide by now
	flagAdopted      // an operator has made it this sink's
	flagNominated
	flagStored       // entry.stored is set, possibly to an empty key
	flagFiltered     // it only says that the row exists, whether or not it passes the sink's filter
	flagSelected     // it only says that snapshot.where selects the row
	flagOutdatedStub // with flagOversized: the sink would publish more of the row now
)

// entry is the digest of a row or a message.
type entry struct {
	key   keyDigest
	phase phase
	index uint64 // in the order of reading

	table     int32
	partition int32 // -1 for a row whose partition is unknown
	producer  int32
	flags     uint32
	keyBytes  uint64 // digest of the key as the broker sees it; 0 stands for all forms of the key
	keyNames  uint32 // digest of the key's field names
	snapshot  int    // 1-based index in topicReader.snapshots, or 0
	sequence  int64  // 0 without the header
	time      int64  // of a message

	columns  digests
	unmasked digests // of a row: its columns without column rules, if it has any
	label    []byte  // the key, for display
	image    []byte  // the row image for a repair; of a row, only its primary key
	computed []byte  // JSON: the values of computed columns that go with the image of a message
	stored   []byte  // the message's key, for a tombstone
}

// sharesSlot reports whether one of two entries replaces the other at the broker.
func (e *entry) sharesSlot(other *entry) bool {
	return e.keyBytes == other.keyBytes && (e.partition == other.partition || e.partition < 0 || other.partition < 0)
}

func (e *entry) is(flag uint32) bool { return e.flags&flag != 0 }

// Sizes in a record: of what it is sorted by, and of the fields that have fixed offsets.
const (
	entryKeyBytes  = keyDigestBytes + 1
	entryHeadBytes = keyDigestBytes + 25
)

// append encodes e, so that entries sort by key and phase.
func (e *entry) append(dst []byte) []byte {
	be := binary.BigEndian
	dst = be.AppendUint64(append(append(dst, e.key[:]...), byte(e.phase)), e.index)
	dst = be.AppendUint32(be.AppendUint32(be.AppendUint64(dst, e.keyBytes), e.keyNames), e.flags)
	for _, n := range [...]int{
		int(e.table - otherTable), int(e.partition + 1), int(e.producer), e.snapshot,
		len(e.columns), len(e.unmasked), len(e.label), len(e.image), len(e.computed),
	} {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	if e.phase != phaseRow {
		dst = be.AppendUint64(be.AppendUint64(dst, uint64(e.sequence)), uint64(e.time))
	}
	dst = append(append(dst, e.columns...), e.unmasked...)
	dst = append(append(dst, e.label...), e.image...)
	return append(append(dst, e.computed...), e.stored...)
}

// decode reverses append. Afterwards, e aliases b.
func (e *entry) decode(b []byte) {
	be, head := binary.BigEndian, b[keyDigestBytes:entryHeadBytes]
	e.key, e.phase, e.index = keyDigest(b), phase(head[0]), be.Uint64(head[1:])
	e.keyBytes = be.Uint64(head[9:])
	e.keyNames = be.Uint32(head[17:])
	e.flags = be.Uint32(head[21:])
	var numbers [9]int
	at := entryHeadBytes
	for i := range numbers {
		n, size := uint64(b[at]), 1
		if n >= 0x80 {
			n, size = binary.Uvarint(b[at:])
		}
		numbers[i], at = int(n), at+size
	}
	take := func(n int) []byte {
		at += n
		return b[at-n : at]
	}
	e.table, e.partition, e.producer, e.snapshot = int32(numbers[0])+otherTable, int32(numbers[1])-1, int32(numbers[2]), numbers[3]
	if e.sequence, e.time = 0, 0; e.phase != phaseRow {
		e.sequence, e.time = int64(be.Uint64(take(8))), int64(be.Uint64(take(8)))
	}
	e.columns, e.unmasked, e.label, e.image = take(numbers[4]), take(numbers[5]), take(numbers[6]), take(numbers[7])
	e.computed = take(numbers[8])
	e.stored = b[at:]
}
