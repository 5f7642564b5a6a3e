package binlog

import (
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// open begins a transaction with the event at start.
func (m *Machine) open(r *Raw, s state, start uint64) *event.Txn {
	m.at.state, m.out.base = s, m.out.ordinal
	if m.statements.objects.since.file == "" {
		m.statements.objects.since = place{file: m.at.file, offset: start}
	}
	if m.opt.Skim {
		m.out.alloc.reuse()
	}
	t := m.out.alloc.txn()
	t.File, t.Start, t.ByFile, t.SuspendsGTIDs = m.at.file, start, m.byFile(), m.gtids.suspended
	t.ServerUUID, t.ServerID, t.Time = m.opt.ServerUUID, r.ServerID, int64(r.Time)*1e6
	t.Evidence.Created, t.Evidence.Reordered = m.at.created, m.opt.Reorders != nil && m.opt.Reorders(r.ServerID)
	m.at.txn = t
	m.at.touched = false
	return t
}

func (m *Machine) reset() {
	m.at.state, m.at.txn = between, nil
	m.alter, m.maria, m.skip, m.noSkip = 0, 0, 0, false
	m.collation = 0
	m.out.reset()
	m.tables.endTransaction()
}

// discardIncomplete discards a transaction that has no end in the binlog. The server has
// rolled it back.
func (m *Machine) discardIncomplete(start uint64) error {
	if m.at.state == between {
		return nil
	}
	if m.out.streaming {
		m.noSkip = true // a skip needs an end, and the server may reuse the GTID
		return m.at.stop(errcode.BinlogTransactionIncomplete, start, "the binlog ends inside a partly published transaction, probably after a source crash", "set sync_binlog=1 to prevent this")
	}
	m.out.ordinal, m.gtids.suspended = m.out.base, m.gtids.wasSuspended
	m.reset()
	return nil
}

// admit prepares for the transaction whose GTID event begins at start.
func (m *Machine) admit(g event.GTID, start uint64) error {
	if err := m.discardIncomplete(start); err != nil || m.opt.Admit == nil {
		return err
	}
	next := m.at.pos
	m.at.pos = start
	if err := m.opt.Admit(g); err != nil {
		return err
	}
	m.at.pos = next
	return nil
}

func (m *Machine) mysqlGTID(r *Raw, e *GTIDEvent, start uint64) error {
	if err := m.admit(e.GTID, start); err != nil || !m.gtids.begin(e.GTID) {
		return err
	}
	t := m.open(r, announced, start)
	m.findSkip(e.GTID)
	m.out.rollback.possible = e.statements && m.opt.Server.Version < 80000
	if !m.opt.HideGTIDs {
		t.GTID = e.GTID
	}
	if e.Original != 0 {
		t.Time, t.Evidence.OriginalTime = e.Original, true
	}
	return nil
}

func (m *Machine) mariaGTID(r *Raw, start uint64) error {
	e, err := ParseMariaGTID(r.Body())
	if err != nil {
		return err
	}
	g := event.GTID{Domain: e.Domain, Server: r.ServerID, Seq: e.Seq}
	if err := m.admit(g, start); err != nil {
		return err
	}
	s := inside // no BEGIN follows
	if e.Flags&mariaStandalone != 0 {
		s = standalone
	}
	t := m.open(r, s, start)
	m.findSkip(g)
	if !m.opt.HideGTIDs {
		t.GTID = g
	}
	t.ThreadID = e.ThreadID
	m.maria, m.alter, m.out.xa.open = e.Flags, e.Extra, e.Flags&mariaPreparedXA != 0
	m.noSkip = e.Flags&(mariaPreparedXA|mariaCompletedXA) != 0
	return nil
}

// end closes the transaction.
func (m *Machine) end(r *Raw, xid, start, next uint64) error {
	if m.out.xa.open {
		if err := m.onePhase(r, start, next); err != nil {
			return err
		}
	}
	if m.out.rows == 0 && m.opt.Harmless != nil {
		if err := m.noteHarmless(); err != nil {
			return err
		}
	}
	e, err := m.out.finish(r, xid, start, next)
	if err != nil {
		return err
	}
	m.reset()
	if err := m.opt.Emit(e); err != nil || m.opt.Ended == nil {
		return err
	}
	return m.opt.Ended()
}

func (m *Machine) xidEvent(r *Raw, start, next uint64) error {
	x, err := ParseXID(r.Body())
	if err != nil {
		return err
	}
	if m.at.state != inside {
		return malformed("XID event outside a transaction")
	}
	return m.end(r, x, start, next)
}
