package config

import (
	"regexp"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

var keyForm = regexp.MustCompile(`^[A-Za-z][\w.-]{0,63}$`)

// unknownKey describes an entry that is not one of names. YAML reads parts of a
// password as keys in {password:secret} and {password: sec,ret}, so the name is
// shown only if it is clearly a key.
func unknownKey(section string, e entry, names []string, afterSecret bool) problem {
	p := problem{code: errcode.ConfigUnknownKey, line: e.line, key: childKey(section, e.name)}
	valid := "valid keys: " + strings.Join(names, ", ")
	if keyForm.MatchString(e.name) {
		if similar := closest(e.name, names); similar != "" {
			p.text = "unknown key; did you mean " + similar + "?"
			return p
		}
		if !isNull(e.value) && !afterSecret {
			p.text = "unknown key; " + valid
			return p
		}
	}
	p.key = section
	p.text = "unknown key (not shown, as it may contain a secret); fix: put a space after each colon and quote values that contain a comma; " + valid
	return p
}

// closest returns the name that typed is a misspelling of, or "".
func closest(typed string, names []string) (best string) {
	limit := min(2, len(typed)/2)
	for _, name := range names {
		if distance := editDistance(foldName(typed), foldName(name)); distance <= limit {
			best, limit = name, distance-1
		}
	}
	return best
}

func editDistance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0]++
		for j := range len(b) {
			if a[i] != b[j] {
				diagonal++
			}
			diagonal, row[j+1] = row[j+1], min(diagonal, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
