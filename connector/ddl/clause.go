package ddl

import (
	"slices"
	"strings"
)

// alter applies the clauses of ALTER TABLE.
func (e *editor) alter(list [][]token) bool {
	// Options set the character set of new columns regardless of clause order.
	converted, given := "", ""
	e.charge(len(list))
	for _, c := range list {
		p := e.p.over(c)
		if p.word("CONVERT", "TO") {
			set, found := e.charsetOption(&p, "", e.convertDefault())
			if !found || set == "" || !e.convert(set) {
				return false
			}
			converted = set
			continue
		}
		if !option(c) {
			continue
		}
		if set, found := e.charsetOption(&p, "", e.schemaCharset(e.schema)); found {
			e.table.Charset, e.table.MayCopySystemTable, given = set, false, set
		}
		if name := e.engine(c); name != "" {
			was := e.table.InnoDB
			e.table.InnoDB = strings.EqualFold(name, "InnoDB")
			if was && !e.table.InnoDB && e.srv.MariaDB && slices.ContainsFunc(e.table.Columns, func(c Column) bool { return c.Octets > 767 }) {
				return false // its unique keys may be too long for another engine
			}
		}
	}
	if converted != "" && given != "" && given != converted {
		return false // the result depends on the server version
	}
	for _, c := range list {
		if !e.clause(c) {
			return false
		}
	}
	return converted == "" || e.convertFresh(converted)
}

// option reports whether the clause is made of table options.
func option(c []token) bool {
	return len(c) > 0 && !slices.ContainsFunc([]string{"ADD", "ALTER", "CHANGE", "MODIFY", "DROP", "RENAME", "CONVERT"}, c[0].is)
}

// options lists the table options that can be written without "=".
var options = []string{"DEFAULT", "CHARACTER", "CHARSET", "CHAR", "COLLATE", "CONVERT", "ENGINE", "TYPE", "AUTO_INCREMENT", "AVG_ROW_LENGTH", "CHECKSUM", "COMMENT", "COMPRESSION",
	"CONNECTION", "DATA", "INDEX", "DELAY_KEY_WRITE", "ENCRYPTION", "INSERT_METHOD", "KEY_BLOCK_SIZE", "MAX_ROWS", "MIN_ROWS", "PACK_KEYS", "PASSWORD", "ROW_FORMAT", "STATS_AUTO_RECALC",
	"STATS_PERSISTENT", "STATS_SAMPLE_PAGES", "TABLESPACE", "UNION", "WITH", "WITHOUT", "START", "SECONDARY_ENGINE", "SECONDARY_LOAD", "SECONDARY_UNLOAD", "ENGINE_ATTRIBUTE",
	"SECONDARY_ENGINE_ATTRIBUTE", "AUTOEXTEND_SIZE", "STORAGE", "ALGORITHM", "LOCK", "FORCE", "ENABLE", "DISABLE", "DISCARD", "IMPORT", "ORDER", "NODEGROUP", "PAGE_CHECKSUM",
	"TABLE_CHECKSUM", "TRANSACTIONAL", "SEQUENCE", "PERIOD"}

// clause applies one clause.
func (e *editor) clause(c []token) bool {
	e.setAsideHidden()
	p := e.p.over(c)
	switch {
	case p.word("ADD"):
		return e.addClause(&p)
	case p.word("CHANGE"), p.word("MODIFY"):
		return e.changeClause(&p)
	case p.word("DROP"):
		return e.dropClause(&p)
	case p.word("RENAME"):
		return e.renameClause(&p)
	case p.word("ALTER"):
		return e.alterClause(&p)
	}
	// A table option; alter has applied the relevant ones.
	assigned := p.at(1).kind == sign && p.at(1).s == "="
	return p.done() || assigned || p.at(0).kind == word && slices.ContainsFunc(options, p.at(0).is)
}

func (e *editor) addClause(p *parser) bool {
	if p.word("SYSTEM", "VERSIONING") {
		e.versioning()
		return true
	}
	if key, ok := e.key(p.t[p.i:]); key || ok {
		return ok
	}
	p.word("COLUMN")
	ifNotExists := p.word("IF", "NOT", "EXISTS")
	e.conditional = e.conditional || ifNotExists
	if p.at(0).kind == sign && p.at(0).s == "(" {
		inner, ok := p.parens()
		if !ok {
			return false
		}
		for _, x := range e.split(inner) {
			if !e.element(x, ifNotExists) {
				return false
			}
		}
		return p.done()
	}
	return e.addColumn(p.t[p.i:], ifNotExists)
}

