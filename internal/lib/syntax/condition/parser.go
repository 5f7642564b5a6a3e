package condition

import (
	"cmp"
	"errors"
	"fmt"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// parser is a recursive-descent parser whose rules return rendered SQL. The
// first error discards the remaining tokens, which ends every rule.
type parser struct {
	table            string
	mode             sqlMode
	tokens           []token // always ends with tokenEnd
	depth, callDepth int
	err              error
}

func (p *parser) fail(err error) string {
	p.err = cmp.Or(p.err, err)
	p.tokens = []token{{kind: tokenEnd}}
	return ""
}

func (p *parser) unexpected() string {
	if p.tokens[0].kind == tokenEnd {
		return p.fail(errors.New("unexpected end"))
	}
	return p.fail(fmt.Errorf("%.64q is not allowed here", p.tokens[0].text))
}

// take consumes a token of one of these kinds and returns its text.
func (p *parser) take(kinds ...tokenKind) string {
	t := p.tokens[0]
	if !slices.Contains(kinds, t.kind) {
		return p.unexpected()
	}
	p.tokens = p.tokens[1:]
	return t.text
}

// accept consumes one of these keywords or symbols and returns it, or "".
func (p *parser) accept(choices ...string) string {
	if t := p.tokens[0]; t.kind == tokenWord || t.kind == tokenSymbol {
		for _, choice := range choices {
			if strings.EqualFold(t.text, choice) {
				p.tokens = p.tokens[1:]
				return choice
			}
		}
	}
	return ""
}

func (p *parser) expect(choices ...string) string {
	if choice := p.accept(choices...); choice != "" {
		return choice
	}
	return p.unexpected()
}

// nested runs a rule one level deeper.
func (p *parser) nested(rule func() string) string {
	if p.depth == maxDepth {
		return p.fail(errTooComplex)
	}
	p.depth++
	defer func() { p.depth-- }()
	return rule()
}

// join separates the non-empty parts with spaces.
func join(parts ...string) string {
	return strings.Join(lists.Delete(parts, ""), " ")
}

func group(parts ...string) string { return "(" + join(parts...) + ")" }

// Binary operators, from the lowest precedence to the highest.
var (
	logicalOperators    = [][]string{{"OR", "||"}, {"XOR"}, {"AND", "&&"}}
	arithmeticOperators = [][]string{{"|"}, {"&"}, {"<<", ">>"}, {"+", "-"}, {"*", "/", "%", "DIV", "MOD"}, {"^"}}

	// Where || concatenates, it is one of the arithmetic operators.
	ansiOperators   = append(slices.Clone(arithmeticOperators), []string{"||"})
	oracleOperators = [][]string{{"|"}, {"&"}, {"<<", ">>"}, {"+", "-", "||"}, {"*", "/", "%", "DIV", "MOD"}, {"^"}}

	// standardSpelling replaces operators that depend on sql_mode.
	standardSpelling = map[string]string{"||": "OR", "&&": "AND", "!": "NOT", "%": "MOD"}
)

func (p *parser) expression() string {
	return p.nested(func() string { return p.binary(logicalOperators, p.negation) })
}

func (p *parser) arithmetic() string {
	switch {
	case !p.mode.has("PIPES_AS_CONCAT"):
		return p.binary(arithmeticOperators, p.unary)
	case p.mode.has("ORACLE"):
		return p.binary(oracleOperators, p.unary)
	}
	return p.binary(ansiOperators, p.unary)
}

func (p *parser) binary(levels [][]string, operand func() string) string {
	if len(levels) == 0 {
		return operand()
	}
	parts := []string{p.binary(levels[1:], operand)}
	for op := p.accept(levels[0]...); op != ""; op = p.accept(levels[0]...) {
		if op != "||" || !p.mode.has("PIPES_AS_CONCAT") {
			op = cmp.Or(standardSpelling[op], op)
		}
		// The server flattens AND and OR, but recurses for other chains.
		if op != "AND" && op != "OR" && len(parts) > maxDepth {
			return p.fail(errTooComplex)
		}
		parts = append(parts, op, p.binary(levels[1:], operand))
	}
	if len(parts) == 1 {
		return parts[0]
	}
	return group(parts...)
}

func (p *parser) negation() string {
	if !p.mode.has("HIGH_NOT_PRECEDENCE") && p.accept("NOT") != "" {
		return group("NOT", p.nested(p.negation))
	}
	return p.comparison()
}

func (p *parser) comparison() string {
	left := p.predicate()
	for range maxDepth {
		switch op := p.accept("IS", "=", "<=>", "<>", "!=", "<", "<=", ">", ">="); op {
		case "":
			return left
		case "IS":
			left = group(left, op, p.accept("NOT"), p.expect("NULL", "TRUE", "FALSE", "UNKNOWN"))
		default:
			left = group(left, op, p.predicate())
		}
	}
	return p.fail(errTooComplex)
}

func (p *parser) predicate() string {
	left, not := p.arithmetic(), p.accept("NOT")
	switch op := p.accept("IN", "BETWEEN", "LIKE", "REGEXP", "RLIKE"); op {
	case "IN":
		p.expect("(")
		return group(left, not, op, group(strings.Join(p.list(), ", ")))
	case "BETWEEN":
		return group(left, not, op, p.arithmetic(), p.expect("AND"), p.arithmetic())
	case "LIKE":
		pattern := p.unary()
		if p.accept("ESCAPE") != "" {
			pattern = join(pattern, "ESCAPE", p.primary())
		}
		return group(left, not, op, pattern)
	case "REGEXP", "RLIKE":
		// Go's parser rejects nested repetitions, which old servers expand in memory.
		pattern := p.take(tokenString)
		if _, err := syntax.Parse(pattern, syntax.Perl); err != nil {
			return p.fail(err)
		}
		return group(left, not, op, quoteString(pattern))
	}
	if not != "" {
		return p.unexpected()
	}
	return left
}

// list parses comma-separated expressions and the closing parenthesis.
func (p *parser) list() []string {
	items := []string{p.expression()}
	for p.accept(",") != "" {
		items = append(items, p.expression())
	}
	p.expect(")")
	return items
}

func (p *parser) unary() string {
	if op := p.accept("-", "+", "~", "!", "BINARY"); op != "" {
		return group(cmp.Or(standardSpelling[op], op), p.nested(p.unary))
	}
	if p.mode.has("HIGH_NOT_PRECEDENCE") && p.accept("NOT") != "" {
		return group("NOT", p.nested(p.unary))
	}
	value := p.primary()
	if p.accept("COLLATE") != "" {
		return group(value, "COLLATE", quoteName(p.take(tokenWord, tokenName)))
	}
	return value
}

func (p *parser) primary() string {
	switch p.tokens[0].kind {
	case tokenNumber:
		return p.take(tokenNumber)
	case tokenString:
		return quoteString(p.take(tokenString))
	case tokenName:
		return p.column()
	case tokenWord:
		return p.word()
	}
	if p.expect("(") == "" {
		return ""
	}
	items := p.list()
	if len(items) == 1 {
		return items[0]
	}
	return group(strings.Join(items, ", "))
}

// word parses an operand that starts with a keyword or an unquoted name.
func (p *parser) word() string {
	word, next := strings.ToUpper(p.tokens[0].text), p.tokens[1]
	switch {
	case word == "SELECT" || word == "EXISTS":
		return p.fail(errors.New("subqueries are not allowed"))
	case slices.Contains(reserved, word):
		return p.unexpected()
	case p.accept("NULL", "TRUE", "FALSE") != "":
		return word
	case p.accept("CASE") != "":
		return p.caseExpression()
	case p.accept("INTERVAL") != "":
		return join("INTERVAL", p.expression(), p.expect(timeUnits...))
	case next.kind == tokenString && p.accept("DATE", "TIME", "TIMESTAMP") != "":
		return join(word, quoteString(p.take(tokenString)))
	case next == token{tokenSymbol, "("}:
		p.tokens = p.tokens[2:]
		return p.call(word)
	case p.accept(clocks...) != "":
		return word
	}
	return p.column()
}

func (p *parser) caseExpression() string {
	parts := []string{"CASE"}
	if p.accept("WHEN") == "" {
		parts = append(parts, p.expression())
		p.expect("WHEN")
	}
	for more := true; more; more = p.accept("WHEN") != "" {
		parts = append(parts, "WHEN", p.expression(), p.expect("THEN"), p.expression())
	}
	if p.accept("ELSE") != "" {
		parts = append(parts, "ELSE", p.expression())
	}
	return group(append(parts, p.expect("END"))...)
}

// call parses a function's arguments. It renders no space after the name, since
// the server could then look for a stored function.
func (p *parser) call(name string) string {
	if p.callDepth == maxCallDepth {
		return p.fail(errTooComplex)
	}
	p.callDepth++
	defer func() { p.callDepth-- }()
	switch {
	case name == "CAST":
		return "CAST(" + join(p.expression(), p.expect("AS"), p.castType()) + p.expect(")")
	case name == "EXTRACT":
		return "EXTRACT(" + join(p.expect(timeUnits...), p.expect("FROM"), p.expression()) + p.expect(")")
	case name == "TIMESTAMPADD" || name == "TIMESTAMPDIFF":
		return name + group(p.expect(timeUnits...)+p.expect(","), strings.Join(p.list(), ", "))
	case !slices.Contains(functions, name) && !slices.Contains(clocks, name):
		return p.fail(fmt.Errorf("function %.64s is not allowed", name))
	case p.accept(")") != "":
		return name + "()"
	}
	return name + group(strings.Join(p.list(), ", "))
}

func (p *parser) castType() string {
	name := join(p.expect(castTypes...), p.accept("INTEGER"))
	if p.accept("(") == "" {
		return name
	}
	sizes := p.list()
	for _, size := range sizes {
		if _, err := strconv.ParseUint(size, 10, 8); err != nil {
			return p.fail(errors.New("a CAST length must be a number up to 255"))
		}
	}
	return name + group(strings.Join(sizes, ", "))
}

// column renders a column without its qualifier. The snapshot query has only
// one table, so the name cannot refer to anything else.
func (p *parser) column() string {
	name, qualifier := p.take(tokenWord, tokenName), ""
	for i := 0; i < 2 && p.accept(".") != ""; i++ {
		qualifier += "." + name
		name = p.take(tokenWord, tokenName)
	}
	if !strings.HasSuffix("."+p.table, qualifier) {
		return p.fail(fmt.Errorf("%.200q is not a column of this table", qualifier[1:]+"."+name))
	}
	// MariaDB lacks the JSON operators, but has the functions.
	arrow := p.accept("->", "->>")
	if arrow == "" {
		return quoteName(name)
	}
	extract := "JSON_EXTRACT(" + quoteName(name) + ", " + quoteString(p.take(tokenString)) + ")"
	if arrow == "->>" {
		return "JSON_UNQUOTE(" + extract + ")"
	}
	return extract
}

func quoteName(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }
