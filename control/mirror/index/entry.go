package index

import (
	"encoding/binary"
	"errors"

	"github.com/binlogmq/binlogmq/sink"
)

// Parent is the hash of a foreign key's value.
type Parent uint64

// The values that are no hashes.
const (
	Null    Parent = iota // the row refers to no parent
	Unknown               // the message does not show the value
)

// Entry is the message of a live row.
type Entry struct {
	Partition int32
	sink.Record
	Parents    []Parent // for each foreign key of the table
	Referenced []byte   // the values by which other rows refer to this one; opaque
	Ambiguous  bool     // it is put in several tables; not stored
}

// Visitor receives a row that refers to a parent. For a row that did so earlier, last is nil.
// Such rows are visited only if they have referenced values, because a row that was deleted
// and inserted again has still lost its children. The visitor may keep its arguments.
// deleted means that the last message of its key is known to be a delete.
type Visitor func(last *Entry, referenced []byte, deleted bool) error

// Messages is a [Table] or a [Filter]. A Visitor may call its methods.
type Messages interface {
	// Put makes e the last message of its key.
	Put(e *Entry) error
	Delete(partition int32, key []byte) error
	// Lookup visits the rows that refer to some distinct parents, in no particular order.
	Lookup(foreignKey int, parents []Parent, visit Visitor) error
	// Keys estimates the number of live keys.
	Keys() (int64, error)
}

var errMalformed = errors.New("malformed entry")

const (
	flagOwn = 1 << iota
	flagPeer
)

func appendBytes[T string | []byte](dst []byte, b T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

// appendSlot encodes a message's identity. With the length first, decimal keys sort by
// value, so that a snapshot writes in order.
func (d *dictionary) appendSlot(dst []byte, partition int32, key []byte) []byte {
	return d.append(binary.AppendUvarint(dst, uint64(partition)), key)
}

// appendEntry encodes all but the slot.
func (d *dictionary) appendEntry(dst []byte, e *Entry) []byte {
	var flags int64
	if e.Own {
		flags |= flagOwn
	}
	if e.Peer {
		flags |= flagPeer
	}
	for _, n := range []int64{flags, e.Time, e.Segment, e.Offset, int64(len(e.Parents))} {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	for _, parent := range e.Parents {
		dst = binary.AppendUvarint(dst, uint64(parent))
	}
	dst = appendBytes(dst, e.Referenced)
	dst = appendBytes(dst, e.Producer)
	dst = appendBytes(dst, e.SchemaVersion)
	dst = d.append(dst, e.Value)
	for _, h := range e.Headers {
		dst = appendBytes(appendBytes(dst, h.Name), h.Value)
	}
	return dst
}

// parseEntry returns an entry that aliases its input.
func (d *dictionary) parseEntry(slot, data []byte) (*Entry, error) {
	p, e := parser{rest: slot}, new(Entry)
	e.Partition = int32(p.number())
	e.Key = d.parse(&p)
	p.rest = data
	flags := p.number()
	e.Own, e.Peer = flags&flagOwn != 0, flags&flagPeer != 0
	e.Time, e.Segment, e.Offset = int64(p.number()), int64(p.number()), int64(p.number())
	for n := p.number(); n > 0 && p.err == nil; n-- {
		e.Parents = append(e.Parents, Parent(p.number()))
	}
	e.Referenced = p.bytes()
	e.Producer = string(p.bytes())
	e.SchemaVersion = p.bytes()
	e.Value = d.parse(&p)
	for len(p.rest) > 0 && p.err == nil {
		e.Headers = append(e.Headers, sink.Header{Name: string(p.bytes()), Value: p.bytes()})
	}
	return e, p.err
}

type parser struct {
	rest []byte
	err  error
}

func (p *parser) number() uint64 {
	n, size := binary.Uvarint(p.rest)
	if size <= 0 {
		p.err = errMalformed
		return 0
	}
	p.rest = p.rest[size:]
	return n
}

func (p *parser) bytes() (b []byte) {
	if n := p.number(); n > uint64(len(p.rest)) {
		p.err = errMalformed
	} else if n > 0 {
		b, p.rest = p.rest[:n:n], p.rest[n:]
	}
	return b
}
