package jsonvalue

import (
	"unsafe"

	"github.com/binlogmq/binlogmq/codec"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
)

// Member writes one column of an [Object].
type Member struct {
	Absent Writer // for a column that no image has; nil omits the member

	write Writer
	name  []byte   // `,"name":`
	short [16]byte // the start of name
}

// MemberBytes estimates the memory of a Member with its writers, without its name.
const MemberBytes = int(unsafe.Sizeof(Member{})) + 48

// NewMember returns a member whose values go through write, unless they are NULL.
func NewMember(name string, write Writer) Member {
	m := Member{write: write, name: append(jsonwrite.AppendString([]byte{','}, []byte(name)), ':')}
	copy(m.short[:], m.name)
	return m
}

// AppendName appends a comma, the name and a colon.
func (m *Member) AppendName(dst []byte) []byte {
	at := len(dst)
	if len(m.name) > len(m.short) || uint(at+16) > uint(cap(dst)) {
		return append(dst, m.name...)
	}
	*(*[16]byte)(dst[at : at+16 : at+16]) = m.short // a copy of constant size needs no call
	return dst[:at+len(m.name)]
}

// AppendValue appends a value that is not absent.
func (m *Member) AppendValue(dst []byte, v *event.Value) ([]byte, error) {
	if v.IsNull() {
		return append(dst, "null"...), nil
	}
	return m.write(dst, v)
}

// Object has a member for each column of a table.
type Object []Member

// Image selects the values of an [Object].
type Image struct {
	Values    []event.Value
	Other     []event.Value // fills the gaps in Values; may be empty
	Changed   bool          // select only the values that differ in Other, and fill no gaps
	OmitNulls bool
	Spans     *codec.Spans // receives the offsets of values; may be nil
}

// Append appends an image as a JSON object.
func (o Object) Append(dst []byte, image *Image) (_ []byte, err error) {
	start, plain := len(dst), !image.Changed && image.Spans == nil
	for i := 0; i < len(o) && err == nil; i++ {
		if plain {
			if dst, i, err = o.appendPresent(dst, image.Values, i); i == len(o) || err != nil {
				break
			}
		}
		if v := &image.Values[i]; !image.Changed || !v.IsAbsent() && !image.Other[i].IsAbsent() && !v.Equal(image.Other[i]) {
			dst, err = image.appendMember(dst, &o[i], i)
		}
	}
	if err != nil {
		return nil, err
	}
	if len(dst) == start {
		return append(dst, "{}"...), nil
	}
	dst[start] = '{' // replaces the comma of the first name
	return append(dst, '}'), nil
}

// appendPresent appends the columns from i on, and returns the first that is NULL or absent.
func (o Object) appendPresent(dst []byte, values []event.Value, i int) (_ []byte, next int, _ error) {
	for values = values[:len(o)]; uint(i) < uint(len(o)); i++ {
		m, v := &o[i], &values[i]
		if v.IsNull() || v.IsAbsent() {
			break
		}
		var err error
		if dst, err = m.write(m.AppendName(dst), v); err != nil {
			return nil, 0, err
		}
	}
	return dst, i, nil
}

// appendMember appends column i in any state, unless it is omitted.
func (image *Image) appendMember(dst []byte, m *Member, i int) (_ []byte, err error) {
	v := &image.Values[i]
	if v.IsAbsent() && len(image.Other) > 0 {
		v = &image.Other[i]
	}
	if v.IsAbsent() && m.Absent == nil || v.IsNull() && image.OmitNulls {
		return dst, nil
	}
	if dst = m.AppendName(dst); v.IsAbsent() {
		return m.Absent(dst, v)
	}
	at := len(dst)
	if dst, err = m.AppendValue(dst, v); err == nil && image.Spans != nil {
		image.Spans.Add(i, v, at, len(dst))
	}
	return dst, err
}
