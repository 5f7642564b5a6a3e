package ddl

import (
	"slices"
	"strings"
)

// charsetOption returns the character set that the options select: given if they
// select none, def for DEFAULT, and "" if it cannot be determined.
func (a *applier) charsetOption(p *parser, given, def string) (charset string, found bool) {
	charset = given
	for !p.done() {
		switch {
		case p.word("CHARACTER", "SET"), p.word("CHAR", "SET"), p.word("CHARSET"):
			p.sign("=")
			c := strings.ToLower(p.next().s)
			if found = true; c == "default" {
				c = def
			}
			if charset = c; width(c) == 0 {
				charset = ""
			}
		case p.word("COLLATE"):
			p.sign("=")
			c := strings.ToLower(p.next().s)
			set := CharsetOf(c)
			switch {
			case set != "":
				charset, found = set, true
			case c == "default" && a.srv.MariaDB && a.srv.Version >= 101100:
				// The character set does not change.
			case c == "default" && a.srv.MariaDB && a.srv.Version >= 100300:
				charset, found = "", true // depends on the patch release
			case c == "default":
				charset, found = def, true
			case !strings.HasPrefix(c, "uca1400_"):
				charset, found = "", true
			}
		default:
			if _, ok := p.parens(); !ok {
				p.next()
			}
		}
	}
	return charset, found
}

// WithCharset returns the definition that a table with an assumed character set
// has if its real one is charset, or nil if that cannot be determined.
func (t *Table) WithCharset(charset string) *Table {
	if !slices.ContainsFunc(t.Columns, func(c Column) bool { return c.CharsetAssumed }) {
		return nil
	}
	out := t.clone()
	out.Charset, out.CharsetAssumed = charset, false
	for i := range out.Columns {
		c := &out.Columns[i]
		// The server logs TEXT types without a length.
		if c.CharsetAssumed && (width(c.Charset) == 0 || !c.encode(charset, c.Octets/width(c.Charset))) {
			return nil
		}
		c.CharsetAssumed = false
	}
	return out
}

func (t *Table) confirmColumnCharsets() {
	for i := range t.Columns {
		t.Columns[i].CharsetAssumed = false
	}
}

// convertDefault returns the target of CONVERT TO CHARACTER SET DEFAULT, or ""
// if it is unknown. Recent MariaDB uses the table's database; other servers use
// the session's.
func (e *editor) convertDefault() string {
	table, session := e.schemaCharset(e.schema), e.st.Charset
	if e.st.Schema != "" {
		session = e.schemaCharset(e.st.Schema)
	}
	switch {
	case table == session, e.srv.MariaDB && e.srv.Version >= 101100:
		return table
	case e.srv.MariaDB && e.srv.Version >= 100300:
		return ""
	}
	return session
}

// convert changes the character set of all character columns.
func (e *editor) convert(set string) bool {
	e.setAsideHidden()
	e.table.confirmColumnCharsets()
	for i := range e.table.Columns {
		c := &e.table.Columns[i]
		if c.Charset == "" || c.Charset == set {
			continue
		}
		old := width(c.Charset)
		if set == "binary" || old == 0 {
			return false
		}
		switch c.DataType {
		case "char", "varchar":
			if !c.encode(set, c.Octets/old) {
				return false
			}
		case "enum", "set":
			// The server keeps the bytes of the values, which can change their text.
			if !samePrefix(c.Charset, set, "utf8") && !(asciiLabels(c) && extendsASCII(c.Charset) && extendsASCII(set)) {
				return false
			}
			c.Charset = set
		default:
			c.Charset = set
			for _, size := range textSizes { // the type grows to hold the same number of characters
				if n := size.limit / old * width(set); c.DataType == size.name+"text" && n > size.limit && size.name != "long" {
					c.DataType = sized(n) + "text"
					c.SQLType = c.DataType
					break
				}
			}
		}
	}
	e.table.Charset, e.table.MayCopySystemTable = set, false
	return true
}

// convertFresh applies CONVERT TO to the columns that the same statement adds or
// changes. It overrides their declared character sets.
func (e *editor) convertFresh(set string) bool {
	for i := range e.fresh {
		d := &e.fresh[i]
		switch {
		case len(d.raw) > 0: // the bytes would spell other values in the new set
			return false
		case d.JSON, d.DataType == "longtext" && !d.text: // MariaDB's JSON
			return false
		case strings.HasSuffix(d.DataType, "text") && (e.old[i] != "" || d.chars > 0): // the type may grow
			return false
		case !d.text, d.Charset == "", d.Charset == "binary":
		case !d.encode(set, d.chars):
			return false
		}
	}
	return true
}

// extendsASCII reports whether text in ASCII has the same bytes in the character set.
func extendsASCII(charset string) bool {
	return charset != "ucs2" && charset != "swe7" && !strings.HasPrefix(charset, "utf16") && charset != "utf32"
}

func samePrefix(a, b, prefix string) bool {
	return strings.HasPrefix(a, prefix) && strings.HasPrefix(b, prefix)
}

// asciiLabels reports whether the ENUM or SET values are known and ASCII.
func asciiLabels(c *Column) bool {
	return c.Members != nil && !slices.ContainsFunc(c.Members, func(m string) bool { return !isASCII(m) })
}

func isASCII(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r > 127 })
}
