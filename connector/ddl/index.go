package ddl

import (
	"fmt"
	"slices"
	"strings"
)

// key reads the definition of an index or constraint. key is false when the tokens define none.
func (e *editor) key(c []token) (key, ok bool) {
	p := e.p.over(c)
	constraint := p.word("CONSTRAINT")
	name := ""
	if constraint && !slices.ContainsFunc([]string{"PRIMARY", "UNIQUE", "FOREIGN", "CHECK"}, p.at(0).is) {
		name, _ = p.ident()
	}
	unique := false
	switch {
	case p.word("PRIMARY"):
		p.word("KEY")
		e.conditional = p.word("IF", "NOT", "EXISTS") || e.conditional
		for p.at(0).kind == word || p.at(0).kind == quoted { // USING BTREE, or a name
			p.next()
		}
		parts, ok := p.parens()
		if !ok {
			return true, false
		}
		for _, part := range e.split(parts) {
			if len(part) == 0 || part[0].kind != word && part[0].kind != quoted {
				return true, false
			}
			e.pk = append(e.pk, part[0].s)
		}
		return true, true
	case p.word("FOREIGN", "KEY"):
		e.addForeign(name, &p)
		return true, true
	case p.word("CHECK"):
		return true, true
	case p.word("PERIOD", "FOR"):
		p.word("IF", "NOT", "EXISTS")
		period, named := p.ident()
		parts, ok := p.parens()
		for _, part := range e.split(parts) {
			if len(part) != 1 {
				return true, false
			}
			if !strings.EqualFold(period, "SYSTEM_TIME") { // those columns are declared AS ROW START and END
				e.period = append(e.period, part[0].s)
			}
		}
		return true, named && ok
	case constraint && !p.at(0).is("UNIQUE"):
		return true, false
	case p.word("UNIQUE"):
		unique = true
		p.oneOf("INDEX", "KEY")
	case p.vectorIndex():
	case p.oneOf("FULLTEXT", "SPATIAL"):
		p.oneOf("INDEX", "KEY")
	case p.oneOf("INDEX", "KEY"):
	default:
		return false, false
	}
	return true, e.secondaryIndex(&p, name, unique)
}

// vectorIndex consumes the keywords of MariaDB's vector index. Elsewhere VECTOR can name a column,
// but a type has no name in its parentheses: compare VECTOR i (v) with vector CHAR (3).
func (p *parser) vectorIndex() bool {
	if p.word("VECTOR", "INDEX") || p.word("VECTOR", "KEY") {
		return true
	}
	opens := token{sign, "("}
	part := p.at(3)
	isName := strings.Trim(part.s, "0123456789") != ""
	named := p.at(2) == opens && isName && !p.at(1).is("ENUM") && !p.at(1).is("SET")
	return (named || p.at(1) == opens || p.at(1).is("IF")) && p.word("VECTOR")
}

// secondaryIndex reads the name, parts and options of an index.
func (e *editor) secondaryIndex(p *parser, name string, unique bool) bool {
	if p.word("IF", "NOT", "EXISTS") && unique {
		e.indexes.conditional = true
	}
	hash := false
	for p.at(0).kind == word || p.at(0).kind == quoted {
		if p.at(0).is("USING") || p.at(0).is("TYPE") && p.at(1).kind == word && !p.at(1).is("USING") {
			hash = hash || p.at(1).is("HASH")
			p.i += 2
			continue
		}
		name, _ = p.ident()
	}
	parts, ok := p.parens()
	if !ok {
		return false
	}
	for !p.done() {
		hash = p.next().is("HASH") || hash
	}
	if !e.index(name, parts, unique) {
		return false
	}
	if added := e.indexes.added; unique && hash && e.srv.MariaDB && len(added) > 0 {
		added[len(added)-1].Hash = true
	}
	return true
}

// index records an index, and a hidden column for each expression in it.
func (e *editor) index(name string, parts []token, unique bool) bool {
	e.setAsideHidden()
	for i, part := range e.split(parts) {
		if len(part) == 0 {
			return false
		}
		if part[0].kind == sign && part[0].s == "(" {
			if e.srv.MariaDB {
				return false
			}
			if name == "" {
				name = e.functionalIndexName()
			}
			e.hidden = append(e.hidden, Column{Name: HiddenName(name, i), Hidden: name, Invisible: true, AsLogged: true})
		}
	}
	e.addIndex(name, parts, unique)
	return true
}

// HiddenName is how MySQL names the column that holds an index's expression; part counts from 0.
func HiddenName(index string, part int) string {
	return fmt.Sprintf("!hidden!%s!%d!0", index, part)
}

// functionalIndexName returns MySQL's default name for a functional index.
func (e *editor) functionalIndexName() string {
	for i := 1; ; i++ {
		e.p.budget.spend(len(e.hidden))
		name := "functional_index"
		if i > 1 {
			name = fmt.Sprintf("functional_index_%d", i)
		}
		if !slices.ContainsFunc(e.hidden, func(c Column) bool { return strings.EqualFold(c.Hidden, name) }) {
			return name
		}
	}
}

func dropIndexClause(name string) []token {
	return []token{{word, "DROP"}, {word, "INDEX"}, {quoted, name}}
}

func (e *editor) dropIndex(name string) bool {
	e.setAsideHidden()
	if strings.EqualFold(name, "PRIMARY") {
		e.dropPK = true
	}
	e.indexes.dropped = append(e.indexes.dropped, name)
	e.hidden = slices.DeleteFunc(e.hidden, func(c Column) bool { return strings.EqualFold(c.Hidden, name) })
	return true
}
