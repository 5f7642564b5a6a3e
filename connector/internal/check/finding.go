package check

import "strings"

// Severity ranks a [Finding].
type Severity uint8

// The severities.
const (
	OK      Severity = iota // no action needed
	Warning                 // capture works, with a risk
	Error                   // capture fails or misses changes
)

// String returns "ok", "warning" or "error".
func (s Severity) String() string { return [...]string{"ok", "warning", "error"}[s] }

// Finding is one result of a check.
type Finding struct {
	Severity Severity
	Address  string // the source address that was checked
	What     string // the result; for an Error it starts with the error code
	Remedy   string // the fix, if any; lines that end with ";" are SQL statements

	// Brief is a short form of advice that needs no action, and "" for other findings.
	Brief string
}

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
