package connector

import (
	"cmp"
	"errors"
	"regexp"
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/source"
)

// knownServer returns the server of the last login, for choosing a remedy.
func (d *diagnoser) knownServer() *source.Server {
	return cmp.Or(d.lastServer.Load(), &source.Server{})
}

// setStatement matches advice to change a variable on a self-managed server.
var setStatement = regexp.MustCompile(`(?:run on the source: |run )?SET (?:GLOBAL|PERSIST) (\w+) ?= ?(\w+)(?:; and put \S+ under \S+ in its option file)?`)

// adaptRemedy rewrites the advice in err for a managed service. The decoder and
// the schema history create their errors without knowing where the source runs.
func (d *diagnoser) adaptRemedy(err error) error {
	var stop *StopError
	if sv := d.knownServer(); sv.Provider != nil && errors.As(err, &stop) {
		stop.Remedy = setStatement.ReplaceAllString(stop.Remedy, sv.SetVariable("${1}", "${2}"))
	}
	return err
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
