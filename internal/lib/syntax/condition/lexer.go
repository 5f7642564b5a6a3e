package condition

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

type tokenKind uint8

const (
	tokenEnd    tokenKind = iota
	tokenWord             // keyword or unquoted name
	tokenName             // backquoted name, unescaped
	tokenString           // string literal, unescaped
	tokenNumber           // decimal, hexadecimal or bit literal
	tokenSymbol
)

type token struct {
	kind tokenKind
	text string
}

var (
	numberPattern = regexp.MustCompile(`^(?:0x[0-9a-fA-F]+|0b[01]+|[xX]'(?:[0-9a-fA-F]{2})*'|[bB]'[01]*'|(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?)`)
	wordPattern   = regexp.MustCompile(`^[\w$\x{80}-\x{FFFF}]+`)
	symbolPattern = regexp.MustCompile(`^(?:<=>|->>|->|<=|>=|<>|!=|<<|>>|&&|\|\||[-+*/%=<>!~&|^(),.])`)
)

// sqlMode lists the flags of an sql_mode. Servers expand combinations such as ANSI.
type sqlMode []string

func (m sqlMode) has(flag string) bool { return slices.Contains(m, flag) }

// tokenize splits text as MySQL does.
func tokenize(text string, mode sqlMode) (tokens []token, err error) {
	for {
		if text = strings.TrimLeft(text, " \t\r\n"); text == "" {
			return append(tokens, token{kind: tokenEnd}), nil
		}
		t, n := nextToken(text, mode)
		if n == 0 {
			return nil, fmt.Errorf("unexpected character %.1q", text)
		}
		tokens, text = append(tokens, t), text[n:]
	}
}

// nextToken returns the first token and its length, which is 0 if it is invalid.
func nextToken(text string, mode sqlMode) (token, int) {
	if quote := text[0]; quote == '\'' || quote == '"' || quote == '`' {
		kind := tokenString
		if quote == '`' || quote == '"' && mode.has("ANSI_QUOTES") {
			kind = tokenName
		}
		escapes := kind == tokenString && !mode.has("NO_BACKSLASH_ESCAPES")
		n := quoted(text, escapes)
		switch {
		case n == 0:
			return token{}, 0
		case !escapes:
			return token{kind, strings.ReplaceAll(text[1:n-1], text[:1]+text[:1], text[:1])}, n
		}
		return token{tokenString, unescape(text[1:n-1], quote)}, n
	}
	// A name can start with digits, so the longer match wins.
	number, word := numberPattern.FindString(text), wordPattern.FindString(text)
	switch {
	case len(word) > len(number):
		return token{tokenWord, word}, len(word)
	case number != "":
		return token{tokenNumber, number}, len(number)
	}
	symbol := symbolPattern.FindString(text)
	return token{tokenSymbol, symbol}, len(symbol)
}

// escapes lists the sequences that do not stand for their second character.
// The LIKE wildcards keep their backslash.
var escapes = map[byte]string{'0': "\x00", 'b': "\b", 'n': "\n", 'r': "\r", 't': "\t", 'Z': "\x1a", '%': `\%`, '_': `\_`}

// unescape decodes the content of a complete string literal.
func unescape(body string, quote byte) string {
	var out strings.Builder
	for i := 0; i < len(body); i++ {
		if body[i] == quote || body[i] == '\\' {
			i++
			if text, ok := escapes[body[i]]; ok {
				out.WriteString(text)
				continue
			}
		}
		out.WriteByte(body[i])
	}
	return out.String()
}

// quoteString avoids backslashes and double quotes, whose meaning depends on
// sql_mode.
func quoteString(value string) string {
	if strings.ContainsFunc(value, func(r rune) bool { return r == '\\' || r < ' ' }) {
		return fmt.Sprintf("_utf8mb4 X'%X'", value)
	}
	return "'" + strings.ReplaceAll(value, "'", "''") + "'"
}
