package ddl

import (
	"cmp"
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/sqllex"
)

// Bits of sql_mode that decide what a statement means.
const (
	modeRealAsFloat = 1 << 0
	modeOracle      = 1 << 9  // MariaDB; MySQL has not had it since 8.0
	modeMaxDB       = 1 << 12 // MariaDB, and MySQL before 8.0
	modeStrict      = 3 << 21 // STRICT_TRANS_TABLES and STRICT_ALL_TABLES

	// modeNoTableOptions holds the modes in which SHOW CREATE TABLE omits the
	// character set: POSTGRESQL to MAXDB, NO_TABLE_OPTIONS, MYSQL323, MYSQL40, ANSI.
	modeNoTableOptions = 0x1f<<8 | 1<<14 | 7<<16
)

const (
	end    = sqllex.End
	word   = sqllex.Word
	quoted = sqllex.Quoted
	text   = sqllex.Text
	sign   = sqllex.Sign
)

type token struct {
	kind sqllex.Kind
	s    string // without quotes and escapes
}

// is reports whether the token is the bare word w, which is in upper case.
func (t token) is(w string) bool { return t.kind == word && strings.EqualFold(t.s, w) }

// damaged reports whether the token is an identifier that could not be read as it was sent.
func (t token) damaged() bool {
	return (t.kind == word || t.kind == quoted) && strings.ContainsRune(t.s, '\uFFFD')
}

// maxTokens bounds the memory that a statement takes; beyond it nothing is understood.
const maxTokens = 1 << 19

// tokens splits a statement exactly as the server that ran it did, and drops comments. It fails rather
// than guess (I6): ok is false when there are too many tokens, or a quote or comment does not end.
func tokens(s string, mode uint64, srv Server) (out []token, ok bool) {
	if !srv.MariaDB {
		mode &^= sqllex.ModeMSSQL
	}
	l := sqllex.Lexer{Rest: []byte(s), Mode: mode, Server: &sqllex.Server{MariaDB: srv.MariaDB, Version: srv.Version}}
	for {
		t := l.Next()
		if t.Open || len(out) == maxTokens {
			return out, false
		}
		if t.Kind == end {
			return out, true
		}
		value := string(t.Raw)
		if t.Kind == quoted || t.Kind == text {
			value = unquote(value, l.Escapes(t.Kind))
		}
		if t.Kind != text && !srv.MariaDB {
			value = storedName(value)
		}
		out = append(out, token{t.Kind, value})
	}
}

// storedName returns a name as MySQL stores it, with question marks for characters
// above U+FFFF. MariaDB does not allow them.
func storedName(name string) string {
	if !strings.ContainsFunc(name, func(r rune) bool { return r > 0xffff }) {
		return name
	}
	return strings.Map(func(r rune) rune {
		if r > 0xffff {
			return '?'
		}
		return r
	}, name)
}

// unquote returns the value of a quoted identifier or a string that ends.
func unquote(raw string, escapes bool) string {
	var b strings.Builder
	last := len(raw) - 1
	for i := 1; i < last; i++ {
		if raw[i] == '\\' && escapes {
			i++
			b.WriteString(cmp.Or(escapeSequences[raw[i]], raw[i:i+1]))
			continue
		}
		b.WriteByte(raw[i])
		if raw[i] == raw[last] { // the closing quote is doubled
			i++
		}
	}
	return b.String()
}

// escapeSequences maps the byte after a backslash to its meaning. Before the wildcards of LIKE, the backslash stays.
var escapeSequences = map[byte]string{'n': "\n", 't': "\t", 'r': "\r", '0': "\x00", 'b': "\b", 'Z': "\x1a", '%': `\%`, '_': `\_`}
