// Package rowquery holds the SQL statement that caused row changes.
//
// All subscribers of a destination share its events, but only a sink that asks for
// statements may see them. So a [Text] has no methods, and only [Cut] reads it.
package rowquery

import (
	"bytes"
	"unicode/utf8"
)

// Text is the beginning of a statement. It is immutable.
type Text struct {
	utf8       []byte
	characters int
}

// New copies what [Cut] needs for any length up to limit, and returns the bytes that it
// keeps. That is one more character, which shows that the statement is longer. sql must be valid UTF-8.
func New(sql []byte, limit int) (t *Text, size int) {
	sql = bytes.Clone(prefix(sql, limit+1))
	return &Text{sql, utf8.RuneCount(sql)}, len(sql)
}

// Cut returns up to limit characters, and reports whether the statement has more. t may be nil.
func Cut(t *Text, limit int) (sql []byte, cut bool) {
	switch {
	case t == nil:
		return nil, false
	case t.characters <= limit:
		return t.utf8, false
	}
	return prefix(t.utf8, limit), true
}

func prefix(text []byte, characters int) []byte {
	end := 0
	for ; characters > 0 && end < len(text); characters-- {
		_, size := utf8.DecodeRune(text[end:])
		end += size
	}
	return text[:end]
}
