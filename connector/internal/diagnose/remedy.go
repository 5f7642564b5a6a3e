package diagnose

import (
	"cmp"
	"errors"
	"regexp"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/listing"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// KnownServer returns the server of the last login, for choosing a remedy.
func (d *Diagnoser) KnownServer() *source.Server {
	return cmp.Or(d.lastServer.Load(), &source.Server{})
}

// setStatement matches advice to change a variable on a self-managed server.
var setStatement = regexp.MustCompile(`(?:run on the source: |run )?SET (?:GLOBAL|PERSIST) (\w+) ?= ?(\w+)(?:; and put \S+ under \S+ in its option file)?`)

// AdaptRemedy rewrites the advice in err for a managed service. The decoder and
// the schema history create their errors without knowing where the source runs.
func (d *Diagnoser) AdaptRemedy(err error) error {
	var stop *binlog.StopError
	if sv := d.KnownServer(); sv.Provider != nil && errors.As(err, &stop) {
		stop.Fix = setStatement.ReplaceAllString(stop.Fix, sv.SetVariable("${1}", "${2}"))
	}
	return err
}

// MostNamed limits the names and statements that one message lists.
const MostNamed = 10

// Names lists the first names for a message.
func Names(names []string) string {
	return listing.Abridged(names, MostNamed)
}

// GrantOn returns the statement that lets our account read a table.
func (d *Diagnoser) GrantOn(table tablename.Name) string {
	return "GRANT SELECT ON " + table.Quoted() + " TO " + d.AccountName()
}

// LearnServer records the server of a login, whose kind selects the remedies.
func (d *Diagnoser) LearnServer(sv *source.Server) { d.lastServer.Store(sv) }

// LoggedIn records that the password has worked.
func (d *Diagnoser) LoggedIn() { d.loggedIn.Store(true) }
