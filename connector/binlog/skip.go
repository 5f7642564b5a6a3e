package binlog

import (
	"math"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// A transaction that the operator asked to skip is emitted as a Begin,
// tableless row changes that only consume ordinals, and an End. Its contents
// are not parsed and may be anything. The request fixes the number of ordinals,
// so replays match (I5).

// findSkip looks up whether to skip the transaction that was just opened. g is
// its GTID in the binlog, or zero.
func (m *Machine) findSkip(g event.GTID) {
	m.skipped = g
	if m.opt.Skip != nil && !g.IsZero() {
		m.skip = m.opt.Skip(g)
	}
	if m.opt.SkipAt != nil && m.skip == 0 {
		m.skip = m.opt.SkipAt(event.TxnID{ServerUUID: m.at.txn.ServerUUID, File: m.at.txn.File, Start: m.at.txn.Start})
	}
}

// skippable reports whether a skip would get past the open transaction.
func (m *Machine) skippable() bool { return m.at.txn != nil && m.skip == 0 && !m.noSkip && !m.opt.Scan }

// skipLoneEvent treats an unreadable event outside a transaction, such as an
// incident on MariaDB, as a transaction of its own, so that it can be skipped.
func (m *Machine) skipLoneEvent(r *Raw, start, next uint64) (skipped bool, err error) {
	if m.at.state != between {
		return false, nil
	}
	// It has no GTID, so a stream that starts right after it by GTID repeats it.
	if from := &m.opt.Position; from.ServerUUID == m.opt.ServerUUID && from.File == m.at.file && next <= from.Offset {
		return true, nil
	}
	m.open(r, announced, start)
	if m.findSkip(event.GTID{}); m.skip == 0 {
		return false, nil
	}
	return true, m.endSkipped(r, start, next)
}

// stepSkipped looks for the end of a skipped transaction. own is false for
// events that are not part of it.
func (m *Machine) stepSkipped(r *Raw, start, next uint64) (own bool, err error) {
	switch r.Type {
	case TypeRotate, TypeFormatDescription, TypeHeartbeat, TypeHeartbeatV2, TypeGTID, TypeAnonymousGTID, TypeGTIDTagged, TypeMariaGTID:
		return false, nil
	case TypeXID, TypePayload, TypeIncident: // a payload is a whole transaction; MySQL gives an incident a GTID, and nothing else
		return true, m.endSkipped(r, start, next)
	case TypeXAPrepare:
		return true, m.unskippable(start)
	case TypeQuery, TypeQueryCompressed, TypeExecuteLoadQuery:
		return true, m.querySkipped(r, start, next)
	}
	return true, nil
}

func (m *Machine) querySkipped(r *Raw, start, next uint64) error {
	q, err := ParseQuery(r.Type, r.Body())
	if err != nil {
		return err
	}
	s, _ := classify(m.statements.utf8(&q, q.Statement), q.SQLMode)
	switch s {
	case stmtEmpty, stmtSavepoint, stmtRelease, stmtRollbackTo:
		return nil
	case stmtBegin, stmtCreateStart:
		m.at.state = inside
		if s == stmtBegin {
			return nil
		}
	case stmtXAStart, stmtXAEnd, stmtXAPrepare, stmtXACommit, stmtXARollback:
		return m.unskippable(start)
	case stmtCommit, stmtRollback:
		return m.endSkipped(r, start, next)
	}
	// A two-phase ALTER takes effect where its commit logs the statement again.
	pending := m.alter&(mariaExtraStartAlter|mariaExtraRollbackAlter) != 0
	if !pending && !s.control() && s != stmtAccount && (s != stmtDML || m.statements.creates(&q)) {
		if _, err := m.statements.applyDDL(r, &q, start, next); err != nil { // the schema history needs it even if it is not published
			return err
		}
	}
	if m.at.state == inside {
		return nil
	}
	return m.endSkipped(r, start, next)
}

func (m *Machine) unskippable(start uint64) error {
	return m.at.stop(errcode.BinlogXASkip, start, "cannot skip a part of an XA transaction", "resume after its commit instead")
}

// endSkipped emits the transaction.
func (m *Machine) endSkipped(r *Raw, start, next uint64) error {
	n := m.skip
	m.skip = 0
	m.at.touched = true
	if m.opt.Skipped != nil {
		m.opt.Skipped(m.skipped, n)
	}
	if err := m.out.begin(r); err != nil {
		return err
	}
	for left := n - 1; left > 0; left -= math.MaxInt32 {
		e := &event.Event{Op: event.Insert, Rows: uint32(min(left, math.MaxInt32)), Start: start, Next: next}
		if err := m.out.addRows(r, e); err != nil {
			return err
		}
	}
	return m.end(r, 0, start, next)
}
