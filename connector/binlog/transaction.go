package binlog

import (
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// open begins a transaction with the event at start.
func (m *Machine) open(r *Raw, s state, start uint64) *event.Txn {
	m.state, m.base = s, m.ordinal
	if m.objects.since.file == "" {
		m.objects.since = place{file: m.file, offset: start}
	}
	t := m.alloc.txn()
	t.File, t.Start, t.ByFile = m.file, start, m.opt.HideGTIDs
	t.ServerUUID, t.ServerID, t.Time = m.opt.ServerUUID, r.ServerID, int64(r.Time)*1e6
	t.Evidence.Created, t.Evidence.Reordered = m.created, m.opt.Reorders != nil && m.opt.Reorders(r.ServerID)
	m.txn = t
	return t
}

func (m *Machine) reset() {
	m.state, m.txn, m.begun, m.rows, m.skip = between, nil, false, 0, 0
	m.alter, m.maria, m.held, m.noSkip = 0, 0, nil, false
	m.clearBuffer()
	m.streaming = false
	m.xa.close()
	m.rollback.reset()
	clear(m.tables)
	m.tables = m.tables[:0]
}

// discardIncomplete discards a transaction that has no end in the binlog. The server has
// rolled it back.
func (m *Machine) discardIncomplete(start uint64) error {
	if m.state == between {
		return nil
	}
	if m.streaming {
		m.noSkip = true // a skip needs an end, and the server may reuse the GTID
		return m.stop(errcode.BinlogTransactionIncomplete, start, "the binlog ends inside a partly published transaction, probably after a source crash", "")
	}
	m.ordinal = m.base
	m.reset()
	return nil
}

func (m *Machine) mysqlGTID(r *Raw, e *GTIDEvent, start uint64) error {
	if err := m.discardIncomplete(start); err != nil {
		return err
	}
	t := m.open(r, announced, start)
	m.findSkip(e.GTID)
	m.rollback.possible = e.statements && m.opt.Server.Version < 80000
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
	if err := m.discardIncomplete(start); err != nil {
		return err
	}
	s := inside // no BEGIN follows
	if e.Flags&mariaStandalone != 0 {
		s = standalone
	}
	t := m.open(r, s, start)
	g := event.GTID{Domain: e.Domain, Server: r.ServerID, Seq: e.Seq}
	m.findSkip(g)
	if !m.opt.HideGTIDs {
		t.GTID = g
	}
	t.ThreadID = e.ThreadID
	m.maria, m.alter, m.xa.open = e.Flags, e.Extra, e.Flags&mariaPreparedXA != 0
	m.noSkip = e.Flags&(mariaPreparedXA|mariaCompletedXA) != 0
	return nil
}

// begin emits the Begin event, once per transaction.
func (m *Machine) begin(r *Raw) error {
	if m.begun {
		return nil
	}
	m.begun = true
	t := m.txn
	e := m.alloc.event(0)
	e.Kind, e.ServerID, e.Time, e.Txn = event.Begin, t.ServerID, int64(r.Time)*1e6, t
	e.File, e.Start, e.Next, e.Size = m.file, t.Start, t.Start, sizeofEvent+sizeofTxn
	return m.emit(e)
}

// release emits the held rows event.
func (m *Machine) release(last bool) error {
	e := m.held
	if e == nil {
		return nil
	}
	m.held = nil
	e.Last = last
	return m.emit(e)
}

// lookAhead is how many bytes of a transaction are buffered until its end. The
// size fits a CPU cache.
const lookAhead = 1 << 20

// emit buffers an event until the transaction ends, so that rolled-back and
// incomplete transactions are never delivered. A transaction larger than
// lookAhead is streamed instead.
func (m *Machine) emit(e *event.Event) error {
	switch {
	case m.xa.open:
		m.hold(e)
		return nil
	case m.streaming:
		if err := m.scanForRollbacks(); err != nil {
			return err
		}
		return m.deliver(e)
	}
	m.buffered = append(m.buffered, e)
	if m.bufferedBytes += e.Size; m.bufferedBytes > lookAhead {
		if err := m.scanForRollbacks(); err != nil {
			return err
		}
		return m.flushBuffer()
	}
	return nil
}

// flushBuffer delivers the buffered events.
func (m *Machine) flushBuffer() error {
	m.streaming = true
	for _, e := range m.buffered {
		if err := m.deliver(e); err != nil {
			return err
		}
	}
	m.clearBuffer()
	return nil
}

// clearBuffer empties the buffer.
func (m *Machine) clearBuffer() {
	clear(m.buffered)
	m.buffered, m.bufferedBytes = m.buffered[:0], 0
}

// end closes the transaction.
func (m *Machine) end(r *Raw, xid, start, next uint64) error {
	if m.xa.open {
		if err := m.onePhase(r, start, next); err != nil {
			return err
		}
	}
	if err := m.begin(r); err != nil {
		return err
	}
	m.rollback.total = m.rows
	if err := m.release(true); err != nil {
		return err
	}
	if err := m.flushBuffer(); err != nil {
		return err
	}
	m.ordinal++
	e := m.alloc.event(0)
	e.Kind, e.ServerID, e.Time, e.Txn = event.End, r.ServerID, int64(r.Time)*1e6, m.txn
	e.File, e.Start, e.Next, e.Size = m.file, start, next, sizeofEvent
	e.Ordinal, e.Index, e.XID = m.ordinal, m.rows, xid
	m.reset()
	m.last = place{e.File, e.Next, e.Txn.ServerUUID}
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
	if m.state != inside {
		return malformed("XID event outside a transaction")
	}
	return m.end(r, x, start, next)
}
