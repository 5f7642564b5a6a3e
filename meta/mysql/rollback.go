package mysql

import (
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// sinkPrefix marks the cursors of sinks; see meta.Identity. Other subscribers
// get at-least-once delivery, so an older cursor does not harm them.
const sinkPrefix = "sink-"

// recheckLease decides under the row lock whether a destination has lost writes
// or held, if set, has lost its lease. A read without the lock only raises the
// suspicion, because a proxy or a lagging cluster node can answer with old data.
//
// A rollback revokes the lease. The evidence goes into the database, or a restart
// would forget it.
func (s *Store) recheckLease(c *conn, destination string, held *lease) error {
	if err := insertLease(c, destination); err != nil {
		return err
	}
	return s.updateLease(c, destination, func(row *leaseRow, seen int64) error {
		if held != nil {
			_ = held.verify(*row, seen) // the holder learns the result from Lost
		}
		if row.revision >= seen {
			return nil
		}
		s.log.Error("state went back in time", "destination", destination, "revision", row.revision, "expected_revision", seen,
			"hint", "the state database lost writes; see "+string(errcode.StateRolledBack))
		row.revision = seen + 1
		row.session, row.rollbackRevision = 0, row.revision
		return nil
	})
}

// requireRecovered fails after a rollback until an operator has saved the cursor
// of every sink, and at least one cursor.
func requireRecovered(c *conn, destination string, l leaseRow) error {
	if l.rollbackRevision == 0 {
		return nil
	}
	var outdated []string
	saved := false
	_, err := queryState(c, destination, l.revision, func(r row) {
		if r.number(1) > l.rollbackRevision {
			saved = true
		} else if sink, ok := strings.CutPrefix(r.text(0), sinkPrefix); ok {
			outdated = append(outdated, sink)
		}
	}, "name, revision", "kind = %s AND destination = %s AND part = 0", cursorKind, destination)
	if err != nil || saved && len(outdated) == 0 {
		return err
	}
	if len(outdated) > 0 {
		destination += ", for these sinks: " + strings.Join(outdated, ", ")
	}
	return errcode.StateRolledBack.Errorf("the state database has lost writes of pipeline %s", destination)
}
