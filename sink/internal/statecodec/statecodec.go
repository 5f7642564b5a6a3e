// Package statecodec encodes the fields of the binary state that sinks save:
// numbers as uvarints, and strings prefixed by their length.
package statecodec

import (
	"encoding/binary"
	"math"
)

// AppendText appends s in the form that [Reader.Text] reads.
func AppendText(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

// Reader decodes fields. After a failure every field is zero, so callers need
// to check only at the end.
type Reader struct {
	rest   []byte
	failed bool
}

// NewReader returns a reader of b.
func NewReader(b []byte) *Reader { return &Reader{rest: b} }

// Number reads a number, and fails if it exceeds limit.
func (r *Reader) Number(limit uint64) uint64 {
	v, n := binary.Uvarint(r.rest)
	if n <= 0 || v > limit {
		r.Fail()
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

// Text reads a string.
func (r *Reader) Text() string {
	n := r.Number(math.MaxUint64)
	if n > r.Len() {
		r.Fail()
		return ""
	}
	s := string(r.rest[:n])
	r.rest = r.rest[n:]
	return s
}

// Len returns the number of unread bytes.
func (r *Reader) Len() uint64 { return uint64(len(r.rest)) }

// Fail marks the input as invalid.
func (r *Reader) Fail() { r.failed, r.rest = true, nil }

// Failed reports whether the input is invalid.
func (r *Reader) Failed() bool { return r.failed }

// Done reports whether the whole input was read without a failure.
func (r *Reader) Done() bool { return !r.failed && len(r.rest) == 0 }
