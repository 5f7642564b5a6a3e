// Package inttext formats decimal integers three digits at a time, without
// strconv's intermediate buffer. Its functions may overwrite up to eight bytes
// of spare capacity after their result.
package inttext

import (
	"encoding/binary"
	"math/bits"
)

// triples holds the text of 000 to 999, with the first digit in the low byte. Its
// length lets a mask replace the bounds check. Its entries are whole words, for appendWord.
var triples = func() (t [1024]uint64) {
	for i := range uint64(1000) {
		t[i] = ('0' + i/100) | ('0'+i/10%10)<<8 | ('0'+i%10)<<16
	}
	return t
}()

// six returns the six digits of u < 1e6, in the order of triples.
func six(u uint64) uint64 {
	high := u * (1<<32/1000 + 1) >> 32 // u / 1000
	return triples[high&1023] | triples[(u-high*1e3)&1023]<<24
}

// skip drops the first n digits of text. It rotates instead of shifting, for appendWord.
func skip(text uint64, n int) uint64 { return bits.RotateLeft64(text, -8*n) }

// appendWord appends the n low bytes of text with one store. If the compiler knew
// the value of any byte of text, it would split that into as many as five.
func appendWord(dst []byte, text uint64, n int) []byte {
	return binary.LittleEndian.AppendUint64(dst, text)[:len(dst)+n]
}

// AppendUint appends u. It branches on the length instead of computing it: the
// processor predicts the length, so later writes need not wait for it.
func AppendUint(dst []byte, u uint64) []byte {
	if u < 1e3 {
		switch text := triples[u]; {
		case u >= 100:
			return appendWord(dst, text, 3)
		case u >= 10:
			return appendWord(dst, skip(text, 1), 2)
		}
		return append(dst, '0'+byte(u))
	}
	if u >= 1e6 {
		high := u / 1e6
		if high >= 1e6 && high < 1e7 { // such as a time in milliseconds
			dst = appendWord(dst, ('0'+high/1e6)|six(high%1e6)<<8, 7)
		} else {
			dst = AppendUint(dst, high)
		}
		return appendWord(dst, six(u-high*1e6), 6)
	}
	text := six(u)
	switch {
	case u >= 1e5:
		return appendWord(dst, text, 6)
	case u >= 1e4:
		return appendWord(dst, skip(text, 1), 5)
	}
	return appendWord(dst, skip(text, 2), 4)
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
	if n > 6 {
		dst, n = AppendFixed(dst, u/1e6, n-6), 6
	}
	if u >= 1e6 {
		u %= 1e6
	}
	return appendWord(dst, six(u)>>(8*(6-n)&63), n)
}
