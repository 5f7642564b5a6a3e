package ddl

import (
	"encoding/hex"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// Default is the default of a column. It is zero for NULL, for an expression and
// for a column without a default.
type Default struct {
	Kind DefaultKind `json:"kind"`
	Text string      `json:"text,omitempty"`
}

// DefaultKind classifies a default. Its values are stored.
type DefaultKind string

// The kinds of defaults.
const (
	DefaultText   DefaultKind = "text"   // a constant as SELECT shows it, in UTC; the server may have rounded it
	DefaultHex    DefaultKind = "hex"    // a constant of a binary column
	DefaultNow    DefaultKind = "now"    // CURRENT_TIMESTAMP
	DefaultUnread DefaultKind = "unread" // only the server can say what the statement meant
)

// Constant returns the text or the bytes of a constant default.
func (d Default) Constant() (value []byte, ok bool) {
	if d.Kind == DefaultHex {
		value, err := hex.DecodeString(d.Text)
		return value, err == nil
	}
	return []byte(d.Text), d.Kind == DefaultText
}

// DefaultsOrigin says where a table's defaults come from. Its values are stored.
// It is empty if they are unknown.
type DefaultsOrigin string

// The origins of defaults.
const (
	DefaultsDeclared DefaultsOrigin = "declared" // at least some come from statements
	DefaultsShown    DefaultsOrigin = "shown"    // all come from information_schema
)

// WithDefaultsOf returns t with the defaults that the server shows for columns of
// the same name and type. shown may be nil.
func (t *Table) WithDefaultsOf(shown *Table) *Table {
	out := t.clone()
	out.Defaults = DefaultsShown
	for i := 0; shown != nil && i < len(out.Columns); i++ {
		c := &out.Columns[i]
		if at := shown.find(c.Name); at >= 0 && shown.Columns[at].DataType == c.DataType {
			c.Default = shown.Columns[at].Default
		}
	}
	return out
}

// ShownDefault parses a COLUMN_DEFAULT that is not NULL, read in a UTC session.
// extra is the column's EXTRA.
func ShownDefault(c *Column, shown, extra string, srv Server) Default {
	list, _ := tokens(shown, 0, srv)
	switch {
	case srv.MariaDB && srv.Version >= 100207, c.DataType == "bit": // an SQL expression
	case (c.DataType == "datetime" || c.DataType == "timestamp") && isNow(list):
	case strings.Contains(extra, "DEFAULT_GENERATED"):
		return Default{}
	case c.isBinary() && !srv.MariaDB && srv.Version >= 80000 && strings.HasPrefix(shown, "0x"):
		return Default{DefaultHex, strings.ToLower(shown[2:])}
	default:
		list = []token{{text, shown}}
	}
	if d := c.literalDefault(list); d.Kind != DefaultUnread {
		return d
	}
	return Default{}
}

// declaredDefault parses what follows DEFAULT in a statement.
func (r *reader) declaredDefault(c *Column, list []token) Default {
	d := c.literalDefault(list)
	if d.Kind != DefaultText && d.Kind != DefaultHex {
		return d
	}
	inCharset := slices.ContainsFunc(list, func(t token) bool { return t.kind == text && !isASCII(t.s) })
	switch {
	case c.DataType == "timestamp": // in the session's time zone
	case (c.DataType == "float" || c.DataType == "double") && (len(d.Text) > 6 || strings.Contains(c.SQLType, "(")): // shown rounded
	case (c.DataType == "enum" || c.DataType == "set") && (list[0].kind != text || d.Text == "" && c.DataType == "enum"): // perhaps an index
	case c.DataType == "time" && strings.Count(d.Text, ":") != 2:
	case c.DataType == "bit" && list[0].kind == text: // its bytes are the number
	case strings.HasSuffix(c.DataType, "text") || strings.HasSuffix(c.DataType, "blob"): // MySQL may ignore it
	case strings.HasSuffix(d.Text, " ") || c.Charset != "" && list[0].kind != text: // the server may rewrite it
	case inCharset && (!strings.HasPrefix(r.connection, "utf8") || strings.ContainsFunc(d.Text, func(r rune) bool { return r >= utf8.RuneError })):
	default:
		return d
	}
	return Default{Kind: DefaultUnread}
}

var number = regexp.MustCompile(`^-?(\d+\.?\d*|\.\d+)(e-?\d+)?$`)

// literalDefault parses the literals that servers show, and that most statements use.
func (c *Column) literalDefault(list []token) Default {
	var joined strings.Builder
	for _, t := range list {
		joined.WriteString(t.s)
	}
	value := joined.String()
	raw, isRaw := binaryLiteral(list)
	switch {
	case len(list) == 1 && list[0].is("NULL"):
		return Default{}
	case isNow(list):
		return Default{Kind: DefaultNow}
	case isRaw && c.DataType == "bit":
		value = new(big.Int).SetBytes([]byte(raw)).String()
	case isRaw && c.isBinary():
		value = raw
	case len(list) == 1 && list[0].kind == text:
	case len(list) == 1 && list[0].is("TRUE"):
		value = "1"
	case len(list) == 1 && list[0].is("FALSE"):
		value = "0"
	case !number.MatchString(value) || slices.ContainsFunc(list, func(t token) bool { return t.kind == text || t.kind == quoted }):
		return Default{Kind: DefaultUnread}
	}
	if c.isBinary() {
		return Default{DefaultHex, hex.EncodeToString([]byte(value))}
	}
	return Default{DefaultText, strings.ToValidUTF8(value, "?")}
}

// isNow recognizes CURRENT_TIMESTAMP and its synonyms, with or without a precision.
func isNow(list []token) bool {
	p := newParser(list)
	return p.budget.within(func() bool {
		now := p.oneOf("CURRENT_TIMESTAMP", "NOW", "LOCALTIME", "LOCALTIMESTAMP")
		p.parens()
		return now && p.done()
	})
}

func (c *Column) isBinary() bool {
	return strings.HasSuffix(c.DataType, "binary") || strings.HasSuffix(c.DataType, "blob")
}

// defaultsAfterEdit returns the origin of a table's defaults after a statement.
// MySQL 5.6 adds defaults of its own to primary keys.
func (e *editor) defaultsAfterEdit() DefaultsOrigin {
	switch srv := e.srv; {
	case e.table.Defaults == "", !srv.MariaDB && srv.Version < 50700:
		return ""
	case len(e.fresh) > 0 || e.setsDefault:
		return DefaultsDeclared
	}
	return e.table.Defaults
}