// element reads one column or index of CREATE TABLE or ADD (...).
func (e *editor) element(c []token, ifNotExists bool) bool {
	if key, ok := e.key(c); ok || key {
		return ok
	}
	return e.addColumn(c, ifNotExists)
}

func (e *editor) addColumn(c []token, ifNotExists bool) bool {
	d, ok := e.reader(c).definition()
	if ok && (!ifNotExists || !e.exists(d.Name)) {
		e.add(d, "")
	}
	return ok
}

func (e *editor) changeClause(p *parser) bool {
	change := p.t[0].is("CHANGE")
	p.word("COLUMN")
	ifExists := p.word("IF", "EXISTS")
	old := ""
	if change {
		var ok bool
		if old, ok = p.column(); !ok {
			return false
		}
	}
	d, ok := e.reader(p.t[p.i:]).definition()
	if !ok {
		return false
	}
	if !change {
		old = d.Name
	}
	if e.table.find(old) < 0 {
		return ifExists
	}
	e.add(d, old)
	return true
}

func (e *editor) renameClause(p *parser) bool {
	switch {
	case p.word("COLUMN"):
		ifExists := p.word("IF", "EXISTS")
		from, ok1 := p.column()
		to := p.word("TO")
		name, ok2 := p.column()
		if !ok1 || !to || !ok2 || !p.done() {
			return false
		}
		if e.table.find(from) < 0 {
			return ifExists
		}
		if e.rename == nil {
			e.rename = map[string]string{}
		}
		e.rename[strings.ToLower(from)] = name
		return true
	case p.oneOf("INDEX", "KEY"):
		p.word("IF", "EXISTS")
		from, _ := p.ident()
		to := p.word("TO")
		name, ok := p.ident()
		for i := range e.hidden {
			if h := &e.hidden[i]; strings.EqualFold(h.Hidden, from) {
				h.Name, h.Hidden = strings.Replace(h.Name, "!"+h.Hidden+"!", "!"+name+"!", 1), name
			}
		}
		e.indexes.renamed = append(e.indexes.renamed, renaming{from, name})
		return to && ok
	}
	return false
}

func (e *editor) alterClause(p *parser) bool {
	if p.oneOf("INDEX", "KEY", "CHECK", "CONSTRAINT") && p.at(0).kind != end {
		return true
	}
	p.i = 1
	p.word("COLUMN")
	p.word("IF", "EXISTS")
	name, ok := p.column()
	i := e.table.find(name)
	if !ok || i < 0 {
		return false
	}
	switch {
	case p.word("SET", "INVISIBLE"):
		e.table.Columns[i].Invisible = true
	case p.word("SET", "VISIBLE"):
		e.table.Columns[i].Invisible = false
	case p.word("SET", "DEFAULT"):
		c := &e.table.Columns[i]
		c.Default, e.setsDefault = e.reader(nil).declaredDefault(c, p.t[p.i:]), true
	case p.word("DROP", "DEFAULT"):
		e.table.Columns[i].Default = Default{}
	case p.word("SET", "MASKING", "POLICY"), p.word("DROP", "MASKING", "POLICY"):
	default:
		return false
	}
	return true
}

func (e *editor) dropClause(p *parser) bool {
	switch {
	case p.word("PRIMARY"):
		e.dropPK = true
		return true
	case p.word("SYSTEM", "VERSIONING"):
		e.table.Versioned, e.table.RowTimes = false, false
		if n := len(e.table.Columns); n >= 2 && e.table.Columns[n-2].Name == "row_start" && e.table.Columns[n-1].Name == "row_end" && e.table.Columns[n-1].Invisible {
			e.table.Columns = e.table.Columns[:n-2]
		}
		return true
	case p.word("FOREIGN", "KEY"), p.word("CHECK"), p.word("PERIOD", "FOR"):
		return true
	case p.oneOf("INDEX", "KEY", "CONSTRAINT") && p.at(0).kind != end:
		p.word("IF", "EXISTS")
		name, ok := p.ident()
		return ok && e.dropIndex(name)
	}
	p.i = 1
	p.word("COLUMN")
	ifExists := p.word("IF", "EXISTS")
	name, ok := p.column()
	if !ok {
		return false
	}
	if e.table.find(name) < 0 {
		return ifExists
	}
	if e.drop == nil {
		e.drop = map[string]bool{}
	}
	e.drop[strings.ToLower(name)] = true
	return true
}
