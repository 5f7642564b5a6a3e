package check

import (
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/finding"
)

// Finding is one result of a check. In its fix, lines that end with ";" are SQL statements.
type Finding = finding.Finding

// The severities.
const (
	OK      = finding.Info    // no action needed
	Warning = finding.Warning // capture works, with a risk
	Error   = finding.Error   // capture fails or misses changes
)

// asLines puts each SQL statement of a remedy on its own line, ready to paste.
func asLines(remedy string) string {
	isSQL := func(text string) bool {
		verb, _, _ := strings.Cut(text, " ")
		return verb == "SET" || verb == "GRANT" || verb == "CALL"
	}
	text := strings.TrimPrefix(remedy, "run on the source: ")
	if !isSQL(text) {
		return remedy
	}
	lines := strings.Split(strings.ReplaceAll(text, "; ", "\n"), "\n")
	for i, line := range lines {
		if isSQL(line) {
			lines[i] = strings.TrimSuffix(line, ";") + ";"
		}
	}
	return strings.Join(lines, "\n")
}
