package ddl

import (
	"regexp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func (a *applier) create() bool {
	p := &a.p
	replace := p.word("OR", "REPLACE")
	temporary := p.word("TEMPORARY")
	switch {
	case p.word("TABLE"):
		return temporary || a.createTable(replace)
	case p.oneOf("DATABASE", "SCHEMA"):
		return a.createDatabase(replace)
	case p.word("SEQUENCE"):
		exists := p.word("IF", "NOT", "EXISTS")
		n, ok := p.name(a.st.Schema)
		if !ok || temporary {
			return ok
		}
		switch {
		case exists && a.mayExist(n):
		case p.word("AS"):
			a.setUnknown(n)
		default:
			a.set(n, Known, a.sequence(n), tablename.Name{})
		}
		return true
	}
	unique := false
	for p.oneOf("ONLINE", "OFFLINE", "UNIQUE", "FULLTEXT", "SPATIAL", "VECTOR") {
		unique = unique || p.t[p.i-1].is("UNIQUE")
	}
	if p.word("INDEX") {
		return a.createIndex(unique, replace)
	}
	p.i = 1
	return a.isOtherObject()
}

func (a *applier) createTable(replace bool) bool {
	p := &a.p
	exists := p.word("IF", "NOT", "EXISTS")
	n, ok := p.name(a.st.Schema)
	if !ok {
		return false
	}
	if !exists || replace || !a.mayExist(n) {
		state, table := a.definition(n)
		a.set(n, state, table, tablename.Name{})
	}
	return true
}

// mayExist reports whether CREATE ... IF NOT EXISTS may have done nothing. If that is uncertain, it records n as unknown.
func (a *applier) mayExist(n tablename.Name) bool {
	s, _ := a.lookup(n)
	if s == Unknown {
		a.setUnknown(n)
	}
	return s != Absent
}

// definition reads what follows the name in CREATE TABLE.
func (a *applier) definition(n tablename.Name) (State, *Table) {
	p := &a.p
	like := p.word("LIKE")
	var inner []token
	if !like {
		var ok bool
		if inner, ok = p.parens(); !ok {
			return Unknown, nil
		}
		l := p.over(inner)
		switch {
		case l.word("LIKE"):
			p, like = &l, true
		case l.oneOf("SELECT", "TABLE", "VALUES", "WITH"): // reserved words, so not a column name
			return Unknown, nil
		}
	}
	if like {
		from, ok := p.name(a.st.Schema)
		s, t := a.lookup(from)
		// The original may be a temporary table that hides the known one.
		if !ok || s != Known || a.st.Temporary {
			return Unknown, nil
		}
		return Known, t
	}
	// Read the options first: they set the columns' default character set.
	options := p.t[p.i:]
	depth := 0
	for i := 0; i < len(options); i++ {
		switch x := options[i]; {
		case x.kind == sign && x.s == "(":
			depth++
		case x.kind == sign && x.s == ")":
			depth--
		case x.is("SELECT"), x.is("TABLE"), x.is("VALUES"):
			return Unknown, nil
		case depth == 0 && x.is("PARTITION"):
			options = options[:i]
		}
	}
	versioned := new(p.over(options)).skipPast("WITH", "SYSTEM", "VERSIONING")
	charset, explicit := a.charsetOption(new(p.over(options)), a.schemaCharset(n.Schema), a.schemaCharset(n.Schema))
	name := a.engine(options)
	t := Table{Charset: charset, CharsetAssumed: !explicit && a.mayOmitCharset(), InnoDB: name == "" && a.srv.InnoDB || strings.EqualFold(name, "InnoDB")}
	t.MayCopySystemTable = !explicit && !t.CharsetAssumed && a.looksLikeCopy()
	state, table := a.newTable(n, t, inner, versioned)
	if state != Known && t.CharsetAssumed {
		t.Charset = "utf8mb4" // the database's may be unknown, or unable to hold the ENUM values
		return a.newTable(n, t, inner, versioned)
	}
	return state, table
}

// newTable adds the columns and keys of CREATE TABLE to a table that has its options.
func (a *applier) newTable(n tablename.Name, t Table, elements []token, versioned bool) (State, *Table) {
	t.Keys, t.Defaults = &Keys{}, DefaultsDeclared
	e := &editor{applier: a, table: &t, schema: n.Schema, assumes: t.CharsetAssumed}
	for _, c := range e.split(elements) {
		if !e.element(c, false) {
			return Unknown, nil
		}
	}
	if versioned || slices.ContainsFunc(e.fresh, func(d definition) bool { return d.versions }) {
		e.versioning()
	}
	if !e.finish() {
		return Unknown, nil
	}
	return Known, e.table
}

// generatedCreate matches the layout of a CREATE TABLE that the server writes
// itself, for CREATE ... SELECT and for a copy of a temporary or information_schema table.
var generatedCreate = regexp.MustCompile("(?s)^CREATE (OR REPLACE )?TABLE [^\n]*[`\"] \\(\n  [`\"].*\n\\)")

// mayOmitCharset reports whether the server may have left the table's character
// set out of a CREATE TABLE although it differs from the database's.
func (a *applier) mayOmitCharset() bool {
	return a.st.UsedTemporary && a.looksLikeCopy() || a.st.SQLMode&modeNoTableOptions != 0 && generatedCreate.MatchString(a.st.Text)
}

// looksLikeCopy reports whether the server may have generated the statement for CREATE
// TABLE ... LIKE. It then always names the engine.
func (a *applier) looksLikeCopy() bool {
	return strings.Contains(a.st.Text, "ENGINE=") && generatedCreate.MatchString(a.st.Text)
}

// createIndex applies CREATE INDEX as the equivalent ALTER TABLE.
func (a *applier) createIndex(unique, replace bool) bool {
	p := &a.p
	start := p.i
	p.word("IF", "NOT", "EXISTS")
	index, ok := p.ident()
	if p.oneOf("USING", "TYPE") {
		p.next()
	}
	head := p.t[start:p.i]
	if !ok || !p.word("ON") {
		return false
	}
	n, ok := p.name(a.st.Schema)
	if !ok {
		return false
	}
	verb := []token{{word, "ADD"}, {word, "INDEX"}}
	if unique {
		verb[1].s = "UNIQUE"
	}
	var list [][]token
	if replace {
		list = append(list, dropIndexClause(index))
	}
	return a.edit(n, append(list, slices.Concat(verb, head, p.t[p.i:])))
}

// sequence returns the fixed definition of a MariaDB SEQUENCE.
func (a *applier) sequence(n tablename.Name) *Table {
	t := &Table{Charset: a.schemaCharset(n.Schema)}
	for _, name := range []string{"next_not_cached_value", "minimum_value", "maximum_value", "start_value", "increment", "cache_size", "cycle_option", "cycle_count"} {
		c := Column{Name: name, DataType: "bigint", SQLType: "bigint(21)"}
		switch name {
		case "cache_size":
			c.SQLType = "bigint(21) unsigned"
		case "cycle_option":
			c.DataType, c.SQLType = "tinyint", "tinyint(1) unsigned"
		}
		t.Columns = append(t.Columns, c)
	}
	return t
}

// engine returns the ENGINE option, or "".
func (a *applier) engine(options []token) string {
	p := a.p.over(options)
	for !p.done() {
		if p.word("ENGINE") {
			p.sign("=")
			return p.next().s
		}
		if _, ok := p.parens(); !ok {
			p.next()
		}
	}
	return ""
}
