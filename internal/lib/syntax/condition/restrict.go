package condition

import (
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Limits on the work that a condition can cause here and on the source.
const (
	maxLength    = 64 << 10
	maxDepth     = 64
	maxCallDepth = 6 // each nested call can multiply the size of a value
)

var errTooComplex = errors.New("the condition is too long or too deeply nested")

// Restrict parses an untrusted condition on table ("schema.table") and renders
// it as SQL that can read only the current row. It accepts columns, literals,
// operators and an allowlist of built-in functions.
//
// sqlMode is the source's, and decides what text means. Names and strings are quoted
// again and operations are parenthesized, so the result has the same structure under
// every sql_mode.
func Restrict(table, text, sqlMode string) (string, error) {
	sql, err := render(table, text, strings.Split(sqlMode, ","))
	if err != nil {
		return "", errcode.SnapshotConditionNotAllowed.Errorf("condition for %s: %w", table, err).
			WithFix("use only that table's columns, literals, operators and basic functions, " +
				"or use snapshot.where in the config file, or set admin.allow_sql_conditions")
	}
	return sql, nil
}

func render(table, text string, mode sqlMode) (string, error) {
	if len(text) > maxLength {
		return "", errTooComplex
	}
	if !utf8.ValidString(text) {
		return "", errors.New("invalid UTF-8")
	}
	if err := Check(text); err != nil {
		return "", err
	}
	tokens, err := tokenize(text, mode)
	if err != nil {
		return "", err
	}
	p := &parser{table: table, tokens: tokens, mode: mode}
	sql := p.expression()
	if p.tokens[0].kind != tokenEnd {
		p.unexpected()
	}
	return sql, p.err
}
