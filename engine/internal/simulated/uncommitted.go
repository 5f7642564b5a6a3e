package simulated

import (
	"time"

	"github.com/binlogmq/binlogmq/event"
)

// HoldCommit logs a transaction that waits for a replica, or with false removes it. The caller then
// commits its changes, or has lost them in a failover.
func (db *Database) HoldCommit(hangs bool) {
	defer db.change()()
	db.hangs = hangs
}

// uncommitted returns the transaction that hangs. No server keeps it, so a reader that passes it loses its position.
func (db *Database) uncommitted() transaction {
	t := transaction{id: -1, file: db.last, start: db.size, end: db.size + 100}
	t.origin = event.Origin{ServerID: uint32(db.server), Commit: time.Now().UnixMicro()}
	if db.gtids {
		t.gtid = event.GTID{SID: [16]byte{db.server}, Tag: "uncommitted", Seq: 1}
	}
	return t
}

// next returns the transaction after the reader's position, and whether it may be delivered or must wait.
func (r *reader) next() (t transaction, found, waits bool) {
	db, at := r.db, r.db.forgive(r.at)
	t, found = db.after(at)
	if found || !db.hangs {
		return t, found, false
	}
	t = db.uncommitted()
	waits = r.config.Source.WaitForCommit != "never"
	return t, !waits && db.isAfter(t, at), waits
}
