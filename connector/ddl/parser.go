package ddl

import "github.com/binlogmq/binlogmq/internal/lib/tablename"

// parser walks over tokens. Use it only inside budget.within.
type parser struct {
	t      []token
	i      int
	budget *budget
}

// newParser returns the parser of a whole statement.
func newParser(t []token) parser { return parser{t: t, budget: newBudget(len(t))} }

// over returns a parser for a part of the same statement.
func (p *parser) over(t []token) parser { return parser{t: t, budget: p.budget} }

func (p *parser) at(n int) token {
	p.budget.spend(1)
	if p.i+n < len(p.t) {
		return p.t[p.i+n]
	}
	return token{}
}

func (p *parser) next() token {
	t := p.at(0)
	if t.kind != end {
		p.i++
	}
	return t
}

// word consumes these bare words if they come next.
func (p *parser) word(words ...string) bool {
	for i, w := range words {
		if !p.at(i).is(w) {
			return false
		}
	}
	p.i += len(words)
	return true
}

// oneOf consumes the next token if it is one of these bare words.
func (p *parser) oneOf(words ...string) bool {
	for _, w := range words {
		if p.word(w) {
			return true
		}
	}
	return false
}

func (p *parser) sign(c string) bool {
	if t := p.at(0); t.kind == sign && t.s == c {
		p.i++
		return true
	}
	return false
}

func (p *parser) done() bool { return p.at(0).kind == end }

// ident consumes an identifier.
func (p *parser) ident() (string, bool) {
	t := p.at(0)
	if t.kind != word && t.kind != quoted || t.s == "" {
		return "", false
	}
	p.i++
	return t.s, true
}

// name consumes [schema.]table; a leading dot means the default schema.
func (p *parser) name(schema string) (tablename.Name, bool) {
	p.sign(".")
	s, ok := p.ident()
	if !ok {
		return tablename.Name{}, false
	}
	if !p.sign(".") {
		return tablename.Name{Schema: schema, Table: s}, schema != ""
	}
	t, ok := p.ident()
	return tablename.Name{Schema: s, Table: t}, ok
}

// column consumes [[schema.]table.]column.
func (p *parser) column() (string, bool) {
	p.sign(".")
	s, ok := p.ident()
	for ok && p.sign(".") {
		s, ok = p.ident()
	}
	return s, ok
}

// parens consumes a balanced pair of parentheses with what is between, which it returns.
func (p *parser) parens() (inner []token, ok bool) {
	if !p.sign("(") {
		return nil, false
	}
	from, depth := p.i, 1
	for {
		t := p.next()
		switch {
		case t.kind == end:
			return nil, false
		case t.kind == sign && t.s == "(":
			depth++
		case t.kind == sign && t.s == ")":
			if depth--; depth == 0 {
				return p.t[from : p.i-1], true
			}
		}
	}
}

// clauses splits tokens at the commas outside of parentheses.
func clauses(t []token) [][]token {
	var out [][]token
	depth, from := 0, 0
	for i, x := range t {
		if x.kind != sign {
			continue
		}
		switch x.s {
		case "(":
			depth++
		case ")":
			depth--
		case ",":
			if depth == 0 {
				out = append(out, t[from:i])
				from = i + 1
			}
		}
	}
	return append(out, t[from:])
}

// skipPast consumes everything up to and including the words. If they are missing, it consumes the rest.
func (p *parser) skipPast(words ...string) bool {
	for !p.word(words...) {
		if p.next().kind == end {
			return false
		}
	}
	return true
}
