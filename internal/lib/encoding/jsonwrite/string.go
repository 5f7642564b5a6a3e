package jsonwrite

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/internal/lib/encoding/bytetable"
)

const lsb = 0x0101010101010101 // the lowest bit of each byte of a word

// escape returns a character's text in a JSON string.
func escape(char string) string {
	if i := strings.Index("\"\\\b\f\n\r\t", char); i >= 0 {
		return `\` + `"\bfnrt`[i:i+1]
	}
	if char[0] < ' ' {
		return fmt.Sprintf(`\u%04x`, char[0])
	}
	return char
}

var (
	fromUTF8   = bytetable.New(func(c byte) string { return escape(string([]byte{c})) })
	fromLatin1 = bytetable.New(func(c byte) string { return escape(string(rune(c))) })
)

// isPlain reports whether c is ASCII that needs no escaping.
func isPlain(c byte) bool { return fromLatin1.Len(c) == 1 }

// special has the highest bit set in each byte of w that cannot be copied into
// a JSON string as it is, or that begins or continues a multi-byte rune. Only
// the lowest bit set is exact: borrows can mark bytes above it too.
func special(w uint64) uint64 { return marks(w) & bytetable.HighBits }

// marks is special, with arbitrary lower bits in each byte.
func marks(w uint64) uint64 {
	// Flipping bit 1 puts the quote right after the control characters. A byte
	// above 0x7f keeps its highest bit in at least one of the differences.
	return ((w ^ 2*lsb) - 0x21*lsb) | ((w ^ '\\'*lsb) - lsb)
}

// plain returns the number of bytes from i on that need no attention.
func plain(s []byte, i int) int {
	for ; i+8 <= len(s); i += 8 {
		if m := special(binary.LittleEndian.Uint64(s[i:])); m != 0 {
			return i + bits.TrailingZeros64(m)>>3
		}
	}
	if i < len(s) && len(s) >= 8 {
		// The last word again, without the bytes seen already.
		m := special(binary.LittleEndian.Uint64(s[len(s)-8:]))
		if m &= ^uint64(0) << (8 * uint(8-(len(s)-i))); m == 0 {
			return len(s)
		}
	}
	for i < len(s) && isPlain(s[i]) {
		i++
	}
	return i
}

// AppendString appends s as a JSON string with its quotes. Control characters,
// quote, backslash, U+2028 and U+2029 are escaped, invalid UTF-8 becomes
// \ufffd, everything else stays as it is.
func AppendString(dst, s []byte) []byte {
	if out, ok := AppendPlain(dst, s); ok {
		return out
	}
	if len(s) > large {
		dst = Reserve(dst, len(s)+more(s)+2+bytetable.Spill)
	}
	return append(appendEscaped(append(dst, '"'), s), '"')
}

// AppendPlain appends s in quotes if it is ASCII that needs no escaping and dst
// has room for it.
func AppendPlain(dst, s []byte) (_ []byte, ok bool) {
	at, n := len(dst), len(s)
	if n+2 > cap(dst)-at {
		return dst, false
	}
	out := dst[at : at+n+2]
	out[0], out[n+1] = '"', '"'
	out = out[1 : n+1]
	// Most texts are short. Two pieces that may overlap cover them without a loop or a call.
	le := binary.LittleEndian
	switch {
	case n > 16:
		if ok = allPlain(s); ok {
			copy(out, s)
		}
	case n >= 8:
		first, last := le.Uint64(s), le.Uint64(s[n-8:])
		le.PutUint64(out, first)
		le.PutUint64(out[n-8:], last)
		ok = special(first)|special(last) == 0
	case n >= 4:
		first, last := le.Uint32(s), le.Uint32(s[n-4:])
		le.PutUint32(out, first)
		le.PutUint32(out[n-4:], last)
		ok = special(uint64(first)|uint64(last)<<32) == 0
	case n > 0:
		out[0] = s[0]
		out[n/2] = s[n/2]
		out[n-1] = s[n-1]
		ok = isPlain(s[0]) && isPlain(s[n/2]) && isPlain(s[n-1])
	default:
		ok = true
	}
	if !ok {
		return dst, false
	}
	return dst[:at+n+2], true
}

// allPlain reports whether s, which has at least 16 bytes, has no special one. Its
// last read may overlap the one before it.
func allPlain(s []byte) bool {
	le := binary.LittleEndian
	if len(s) <= 32 {
		first, last := (*[16]byte)(s), (*[16]byte)(s[len(s)-16:])
		return (marks(le.Uint64(first[:]))|marks(le.Uint64(first[8:]))|marks(le.Uint64(last[:]))|marks(le.Uint64(last[8:])))&bytetable.HighBits == 0
	}
	for b := (*[32]byte)(s[len(s)-32:]); ; b, s = (*[32]byte)(s), s[32:] {
		if (marks(le.Uint64(b[:]))|marks(le.Uint64(b[8:]))|marks(le.Uint64(b[16:]))|marks(le.Uint64(b[24:])))&bytetable.HighBits != 0 {
			return false
		}
		if len(s) <= 32 {
			return true
		}
	}
}

// AppendEscaped is [AppendString] without the quotes.
func AppendEscaped(dst, s []byte) []byte {
	if len(s) > large {
		dst = Reserve(dst, len(s)+more(s)+bytetable.Spill)
	}
	return appendEscaped(dst, s)
}

