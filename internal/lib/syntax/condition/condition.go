// Package condition validates the WHERE conditions of snapshots. [Check] catches
// mistakes in trusted SQL. [Restrict] makes an untrusted condition safe to run.
package condition

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// CheckAll checks conditions keyed by "schema.table" and joins all errors.
func CheckAll(where map[string]string) error {
	var errs []error
	for table, text := range where {
		if i := strings.IndexByte(table, '.'); i <= 0 || i == len(table)-1 || strings.ContainsAny(table, "*?!`") {
			errs = append(errs, fmt.Errorf("%q is not a table name: write schema.table, without wildcards and quotes", table))
		}
		if err := Check(text); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", table, err))
		}
	}
	slices.SortFunc(errs, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	return errors.Join(errs...)
}

// Check rejects text that would not remain one expression inside parentheses:
// empty text, unbalanced quotes or parentheses, comments and semicolons. It
// assumes an empty sql_mode and leaves other syntax errors to the server.
func Check(text string) error {
	if strings.TrimSpace(text) == "" {
		return errors.New("the condition is empty")
	}
	depth := 0
	for i := 0; i < len(text); i++ {
		switch x := text[i]; x {
		case '\'', '"', '`':
			n := quoted(text[i:], x != '`')
			if n == 0 {
				return fmt.Errorf("unterminated quote %c in %q", x, text)
			}
			i += n - 1
		case '(':
			depth++
		case ')':
			if depth--; depth < 0 {
				return fmt.Errorf("unmatched closing parenthesis in %q", text)
			}
		case ';':
			return fmt.Errorf("%q contains a semicolon; write a single expression", text)
		case '#':
			return fmt.Errorf("%q contains a comment", text)
		case '-', '/':
			if next := text[i+1:]; x == '-' && strings.HasPrefix(next, "-") || x == '/' && strings.HasPrefix(next, "*") {
				return fmt.Errorf("%q contains a comment (separate two minus signs with a space)", text)
			}
		case 0:
			return fmt.Errorf("%q contains a zero byte", text)
		}
	}
	if depth > 0 {
		return fmt.Errorf("unclosed parenthesis in %q", text)
	}
	return nil
}

// quoted returns the length of the string or identifier with which text begins; 0: it does not end.
func quoted(text string, backslashEscapes bool) int {
	q := text[0]
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			if backslashEscapes {
				i++
			}
		case q:
			if i+1 == len(text) || text[i+1] != q {
				return i + 1
			}
			i++
		}
	}
	return 0
}
