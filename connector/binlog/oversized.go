package binlog

import (
	"errors"
	"io"
)

// oversizedHead is how much of an oversized event is kept. It holds the fixed
// part of any event, and the first words of a statement.
const oversizedHead = 128 << 10

// oversizedEvent is an event that a Stream has rejected after reading its header.
type oversizedEvent struct {
	header [HeaderSize]byte
	packet int // size of the current packet
	left   int // its unread bytes
}

// Next is [Stream.NextInto] for a stream that feeds m. It truncates an event
// that exceeds the stream's limit if m does not need the contents, as in a
// skipped transaction, a scan, or the SQL of a bulk INSERT.
func (m *Machine) Next(s *Stream, r *Raw) error {
	if err := s.NextInto(r); err != nil {
		return m.truncateOversized(s, r, err)
	}
	return nil
}

func (m *Machine) truncateOversized(s *Stream, r *Raw, failure error) error {
	if !errors.As(failure, new(*TooLargeError)) {
		return failure
	}
	if err := s.readOversizedHead(r); err != nil {
		return err
	}
	switch {
	case !m.holdsOnlyRows(r):
		return failure
	case m.skip > 0 || m.opt.Scan, isRowQuery(r.Type) && m.opt.rowQueryBytes() < int64(len(r.Body())):
		return s.discardOversized()
	}
	return m.inTransaction(failure)
}

// holdsOnlyRows reports whether the head of an event suffices to follow
// transactions and table definitions.
func (m *Machine) holdsOnlyRows(r *Raw) bool {
	switch r.Type {
	case TypePayload, TypeRowsQuery, TypeAnnotateRows, TypeUserVar, TypeBeginLoadQuery, TypeAppendBlock:
		return true
	case TypeQuery:
		q, err := ParseQuery(r.Type, r.Body())
		if err != nil {
			return false
		}
		s, _ := classify(m.statements.utf8(&q, q.Statement), q.SQLMode)
		return s == stmtDML && !m.statements.creates(&q)
	}
	return isRows(r.Type)
}

// truncated reports whether r is only the head of an oversized event.
func (r *Raw) truncated() bool { return len(r.Data) == oversizedHead && r.Size > oversizedHead+4 }

// readOversizedHead reads the start of the rejected event into r.
func (s *Stream) readOversizedHead(r *Raw) error {
	data := make([]byte, oversizedHead) // less than the packet, which did not fit the buffer
	copy(data, s.oversized.header[:])
	n, err := io.ReadFull(s.br, data[HeaderSize:])
	if err != nil {
		return unexpected(err)
	}
	s.oversized.left -= n
	r.Data, r.Owned = data, true
	return r.parse(data)
}

// discardOversized reads past the rest of the rejected event, in constant memory.
func (s *Stream) discardOversized() error {
	for packet, left := s.oversized.packet, s.oversized.left; ; left = packet {
		if _, err := s.br.Discard(left); err != nil || packet < maxPacket {
			return unexpected(err)
		}
		var h [4]byte
		if _, err := io.ReadFull(s.br, h[:]); err != nil {
			return unexpected(err)
		}
		var err error
		if packet, err = s.header(h[:]); err != nil {
			return err
		}
	}
}
