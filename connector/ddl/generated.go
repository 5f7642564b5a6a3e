package ddl

import (
	"regexp"
	"slices"
	"strings"
)

// Generated has the columns that each generated column is computed from. All names are in lower case.
//
// A column can also have derived inputs: those of an expression in DEFAULT, and those that
// information_schema shows under a wrong name. They differ in two ways. They do not make it a column that
// the server recomputes, and release 1.0 did not follow them, which its replays must repeat (I5).
// So they have a key of their own: the column's name and a space, in which no name can end.
type Generated map[string][]string

const derivedSuffix = " "

// ColumnOf returns the column that a key of [Generated] is about.
func ColumnOf(key string) string { return strings.TrimSuffix(key, derivedSuffix) }

// Inputs returns the inputs of a column, with or without the derived ones.
func (g Generated) Inputs(column string, derived bool) []string {
	if more := g[column+derivedSuffix]; derived && more != nil {
		return slices.Concat(g[column], more)
	}
	return g[column]
}

func (g Generated) addDerived(column string, inputs []string) {
	inputs = slices.DeleteFunc(inputs, func(input string) bool { return input == column || slices.Contains(g[column], input) })
	if len(inputs) > 0 {
		slices.Sort(inputs)
		g[column+derivedSuffix] = slices.Compact(inputs)
	}
}

// DeclaredGenerated returns the computed columns that CREATE TABLE or ALTER TABLE defines. It
// needs no definition of the table, and accepts column types that [Apply] does not know.
func DeclaredGenerated(st *Statement, srv Server) Generated {
	if st.Version > 0 {
		srv.Version = st.Version
	}
	list, _ := tokens(st.Text, st.SQLMode, srv)
	p := newParser(list)
	found := Generated{}
	p.budget.within(func() bool {
		p.setStatement()
		alters := p.word("ALTER")
		p.skipPast("TABLE")
		p.ifExists()
		p.name("-")
		if !alters {
			elements, _ := p.parens()
			found.readAll(p.over(elements))
			return true
		}
		p.wait()
		for _, clause := range clauses(p.t[p.i:]) {
			found.readClause(p.over(clause))
		}
		return true
	})
	return found
}

// readClause reads one clause of ALTER TABLE.
func (g Generated) readClause(p parser) {
	renames := p.word("CHANGE")
	if !renames && !p.oneOf("ADD", "MODIFY", "ALTER") {
		return
	}
	p.word("COLUMN")
	p.ifExists()
	if renames {
		p.column()
	}
	if several, ok := p.parens(); ok {
		p = p.over(several)
	}
	g.readAll(p)
}

// readAll reads a list of column definitions. No key or constraint has AS outside of parentheses.
func (g Generated) readAll(list parser) {
	for _, element := range clauses(list.t[list.i:]) {
		p := list.over(element)
		name, _ := p.column()
		name = strings.ToLower(name)
		for !p.done() {
			if p.word("SERIAL", "DEFAULT", "VALUE") {
				continue
			}
			if p.word("DEFAULT") {
				g.addDerived(name, columnsIn(defaultExpression(&p)))
				continue
			}
			generates := p.word("AS")
			inner, ok := p.parens()
			if ok && generates {
				g[name] = columnsIn(inner)
			}
			if !ok {
				p.next()
			}
		}
	}
}

// defaultKeywords are reserved words that can follow DEFAULT, mostly functions without parentheses.
var defaultKeywords = strings.Fields("CURRENT_TIMESTAMP CURRENT_DATE CURRENT_TIME CURRENT_USER CURRENT_ROLE " +
	"LOCALTIME LOCALTIMESTAMP UTC_TIMESTAMP UTC_DATE UTC_TIME ON")

// defaultExpression consumes what follows DEFAULT, and returns it with NULL for each keyword.
// MariaDB needs no parentheses around a column, a call or a CASE.
func defaultExpression(p *parser) []token {
	from := p.i
	switch {
	case p.at(0) == token{sign, "("}:
	case p.word("CASE"):
		p.skipPast("END")
	default:
		p.column()
	}
	if _, isCall := p.parens(); !isCall && p.at(0).kind == text { // as in DATE '2026-01-31'
		p.next()
	}
	expression := slices.Clone(p.t[from:p.i])
	for i, t := range expression {
		if slices.ContainsFunc(defaultKeywords, t.is) {
			expression[i] = token{word, "NULL"}
		}
	}
	return expression
}

var (
	literalWord = regexp.MustCompile(`(?i)^(\d+(e\d*)?|0x[\da-f]+|0b[01]+|null|true|false)$`)

	// operators are reserved, so no column has such a name without quotes.
	operators = strings.Fields("AND OR XOR NOT DIV MOD LIKE RLIKE REGEXP BETWEEN IS IN CASE WHEN THEN ELSE INTERVAL BINARY FROM FOR BOTH LEADING TRAILING")

	// A type, a character set or a unit follows these words, or is the first argument of these functions.
	beforeKeyword = strings.Fields("AS USING COLLATE RETURNING SET")
	unitFunctions = strings.Fields("EXTRACT TIMESTAMPADD TIMESTAMPDIFF GET_FORMAT")
)

// columnsIn returns the columns that an expression reads.
func columnsIn(expression []token) (names []string) {
	for _, i := range columnTokens(expression) {
		names = append(names, strings.ToLower(expression[i].s))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// columnTokens returns the indexes of the tokens that are columns. In doubt, a word counts as a column.
func columnTokens(expression []token) (indexes []int) {
	padded := slices.Concat([]token{{}, {}}, expression, []token{{}})
	afterOperand := false // so a word is a keyword, like DAY in INTERVAL 1 DAY
	for i, t := range expression {
		previous, next := padded[i+1], padded[i+3]
		qualifies := next == token{sign, "("} || next == token{sign, "."} || next.kind == text
		isUnit := previous == token{sign, "("} && slices.ContainsFunc(unitFunctions, padded[i].is)
		isKeyword := afterOperand || isUnit || slices.ContainsFunc(operators, t.is) || slices.ContainsFunc(beforeKeyword, previous.is)
		isNumber := t.kind == word && literalWord.MatchString(t.s)
		isLiteral := isNumber || t.kind == text
		isBareName := t.kind == word && !isKeyword && !isLiteral
		isColumn := !qualifies && (t.kind == quoted || isBareName)
		if isColumn {
			indexes = append(indexes, i)
		}
		afterOperand = isColumn || isLiteral || t == token{sign, ")"}
	}
	return indexes
}
