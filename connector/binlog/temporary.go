package binlog

import (
	"cmp"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// A temporary table shadows the base table of the same name, and the text of an
// ALTER or TRUNCATE does not say which one it means. FlagThread is set for a
// temporary table, but once set it stays set for the rest of a stored
// procedure. So the flag only rules temporary tables out. The proof is the
// session's CREATE TEMPORARY TABLE: a server that logs DDL for a temporary
// table has also logged its creation, because replicas need it.

// temporaryTable identifies a temporary table the way a replica does.
type temporaryTable struct {
	serverID, threadID uint32
	name               tablename.Name
}

// temporaryUse says how a statement involves existing temporary tables.
type temporaryUse uint8

const (
	noTemporary   temporaryUse = iota
	someTemporary              // it may also change base tables
	onlyTemporary              // it changes no base table
)

// isTemporary reports whether name means a temporary table in statement q.
func (sr *statementReader) isTemporary(r *Raw, q *Query, name tablename.Name) (bool, error) {
	if r.Flags&FlagThread == 0 {
		return false, nil
	}
	key := temporaryTable{r.ServerID, q.ThreadID, name}
	if !sr.objects.temporary[key] && sr.opt.matchSchema(name.Schema) {
		if err := sr.recoverObjects(); err != nil {
			return false, err
		}
	}
	return sr.objects.temporary[key], nil
}

// trackTemporary records the temporary tables that a statement creates, renames
// or drops, and marks its changes to them as event.ObjectTemporary.
func (sr *statementReader) trackTemporary(r *Raw, q *Query, about *event.Statement) (temporaryUse, error) {
	if !sr.opt.Server.MariaDB && verb(q.Statement) == "RENAME" {
		return noTemporary, nil // MySQL's RENAME TABLE ignores temporary tables
	}
	key := func(name tablename.Name) temporaryTable { return temporaryTable{r.ServerID, q.ThreadID, name} }
	use, marked := noTemporary, 0
	for i := range about.Changes {
		c := &about.Changes[i]
		name := c.Target()
		subject := cmp.Or(c.Old, c.Like, name)
		switch {
		case c.Object == event.ObjectTemporary && c.Action == event.ActionCreate:
			putBounded(&sr.objects.temporary, key(name), true)
			continue
		case c.Object == event.ObjectTemporary:
			delete(sr.objects.temporary, key(name))
			continue
		case c.Object != event.ObjectTable,
			c.Action == event.ActionDrop, // the server adds TEMPORARY where it applies
			c.Action == event.ActionCreate && c.Like == tablename.Name{}:
			continue
		}
		temporary, err := sr.isTemporary(r, q, subject)
		if err != nil {
			return use, err
		}
		// MariaDB renames temporary tables without setting FlagThread.
		if c.Action == event.ActionRename && sr.objects.temporary[key(subject)] {
			delete(sr.objects.temporary, key(subject))
			putBounded(&sr.objects.temporary, key(name), true)
			use = someTemporary
		}
		if temporary {
			use = someTemporary
			if c.Action != event.ActionCreate {
				c.Object = event.ObjectTemporary
				marked++
			}
		}
	}
	if about.Whole && marked > 0 && marked == len(about.Changes) {
		use = onlyTemporary
	}
	return use, nil
}
