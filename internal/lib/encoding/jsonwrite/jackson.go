package jsonwrite

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// EscapeLikeJackson rewrites the escapes in dst[start:], which is JSON from this
// package, as Java's Jackson library writes them: hexadecimal digits are in upper
// case, characters above U+FFFF are escaped surrogate pairs, and other characters
// above U+007F are literal.
func EscapeLikeJackson(dst []byte, start int) []byte {
	first := slices.IndexFunc(dst[start:], func(b byte) bool { return b == '\\' || b >= 0xf0 })
	if first < 0 {
		return dst
	}
	rest := bytes.Clone(dst[start+first:])
	for dst = dst[:start+first]; len(rest) > 0; {
		r, size := utf8.DecodeRune(rest)
		switch {
		case r > 0xffff:
			high, low := utf16.EncodeRune(r)
			dst = fmt.Appendf(dst, `\u%04X\u%04X`, high, low)
		case r != '\\':
			dst = append(dst, rest[:size]...)
		case rest[1] != 'u':
			dst, size = append(dst, rest[:2]...), 2
		default:
			code, _ := strconv.ParseUint(string(rest[2:6]), 16, 16)
			if size = 6; code < ' ' {
				dst = fmt.Appendf(dst, `\u%04X`, code)
			} else {
				dst = utf8.AppendRune(dst, rune(code))
			}
		}
		rest = rest[size:]
	}
	return dst
}

// AppendJavaFloat appends a finite number of 32 or 64 bits as Java's toString does.
func AppendJavaFloat(dst []byte, f float64, bits int) []byte {
	digits, exponent, _ := strings.Cut(strconv.FormatFloat(f, 'E', -1, bits), "E")
	power, _ := strconv.Atoi(exponent)
	plain := power >= -3 && power < 7
	if plain {
		digits = strconv.FormatFloat(f, 'f', -1, bits)
	}
	if dst = append(dst, digits...); !strings.Contains(digits, ".") {
		dst = append(dst, ".0"...)
	}
	if plain {
		return dst
	}
	return strconv.AppendInt(append(dst, 'E'), int64(power), 10)
}

// AsJavaFloat rewrites the number at dst[start:] as AppendJavaFloat writes it.
func AsJavaFloat(dst []byte, start, bits int) ([]byte, error) {
	f, err := strconv.ParseFloat(string(dst[start:]), bits)
	return AppendJavaFloat(dst[:start], f, bits), err
}

// AsJavaDecimal rewrites the decimal number at dst[start:] as Java's BigDecimal.toString
// does, which uses an exponent below 0.000001.
func AsJavaDecimal(dst []byte, start int) []byte {
	if start < len(dst) && dst[start] == '-' {
		start++
	}
	fraction, small := bytes.CutPrefix(dst[start:], []byte("0."))
	if !small || len(fraction) <= 6 {
		return dst
	}
	digits := cmp.Or(string(bytes.TrimLeft(fraction, "0")), "0")
	power := len(digits) - 1 - len(fraction)
	if power >= -6 {
		return dst
	}
	if dst = append(dst[:start], digits[0]); len(digits) > 1 {
		dst = append(append(dst, '.'), digits[1:]...)
	}
	return strconv.AppendInt(append(dst, 'E'), int64(power), 10)
}
