package jsonwrite

import (
	"encoding/json"
	"strings"
)

// maxDepth bounds the recursion of skipValue.
const maxDepth = 100

// Valid is [json.Valid], but faster on valid input.
func Valid(b []byte) bool {
	end := skipValue(b, skipSpace(b, 0), 0)
	scanned := end >= 0 && skipSpace(b, end) == len(b)
	return scanned || json.Valid(b)
}

func skipSpace(b []byte, i int) int {
	for i < len(b) && b[i] <= ' ' && isSpace(b[i]) {
		i++
	}
	return i
}

func isSpace(c byte) bool {
	switch c {
	case ' ', '\n', '\r', '\t':
		return true
	}
	return false
}

// byteAt returns b[i], or 0 outside b.
func byteAt(b []byte, i int) byte {
	if uint(i) < uint(len(b)) {
		return b[i]
	}
	return 0
}

// skipValue returns the index after the value that starts at i. Like the
// functions below, it returns -1 if the text is invalid or nested too deeply.
func skipValue(b []byte, i, depth int) int {
	switch byteAt(b, i) {
	case '"':
		return skipString(b, i)
	case '{':
		return skipContainer(b, i, '}', depth)
	case '[':
		return skipContainer(b, i, ']', depth)
	case 't':
		return skipWord(b, i, "true")
	case 'f':
		return skipWord(b, i, "false")
	case 'n':
		return skipWord(b, i, "null")
	}
	return skipNumber(b, i)
}

func skipWord(b []byte, i int, word string) int {
	if end := i + len(word); end <= len(b) && string(b[i:end]) == word {
		return end
	}
	return -1
}

func skipContainer(b []byte, i int, closing byte, depth int) int {
	i = skipSpace(b, i+1)
	if byteAt(b, i) == closing {
		return i + 1
	}
	if depth == maxDepth {
		return -1
	}
	for {
		if closing == '}' {
			i = skipString(b, i)
			if i < 0 {
				return -1
			}
			i = skipSpace(b, i)
			if byteAt(b, i) != ':' {
				return -1
			}
			i = skipSpace(b, i+1)
		}
		i = skipValue(b, i, depth+1)
		if i < 0 {
			return -1
		}
		i = skipSpace(b, i)
		switch byteAt(b, i) {
		case closing:
			return i + 1
		case ',':
			i = skipSpace(b, i+1)
		default:
			return -1
		}
	}
}

func skipString(b []byte, i int) int {
	if byteAt(b, i) != '"' {
		return -1
	}
	for i++; ; i++ {
		i = plain(b, i)
		switch c := byteAt(b, i); {
		case c == '"':
			return i + 1
		case c < ' ':
			return -1
		case c == '\\':
			allowed, n := `"\/bfnrt`, 1
			if byteAt(b, i+1) == 'u' {
				allowed = "0123456789abcdefABCDEF"
				n = 4
				i++
			}
			for range n {
				i++
				if strings.IndexByte(allowed, byteAt(b, i)) < 0 {
					return -1
				}
			}
		}
	}
}

func skipNumber(b []byte, i int) int {
	if byteAt(b, i) == '-' {
		i++
	}
	if byteAt(b, i) == '0' {
		i++
	} else {
		i = skipDigits(b, i)
	}
	if byteAt(b, i) == '.' {
		i = skipDigits(b, i+1)
	}
	if c := byteAt(b, i); c == 'e' || c == 'E' {
		c = byteAt(b, i+1)
		if c == '+' || c == '-' {
			i++
		}
		i = skipDigits(b, i+1)
	}
	return i
}

func skipDigits(b []byte, start int) int {
	i := start
	for byteAt(b, i)-'0' <= 9 {
		i++
	}
	if i == start {
		return -1
	}
	return i
}
