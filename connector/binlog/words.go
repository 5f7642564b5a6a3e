package binlog

import (
	"bytes"
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/sqllex"
)

// words walks over the tokens of a statement, without comments. It names no server, so it
// reads the executable comments of every version.
type words struct {
	sqllex.Lexer
	bare  bool // the last token is a word without quotes
	named bool // it follows a dot, so it is a name even if reserved

	dot, number bool // the last token is a dot after a name, or digits
}

// next returns the next token: a word in upper case, a quoted name or string with
// only its opening quote, or one other byte; "" at the end.
func (l *words) next() string {
	t := l.token()
	if l.bare {
		return strings.ToUpper(string(t))
	}
	return string(t)
}

// token is next with words as they are written. It returns nil at the end.
func (l *words) token() []byte {
	t := l.Next()
	l.bare = t.Kind == sqllex.Word
	l.named = l.dot && l.bare
	l.dot = string(t.Raw) == "." && !l.number // 1. is a number
	l.number = l.bare && len(bytes.Trim(t.Raw, "0123456789")) == 0
	return withoutClosingQuote(t)
}

func withoutClosingQuote(t sqllex.Token) []byte {
	if (t.Kind == sqllex.Quoted || t.Kind == sqllex.Text) && !t.Open {
		return t.Raw[:len(t.Raw)-1]
	}
	return t.Raw
}
