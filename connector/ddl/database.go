package ddl

import (
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func (a *applier) createDatabase(replace bool) bool {
	p := &a.p
	exists := p.word("IF", "NOT", "EXISTS")
	name, ok := p.ident()
	if !ok {
		return false
	}
	n := tablename.Name{Schema: name}
	if exists && a.mayExist(n) {
		return true
	}
	if replace {
		a.dropAll(name)
	}
	a.set(n, Known, &Table{Charset: a.databaseCharset(a.st.Charset)}, tablename.Name{})
	return true
}

// databaseCharset reads the options of a database and returns its character set, "" when it cannot be known.
func (a *applier) databaseCharset(charset string) string {
	set, _ := a.charsetOption(&a.p, charset, a.st.Charset)
	return set
}

// databaseOptions lists the words that can follow ALTER DATABASE without a name.
var databaseOptions = []string{"CHARACTER", "CHARSET", "COLLATE", "DEFAULT", "ENCRYPTION", "READ", "UPGRADE", "COMMENT"}

// databaseOption reports whether the next token is an option rather than a name.
func (p *parser) databaseOption() bool { return slices.ContainsFunc(databaseOptions, p.at(0).is) }

func (a *applier) alterDatabase() bool {
	p := &a.p
	name := a.st.Schema
	if !p.databaseOption() {
		var ok bool
		if name, ok = p.ident(); !ok {
			return false
		}
	}
	n := tablename.Name{Schema: name}
	set, found := a.charsetOption(p, "", a.st.Charset)
	if !found {
		return true
	}
	if s, _ := a.lookup(n); s != Known { // Known would imply that all its tables are known
		a.setUnknown(n)
		return true
	}
	a.set(n, Known, &Table{Charset: set}, tablename.Name{})
	return true
}

func (a *applier) dropAll(schema string) {
	schema = a.srv.Fold(tablename.Name{Schema: schema}).Schema
	for _, n := range a.known.Names(schema) {
		a.setAbsent(n)
	}
	for _, c := range slices.Clone(a.changes) {
		if c.Name.Schema == schema && c.State != Absent {
			a.setAbsent(c.Name)
		}
	}
}

// schemaCharset returns the default of a database, "" when it is not known.
func (a *applier) schemaCharset(schema string) string {
	if s, t := a.lookup(tablename.Name{Schema: schema}); s == Known {
		return t.Charset
	}
	return ""
}