func appendEscaped(dst, s []byte) []byte {
	if bytetable.ValidUTF8(s) {
		return appendValid(dst, s)
	}
	return appendRunes(dst, s)
}

// appendValid is appendEscaped for valid UTF-8.
func appendValid(dst, s []byte) []byte {
	for rest := s; ; {
		i := bytes.IndexByte(rest, 0xe2)
		if i < 0 {
			return EscapeASCII(dst, s)
		}
		rest = rest[i+1:]
		if len(rest) >= 2 && rest[0] == 0x80 && rest[1]&^1 == 0xa8 { // U+2028 or U+2029
			return appendRunes(dst, s)
		}
	}
}

// appendRunes is appendEscaped for the rare text in which more than ASCII needs escapes.
func appendRunes(dst, s []byte) []byte {
	for len(s) > 0 {
		r, n := utf8.DecodeRune(s)
		switch {
		case r == utf8.RuneError && n == 1:
			dst = append(dst, `\ufffd`...)
		case r == '\u2028' || r == '\u2029':
			// Valid in JSON, but not in the JavaScript that some
			// consumers still evaluate; encoding/json escapes them too.
			dst = append(dst, '\\', 'u', '2', '0', '2', '8'+byte(r&1))
		default:
			dst = fromUTF8.Append(dst, s[:n])
		}
		s = s[n:]
	}
	return dst
}

// EscapeASCII appends s with only its control characters, quotes and backslashes escaped.
func EscapeASCII(dst, s []byte) []byte {
	for len(s) > 8 {
		w := binary.LittleEndian.Uint64(s)
		dst = binary.LittleEndian.AppendUint64(dst, w)
		found := special(w) &^ w // without the bytes above 0x7f
		if found == 0 {
			s = s[8:]
			continue
		}
		i := bits.TrailingZeros64(found) >> 3
		dst = fromUTF8.Append(dst[:len(dst)-8+i], s[i:i+1])
		s = s[i+1:]
	}
	return fromUTF8.Append(dst, s)
}

// large is from where on a text is measured before it is written: looking at it twice is
// cheaper then than what growing step by step costs in memory.
const large = 1 << 16

// slack is the room that Reserve leaves after a large text for the rest of its
// row.
const slack = 16 << 10

// Reserve returns dst with room for n more bytes plus slack. This bounds memory
// (I9): append would overallocate a large buffer by a quarter and create as
// much garbage again.
func Reserve(dst []byte, n int) []byte {
	if n <= cap(dst)-len(dst) {
		return dst
	}
	return append(make([]byte, 0, len(dst)+n+slack), dst...)
}

// more is by how many bytes s grows when it is escaped: at least 0.
func more(s []byte) (n int) {
	for i := plain(s, 0); i < len(s); i = plain(s, i) {
		r, size := utf8.DecodeRune(s[i:])
		switch {
		case r == utf8.RuneError && size == 1:
			n += 5
		case r == '\u2028' || r == '\u2029':
			n += 3
		default:
			n += fromUTF8.Len(s[i]) - 1
		}
		i += size
	}
	return n
}

// Close escapes the raw text dst[start:] in place and appends the closing
// quote. The caller has written the opening quote. Use it for text produced by
// appending.
func Close(dst []byte, start int) []byte { return closeWith(dst, start, appendEscaped) }

// CloseUTF8 is a faster [Close] for text that is known to be valid UTF-8.
func CloseUTF8(dst []byte, start int) []byte { return closeWith(dst, start, appendValid) }

func closeWith(dst []byte, start int, appendEscaped func(dst, s []byte) []byte) []byte {
	if i := plain(dst[start:], 0); start+i < len(dst) {
		from := start + i
		end := len(dst)
		if end-from > large {
			// Move the raw text up by as much as it will grow. Then each of its
			// bytes is read before the escaped text overwrites it.
			n := more(dst[from:]) + bytetable.Spill
			dst = Reserve(dst, n+1)[:end+n]
			copy(dst[from+n:], dst[from:end])
			return append(appendEscaped(dst[:from], dst[from+n:]), '"')
		}
		// Write the escaped text after the raw text, then move it down.
		dst = slices.Grow(dst, 2*(end-from)+16)
		dst = appendEscaped(dst, dst[from:end])
		n := copy(dst[from:], dst[end:])
		dst = dst[:from+n]
	}
	return append(dst, '"')
}

// AppendLatin1 appends b as a JSON string, mapping each byte to the same code
// point (ISO-8859-1): 0xE9 becomes U+00E9. This is reversible for any input.
func AppendLatin1(dst, b []byte) []byte {
	if len(b) > large {
		n := 2 + bytetable.Spill
		for _, c := range b {
			n += fromLatin1.Len(c)
		}
		dst = Reserve(dst, n)
	}
	i := plain(b, 0)
	dst = append(append(dst, '"'), b[:i]...)
	return append(fromLatin1.Append(dst, b[i:]), '"')
}

// AppendBase64 appends b in standard base64 with padding, in quotes.
func AppendBase64(dst, b []byte) []byte {
	if len(b) > large {
		dst = Reserve(dst, base64.StdEncoding.EncodedLen(len(b))+2)
	}
	dst = append(dst, '"')
	dst = base64.StdEncoding.AppendEncode(dst, b)
	return append(dst, '"')
}
