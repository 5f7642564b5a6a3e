package binlog

import (
	"regexp"
	"strings"
	"testing"
)

// The required words must only save time: a wrong one would hide a pattern, and publish its secrets.
func TestMatcherEqualsOneExpression(t *testing.T) {
	for _, m := range []matcher{hint, bodyHint, secretText} {
		var patterns []string
		for _, p := range m {
			patterns = append(patterns, p.pattern.String())
			if word := string(p.word); word != regexp.QuoteMeta(strings.ToLower(word)) {
				t.Errorf("%q is no lowercase word", word)
			}
		}
		whole := regexp.MustCompile("(?i)" + strings.Join(patterns, "|"))
		for statement := range secrets {
			if got := m.Match([]byte(statement)); got != whole.MatchString(statement) {
				t.Errorf("%s: matches %s: %t", statement, whole, got)
			}
		}
	}
}
