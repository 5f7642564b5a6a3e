// Package inttext formats decimal integers three digits at a time, without
// strconv's intermediate buffer. Its functions may overwrite up to four bytes
// of spare capacity after their result.
package inttext

import "encoding/binary"

// triples holds the text of 000 to 999, with the first digit in the low byte.
var triples = func() (t [1000]uint32) {
	for i := range uint32(len(t)) {
		t[i] = ('0' + i/100) | ('0'+i/10%10)<<8 | ('0'+i%10)<<16
	}
	return t
}()

// appendLast appends the last n (0 to 3) digits of u < 1000.
func appendLast(dst []byte, u uint64, n int) []byte {
	return binary.LittleEndian.AppendUint32(dst, triples[u]>>(8*(3-n)&31))[:len(dst)+n]
}

// AppendUint appends u. It branches on the length instead of computing it: the
// processor predicts the length, so later writes need not wait for it.
func AppendUint(dst []byte, u uint64) []byte {
	lead := u
	switch {
	case u >= 1e9:
		dst = AppendUint(dst, u/1e9)
		return appendLast(appendLast(appendLast(dst, u/1e6%1e3, 3), u/1e3%1e3, 3), u%1e3, 3)
	case u >= 1e6:
		lead = u / 1e6
	case u >= 1e3:
		lead = u / 1e3
	}
	switch {
	case lead >= 100:
		dst = appendLast(dst, lead, 3)
	case lead >= 10:
		dst = appendLast(dst, lead, 2)
	default:
		dst = append(dst, '0'+byte(lead))
	}
	if u >= 1e6 {
		dst = appendLast(dst, u/1e3%1e3, 3)
	}
	if u >= 1e3 {
		dst = appendLast(dst, u%1e3, 3)
	}
	return dst
}

// AppendInt appends n, with a sign if it is negative.
func AppendInt(dst []byte, n int64) []byte {
	if n < 0 {
		dst, n = append(dst, '-'), -n
	}
	return AppendUint(dst, uint64(n))
}

// AppendFixed appends the last n digits of u, padded with leading zeros.
func AppendFixed(dst []byte, u uint64, n int) []byte {
	if n > 3 {
		return appendLast(AppendFixed(dst, u/1e3, n-3), u%1e3, 3)
	}
	return appendLast(dst, u%1e3, n)
}
