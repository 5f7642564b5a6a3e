// Package sqllex splits the SQL statements of a binlog into tokens.
//
// Packages ddl and binlog both use it, so they agree on where a string or a
// comment ends. That decides which text is redacted.
//
// The lexer never fails and drops nothing: the tokens of [Lexer.Scan], joined, are the
// statement. It does not copy or allocate.
package sqllex

import (
	"bytes"
	"strconv"
)

// Bits of sql_mode that decide how a statement is split.
const (
	ModeAnsiQuotes         = 1 << 2
	ModeMSSQL              = 1 << 10 // MariaDB: brackets quote identifiers; otherwise they appear only in strings
	ModeNoBackslashEscapes = 1 << 20
)

// Kind is the type of a token.
type Kind uint8

// The kinds of tokens. Only [Lexer.Scan] returns the last two.
const (
	End     Kind = iota
	Word         // bare identifier, keyword or number
	Quoted       // identifier in quotes
	Text         // string
	Sign         // one other byte
	Blank        // white space, or the signs around a comment whose text is executed
	Comment      // without the line feed that ends it
)

// Token is a part of a statement.
type Token struct {
	Kind Kind
	Raw  []byte // as it is written
	Open bool   // it is a quote or a /* comment that does not end
}

// Server decides which executable comments, such as /*!80000 ... */, are part of a statement.
type Server struct {
	MariaDB bool
	Version int // as in those comments: 50651, 80400, 101106
}

// Lexer reads a statement. A copy of it can read ahead.
type Lexer struct {
	Rest []byte // the text that has not been read
	Mode uint64 // sql_mode of the session that ran the statement

	// Server is the one that ran the statement. If it is nil, every executable comment
	// counts, so the tokens have whatever any server might treat as a statement or a secret.
	Server *Server
}

// Next returns the next token that is neither blank nor a comment. At the end of the
// statement, Open says whether a comment did not end.
func (l *Lexer) Next() Token {
	for {
		t := l.Scan()
		if t.Kind < Blank {
			return t
		}
		if t.Open {
			return Token{Open: true}
		}
	}
}

// Scan returns the next token of any kind.
func (l *Lexer) Scan() Token {
	rest := l.Rest
	if len(rest) == 0 {
		return Token{}
	}
	switch x := rest[0]; {
	case isSpace(x):
		return l.take(Blank, 1)
	case x == '#', l.atDashComment():
		comment, _, _ := bytes.Cut(rest, []byte("\n"))
		return l.take(Comment, len(comment))
	case l.at("*/"):
		return l.take(Blank, 2)
	case l.at("/*"):
		if n := l.executed(); n > 0 {
			return l.take(Blank, n)
		}
		if n := bytes.Index(rest[2:], []byte("*/")); n >= 0 {
			return l.take(Comment, n+4)
		}
		return l.takeOpen(Comment)
	case x == '`', x == '"' && l.Mode&ModeAnsiQuotes != 0:
		return l.quote(Quoted, x)
	case x == '[' && l.Mode&ModeMSSQL != 0:
		return l.quote(Quoted, ']')
	case x == '\'' || x == '"':
		return l.quote(Text, x)
	case wordByte(x):
		n := 1
		for n < len(rest) && wordByte(rest[n]) {
			n++
		}
		return l.take(Word, n)
	}
	return l.take(Sign, 1)
}

func isSpace(x byte) bool {
	control := x >= '\t' && x <= '\r'
	return x == ' ' || control
}

func wordByte(x byte) bool {
	letter := x|0x20 >= 'a' && x|0x20 <= 'z' // of either case
	digit := x >= '0' && x <= '9'
	symbol := x == '_' || x == '$' || x == '@'
	return letter || digit || symbol || x >= 0x80
}

// atDashComment needs a space or a control character after the dashes, because 1--1 is 2.
func (l *Lexer) atDashComment() bool { return l.at("--") && (len(l.Rest) == 2 || l.Rest[2] <= ' ') }

func (l *Lexer) at(prefix string) bool { return bytes.HasPrefix(l.Rest, []byte(prefix)) }

func (l *Lexer) take(kind Kind, n int) Token {
	t := Token{Kind: kind, Raw: l.Rest[:n]}
	l.Rest = l.Rest[n:]
	return t
}

// takeOpen reads the rest of the statement, as a token that does not end.
func (l *Lexer) takeOpen(kind Kind) Token {
	t := l.take(kind, len(l.Rest))
	t.Open = true
	return t
}

// executed returns the length of the opening of a comment whose text is executed, and 0 for other comments.
func (l *Lexer) executed() int {
	srv, maria := l.Server, l.at("/*M!")
	opening := len("/*!")
	if maria {
		opening++
	} else if !l.at("/*!") {
		return 0
	}
	rest := l.Rest[opening:]
	digits := len(rest) - len(bytes.TrimLeft(rest, "0123456789"))
	switch {
	case srv == nil:
		return opening + digits
	case maria && !srv.MariaDB:
		return 0
	case digits < 5: // they are text, not a version
		return opening
	}
	digits = min(digits, 6)
	version, _ := strconv.Atoi(string(rest[:digits]))
	onlyMySQL := !maria && version >= 50700 && version < 100000
	skipped := srv.MariaDB && onlyMySQL
	if skipped || version > srv.Version {
		return 0
	}
	return opening + digits
}

// Escapes reports whether a backslash in a token of that kind takes the next byte with it.
func (l *Lexer) Escapes(kind Kind) bool { return kind == Text && l.Mode&ModeNoBackslashEscapes == 0 }

// quote reads a quoted identifier or a string. A doubled closing quote does not end it.
func (l *Lexer) quote(kind Kind, closing byte) Token {
	for i := 1; i < len(l.Rest); i++ {
		switch x := l.Rest[i]; {
		case x == '\\' && l.Escapes(kind):
			i++
		case x == closing:
			i++
			if i == len(l.Rest) || l.Rest[i] != closing {
				return l.take(kind, i)
			}
		}
	}
	return l.takeOpen(kind)
}
