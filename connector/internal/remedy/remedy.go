// Package remedy holds the command sequences that the connector's errors
// recommend. Each is complete, and starts by stopping the process, which owns
// the state that the commands edit.
package remedy

import (
	"fmt"

	"github.com/binlogmq/binlogmq/event"
)

// Repair is the last step after changes were lost. Unlike a snapshot, it removes
// deleted rows and does not repeat the rows of keyless tables. Without --strict, it
// would miss inserted rows in a table that never had a snapshot.
const Repair = "start binlogmq and run `binlogmq verify --repair --delete-extra --strict`"

// Skip describes how to skip exactly one transaction.
func Skip(id event.TxnID) string {
	which := fmt.Sprintf("--at %s:%d", id.File, id.Start)
	if !id.GTID.IsZero() {
		which = "--gtid " + id.GTID.String()
	}
	return "to skip the transaction, stop binlogmq, run `binlogmq cursor skip " + which + "`, then " + Repair
}

// Move describes how to resume at a position and repair what was missed. at is
// a value of the --at flag.
func Move(at string) string {
	return "stop binlogmq, run `binlogmq cursor set --at " + at + "`, then " + Repair
}

// MovePast describes how to resume after a transaction that cannot be skipped.
// offset is the start of one of its events.
func MovePast(file string, offset uint64) string {
	return fmt.Sprintf("to resume after the transaction, find the next one with SHOW BINLOG EVENTS IN '%s' FROM %d, %s", file, offset, Move("FILE:OFFSET"))
}

// Remedies for positions that cannot be used.
const (
	// ResumeByFile loses nothing, so it needs no repair.
	ResumeByFile  = "stop binlogmq and run `binlogmq cursor set --at FILE:OFFSET` with the file and offset that `binlogmq cursor show` prints"
	VerifyAndMove = "stop binlogmq, run `binlogmq cursor set --at latest`, then " + Repair + " (on_lost_position can automate this)"
	Reset         = "the binlog was reset, restored from a backup, lost its end, or belongs to another server; correct source.address, or " + VerifyAndMove
)
