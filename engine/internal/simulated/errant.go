package simulated

import (
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/event"
)

// errants tracks the harmless statements that servers run by themselves.
type errants struct {
	count uint64
	local event.GTIDSet // the next server will lack these
	lost  []transaction // the current server lacks these
}

// Errant logs a statement that changes no table, and that the next server will lack. It needs GTIDs.
func (db *Database) Errant() {
	defer db.change()()
	if !db.gtids {
		return
	}
	db.errants.count++
	db.committed = max(db.committed+1, time.Now().UnixMicro())
	t := transaction{
		errant: true, events: []event.Event{{Kind: event.DDL}},
		gtid:   event.GTID{SID: [16]byte{db.server}, Tag: "errant", Seq: db.errants.count},
		origin: event.Origin{ServerID: uint32(db.server), Commit: db.committed},
	}
	db.executed.Add(t.gtid)
	db.errants.local.Add(t.gtid)
	db.log(t)
}

// ReplicateErrant gives all later servers the errant transactions of the current one.
func (db *Database) ReplicateErrant() {
	defer db.change()()
	db.errants.local = event.GTIDSet{}
}

// FailBack is [Database.Failover] to a server that has the errant transactions of all former ones.
// It has purged those that each of the positions has omitted.
func (db *Database) FailBack(reorder bool, positions []event.Position) {
	defer db.change()()
	db.errants.local = event.GTIDSet{}
	for _, t := range db.errants.lost {
		db.executed.Add(t.gtid)
		unknown := slices.ContainsFunc(positions, func(at event.Position) bool { return !at.Fingerprint.Errant.Copy().Omitted.Contains(t.gtid) })
		if unknown || len(positions) == 0 {
			db.binlog = append(db.binlog, t)
		} else {
			db.purged.Add(t.gtid)
		}
	}
	db.errants.lost = nil
	db.replace(reorder)
}

// loseErrant removes the transactions that only the current server has.
func (db *Database) loseErrant() {
	db.binlog = slices.DeleteFunc(db.binlog, func(t transaction) bool {
		lost := t.errant && db.errants.local.Contains(t.gtid)
		if lost {
			db.errants.lost = append(db.errants.lost, t)
		}
		return lost
	})
	db.executed = db.executed.Subtract(db.errants.local)
	db.errants.local = event.GTIDSet{}
}

// forgive adapts a position of another server.
func (db *Database) forgive(at event.Position) event.Position {
	if at.ServerUUID != db.uuid() {
		at.Forgive(db.executed)
	}
	return at
}
