package binlog

import (
	"bytes"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/sqllex"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// Account statements are withheld entirely (stmtAccount). Other statements may
// also contain secrets: in options of remote tables, in keys within
// expressions, and anywhere in a routine body.

// hint matches what the texts of secrets have about them. Without it a text is published as it is.
var hint = newMatcher("identified", "passw", "passphrase", `(\b|_)<pass>\b`, "pwd", "secret", `<connection>\W`, "option_list",
	"engine_attribute", "crypt", "encode", "decode", "asymmetric", "kdf", `<_sign>\b`, "private key", "://")

// bodyHint is the variant of hint for routine bodies. Dynamic SQL has no
// recognizable form, and cloud procedures take passwords as positional
// arguments.
var bodyHint = slices.Concat(hint, newMatcher(`\b<prepare>\b`, `\b<immediate>\b`, `\b<options>\b`, `\b<rds_>`, `\b<az_replication>`,
	`<change>_?(master|source)`, `<external>_?(master|source)`))

// redact returns a statement's publishable text, which may be text itself. It
// returns nil if the statement hints at a secret that cannot be located.
func redact(text []byte, mode uint64, about *event.Statement) []byte {
	switch first := about.First(); {
	case about.Whole && first.Action == event.ActionDrop:
		// It has names only.
	case !about.Whole, first.Object == "", first.Object == event.ObjectTrigger, first.Object == event.ObjectProcedure, first.Object == event.ObjectFunction,
		first.Object == event.ObjectEvent, first.Object == event.ObjectPackage, first.Object == event.ObjectLibrary:
		if bodyHint.Match(text) {
			return nil
		}
		return text
	}
	if !hint.Match(text) {
		return text
	}
	r := redactor{index: about.First().Index == event.ActionCreate}
	// A statement may be read in another mode than it runs in: SET STATEMENT.
	r.names = mode&sqllex.ModeAnsiQuotes != 0 && !bytes.Contains(bytes.ToLower(text), []byte("sql_mode"))
	r.scan(sqllex.Lexer{Rest: text, Mode: mode})
	if !r.changed {
		return text
	}
	return r.out
}

// hidden replaces a secret.
const hidden = "***"

// redactor copies a statement without its secrets.
type redactor struct {
	out     []byte
	changed bool
	names   bool // double quotes delimit identifiers
	index   bool // the statement creates an index
}

// options are followed by a secret, or by a text that has one in it.
var options = []string{"CONNECTION", "OPTION_LIST", "ENGINE_ATTRIBUTE", "SECONDARY_ENGINE_ATTRIBUTE", "PASSWORD", "PASSWD", "PWD", "IDENTIFIED", "SECRET"}

// cipher reports whether a function takes keys as arguments: those of the servers, and others that are called alike.
func cipher(name string) bool {
	name = strings.ToUpper(strings.TrimLeft(name, "`\"["))
	switch name {
	case "ENCODE", "DECODE", "PASSWORD", "OLD_PASSWORD":
		return true
	}
	return strings.Contains(name, "CRYPT") || strings.Contains(name, "KDF") || strings.Contains(name, "ASYMMETRIC") || strings.HasSuffix(name, "_SIGN")
}

// naming lists the keywords followed by a name and a parenthesized column list.
var naming = []string{"TABLE", "EXISTS", "VIEW", "INDEX", "KEY", "UNIQUE", "FULLTEXT", "SPATIAL", "VECTOR", "REFERENCES"}

// called reports whether a parenthesis follows a function that takes keys.
// before holds the preceding tokens in reverse order.
func (r *redactor) called(before *[4][]byte) bool {
	if !cipher(string(before[0])) {
		return false
	}
	for i := 1; i < len(before); i++ {
		if i > 1 && string(before[1]) != "." {
			break
		}
		namesIndexedTable := r.index && r.is(before[i], "ON")
		if namesIndexedTable || r.is(before[i], naming...) {
			return false
		}
	}
	return true
}

// secretText matches texts that have a secret in them: a URL with a password, a private key, or a password as SPIDER has it in comments.
var secretText = newMatcher("private key-", `<://>\S*:\S*@`, `(\b|_)<pass>`+assigned, `<pass>(w(or)?d|phrase)`+assigned, "<pwd>"+assigned, "<secret>"+assigned)

const assigned = `["'\\]*\s*[=:"'\\]`

func (r *redactor) scan(l sqllex.Lexer) {
	var before [4][]byte                          // the tokens before, the last first, without equals signs
	depth, within, typed, again := 0, 0, 0, false // again: the previous token was a secret that an adjacent string continues
	for len(l.Rest) > 0 {
		token := l.Scan()
		if token.Kind == sqllex.Blank || token.Kind == sqllex.Comment {
			r.gap(token)
			continue
		}
		t, piece := withoutClosingQuote(token), token.Raw
		text := false
		switch {
		case t[0] == '(':
			depth++
			switch {
			case within == 0 && r.called(&before):
				within = depth
			case within > 0 && typed == 0 && r.is(before[1], "AS"): // CAST(a AS CHAR(9))
				typed = depth
			}
		case t[0] == ')':
			if within == depth {
				within = 0
			}
			if typed == depth {
				typed = 0
			}
			depth--
		case t[0] == '\'' || t[0] == '"' && !r.names:
			text = again || within > 0 || r.followsOption(&before) || secretText.Match(t[1:])
			if text {
				piece, r.changed = append(append([]byte{t[0]}, hidden...), t[0]), true
			}
		case within > 0 && typed == 0 && t[0] >= '0' && t[0] <= '9':
			piece, r.changed = []byte("'"+hidden+"'"), true
		}
		again = text
		if n := len(r.out); n > 0 && r.out[n-1] == '\'' && piece[0] == '\'' {
			r.out = append(r.out, ' ') // a number was replaced; keep the two strings separate
		}
		r.out = append(r.out, piece...)
		if t[0] != '=' {
			before = [4][]byte{t, before[0], before[1], before[2]}
		}
	}
}

// followsOption reports whether a string is the value of an option that takes a secret.
func (r *redactor) followsOption(before *[4][]byte) bool {
	identified := r.is(before[0], "BY", "AS", "USING") && r.is(before[1], "IDENTIFIED")
	return identified || r.is(before[0], options...)
}

// is reports whether the token is one of the keywords, bare or a quoted name.
func (r *redactor) is(t []byte, keywords ...string) bool {
	s := strings.TrimLeft(string(t), "`[")
	if r.names {
		s = strings.TrimLeft(s, "\"")
	}
	return lists.ContainsFold(keywords, s)
}

// gap copies white space or a comment. It empties a comment that hints at a secret.
func (r *redactor) gap(t sqllex.Token) {
	if t.Kind == sqllex.Blank || !bodyHint.Match(t.Raw) {
		r.out = append(r.out, t.Raw...)
		return
	}
	emptied := "-- " + hidden
	if t.Raw[0] == '/' {
		emptied = "/* " + hidden + " */"
	}
	r.out = append(r.out, emptied...)
	r.changed = true
}
