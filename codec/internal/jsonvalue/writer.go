package jsonvalue

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/inttext"
	"github.com/binlogmq/binlogmq/internal/lib/encoding/jsonwrite"
	"github.com/binlogmq/binlogmq/internal/value/timeformat"
)

// Writer appends the JSON of a value that is neither NULL nor absent.
type Writer func(dst []byte, v *event.Value) ([]byte, error)

// Bare returns the writer of a column whose text is JSON.
func Bare(c *event.Column) Writer {
	switch {
	case c.Class == event.ClassInt && c.Type == event.TypeLong:
		return appendInt32
	case c.Class == event.ClassInt && c.Type == event.TypeLongLong:
		return appendInt64
	case c.Class == event.ClassUint && (c.Type == event.TypeLong || c.Type == event.TypeLongLong):
		return appendUint
	}
	return appendBare
}

func appendBare(dst []byte, v *event.Value) ([]byte, error) { return v.AppendText(dst) }

func appendInt32(dst []byte, v *event.Value) ([]byte, error) {
	if raw := v.Raw(); len(raw) == 4 {
		return inttext.AppendInt(dst, int64(int32(binary.LittleEndian.Uint32(raw)))), nil
	}
	return v.AppendText(dst)
}

func appendInt64(dst []byte, v *event.Value) ([]byte, error) {
	if raw := v.Raw(); len(raw) == 8 {
		return inttext.AppendInt(dst, int64(binary.LittleEndian.Uint64(raw))), nil
	}
	return v.AppendText(dst)
}

func appendUint(dst []byte, v *event.Value) ([]byte, error) {
	switch raw := v.Raw(); len(raw) {
	case 4:
		return inttext.AppendUint(dst, uint64(binary.LittleEndian.Uint32(raw))), nil
	case 8:
		return inttext.AppendUint(dst, binary.LittleEndian.Uint64(raw)), nil
	}
	return v.AppendText(dst)
}

// Quoted returns the writer of a column whose text never needs escaping.
func Quoted(zone *time.Location) Writer {
	return func(dst []byte, v *event.Value) ([]byte, error) {
		dst, err := v.AppendTextIn(append(dst, '"'), zone)
		return append(dst, '"'), err
	}
}

// WithOffset returns the writer of a key column, whose values w writes as quoted text in zone.
// A TIMESTAMP gets its UTC offset if an earlier one has the same text.
func WithOffset(w Writer, c *event.Column, zone *time.Location) Writer {
	if c.Class != event.ClassTimestamp {
		return w
	}
	return func(dst []byte, v *event.Value) ([]byte, error) {
		dst, err := w(dst, v)
		if err != nil {
			return dst, err
		}
		inUTC, _ := v.AppendText(dst[len(dst):]) // w has read it
		t, err := time.Parse(time.DateTime, string(inUTC))
		isZeroDate := err != nil
		if isZeroDate || timeformat.Repeats(t.In(zone)) == 0 {
			return dst, nil
		}
		return append(t.In(zone).AppendFormat(dst[:len(dst)-1], "-07:00"), '"'), nil
	}
}

// AppendQuotedInt is the [Quoted] writer of a signed integer.
func AppendQuotedInt(dst []byte, v *event.Value) (_ []byte, err error) {
	var n int64
	switch raw := v.Raw(); len(raw) {
	case 4:
		n = int64(int32(binary.LittleEndian.Uint32(raw)))
	case 8:
		n = int64(binary.LittleEndian.Uint64(raw))
	default:
		dst, err = v.AppendText(append(dst, '"'))
		return append(dst, '"'), err
	}
	return append(inttext.AppendInt(append(dst, '"'), n), '"'), nil
}

// String returns the writer of a column's text as a JSON string.
func String(c *event.Column) Writer {
	switch {
	case c.Class == event.ClassChar || c.Class == event.ClassText:
		if UTF8(c) {
			return appendUTF8
		}
		return escaped(jsonwrite.CloseUTF8) // converted text is always valid
	case c.Class == event.ClassEnum && !slices.ContainsFunc(c.Members, needsEscaping):
		return Quoted(time.UTC)
	}
	return escaped(jsonwrite.Close)
}

func needsEscaping(s string) bool { return string(jsonwrite.AppendEscaped(nil, []byte(s))) != s }

func appendUTF8(dst []byte, v *event.Value) ([]byte, error) {
	return jsonwrite.AppendString(dst, v.Raw()), nil
}

// escaped returns a writer that appends a value's text, and lets finish escape it.
func escaped(finish func(dst []byte, start int) []byte) Writer {
	return func(dst []byte, v *event.Value) ([]byte, error) {
		at := len(dst) + 1
		dst, err := v.AppendText(append(dst, '"'))
		if err != nil {
			return nil, err
		}
		return finish(dst, at), nil
	}
}
