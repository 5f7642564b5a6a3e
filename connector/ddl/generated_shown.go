package ddl

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/connector/internal/sqllex"
)

// ShownColumn has COLUMN_NAME, GENERATION_EXPRESSION, COLUMN_DEFAULT and EXTRA of information_schema.COLUMNS.
type ShownColumn struct{ Name, Generation, Default, Extra string }

// ShownGenerated returns the computed columns among all columns of a table.
func ShownGenerated(columns []ShownColumn, srv Server) Generated {
	var names []string
	for _, c := range columns {
		names = append(names, strings.ToLower(c.Name))
	}
	found := Generated{}
	for i, c := range columns {
		var expression []token
		switch {
		case c.Generation == "ROW START", c.Generation == "ROW END":
		case c.Generation != "":
			expression = shownTokens(c.Generation, srv)
			found[names[i]] = columnsIn(expression)
		case srv.MariaDB && srv.Version >= 100207, strings.Contains(c.Extra, "DEFAULT_GENERATED"):
			expression = shownTokens(c.Default, srv) // other servers show a literal without quotes
		}
		found.addDerived(names[i], resolveInputs(expression, names))
	}
	return found
}

var unescapeShown = strings.NewReplacer(`\\`, `\`, `\'`, `'`)

func shownTokens(expression string, srv Server) []token {
	if i := strings.IndexByte(expression, '\''); i > 0 && expression[i-1] == '\\' { // MySQL 8 escapes the whole text again
		expression = unescapeShown.Replace(expression)
	}
	list, _ := tokens(expression, sqllex.ModeAnsiQuotes, srv)
	return list
}

// resolveInputs returns the columns that an expression reads. A quoted name that is none of them
// may be any of them, so it stands for all (I16). An unknown bare word is a keyword, and an unknown
// name after a dot is a sequence.
func resolveInputs(expression []token, columns []string) (inputs []string) {
	for _, i := range columnTokens(expression) {
		t := expression[i]
		spellings := []string{strings.ToLower(t.s), strings.ToLower(encodedOnce(t.s))}
		known := slices.DeleteFunc(slices.Clone(spellings), func(name string) bool { return !slices.Contains(columns, name) })
		qualified := i > 0 && expression[i-1] == token{sign, "."}
		if len(known) == 0 && t.kind == quoted && !qualified {
			known = slices.Concat(spellings, columns) // a rule may name a column that the account cannot see
		}
		inputs = append(inputs, known...)
	}
	return inputs
}

// encodedOnce undoes what MySQL 8 does to an expression: it encodes each byte as a character,
// so that téléphone becomes tÃ©lÃ©phone. It returns any other name as it is.
func encodedOnce(name string) string {
	var raw []byte
	for _, r := range name {
		if r > unicode.MaxLatin1 {
			return name
		}
		raw = append(raw, byte(r))
	}
	if !utf8.Valid(raw) {
		return name
	}
	return string(raw)
}
