package binlog

import (
	"cmp"
	"encoding/hex"
	"strconv"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Prepared locates a transaction to reread. Usually that is an XA transaction,
// whose rows are logged at XA PREPARE but published at XA COMMIT.
type Prepared struct {
	XID    string // as the server writes it: X'global',X'branch',format
	File   string // with Start, the transaction's first event; empty if it must be searched for
	Start  uint64
	Before uint64 // start of the XA COMMIT; the last earlier XA PREPARE with this XID applies
	// BeforeFile is the file of Before.
	BeforeFile string
}

// Reread feeds a transaction's events from its start until feed returns true.
// It returns false if the binlog no longer contains the transaction.
type Reread func(p *Prepared, feed func(*Raw) (done bool, err error)) (found bool, err error)

const defaultHeldXA = 32 << 20

// maxPrepared bounds how many XA transactions may be prepared at a time.
const maxPrepared = 1 << 17

// xaState is what a Machine knows of XA transactions.
type xaState struct {
	open    bool           // between XA START and its end: all is held back
	id      string         // of the open one as its XA START has it; may be empty
	held    []*event.Event // of the open one
	size    int            // bytes of held
	spilled bool           // held is not all

	cascades     heldCascades // of the open one
	keptCascades int          // bytes of those of prepared

	rereading bool // events come from Options.Reread
	done      bool // the reread has reached the end of the transaction

	prepared map[string]*prepared // by id
	kept     int                  // bytes of the events of prepared
}

// prepared is an XA transaction that is neither committed nor rolled back.
type prepared struct {
	file   string
	start  uint64
	rows   int64
	undone []rowRange     // rows undone by ROLLBACK TO
	events []*event.Event // its row changes; nil when they must be read again
	size   int

	cascades heldCascades
}

// active reports whether the events belong to an XA transaction or are being reread.
func (x *xaState) active() bool { return x.open || x.rereading }

// close forgets the open transaction.
func (x *xaState) close() {
	x.open, x.id, x.held, x.size, x.spilled = false, "", nil, 0, false
	x.cascades = heldCascades{}
}

// hold keeps an event of the open XA transaction.
func (a *assembler) hold(e *event.Event) {
	x := &a.xa
	if x.spilled {
		return
	}
	if x.kept+x.size+e.Size > cmp.Or(a.opt.HeldXA, defaultHeldXA) {
		x.spilled, x.held, x.size = true, nil, 0
		return
	}
	x.held = append(x.held, e)
	x.size += e.Size
}

// undo takes back what the open transaction has counted.
func (a *assembler) undo() {
	a.ordinal, a.rows, a.begun, a.held = a.base, 0, false, nil
	a.query = rowQuery{}
	a.rollback.reset()
	a.xa.close()
}

// onePhase emits what was held of an XA transaction that has committed in one phase.
func (m *Machine) onePhase(r *Raw, start, next uint64) error {
	if err := m.out.release(true); err != nil {
		return err
	}
	if m.out.xa.spilled {
		p := &Prepared{File: m.at.txn.File, Start: m.at.txn.Start, BeforeFile: m.at.file, Before: next}
		m.out.undo()
		return m.reread(p, r, start, next)
	}
	m.out.xa.cascades.report(m.opt.Drift)
	held := m.out.xa.held
	m.out.rollback.total = m.out.rows
	m.out.xa.close()
	for _, e := range held {
		if err := m.out.deliver(e); err != nil {
			return err
		}
	}
	return nil
}

func (m *Machine) xaPrepare(r *Raw, start, next uint64) error {
	m.noSkip = true
	x, err := ParseXAPrepare(r.Body())
	if err != nil {
		return err
	}
	if m.at.state != inside {
		return malformed("XA prepare event outside a transaction")
	}
	if x.OnePhase {
		return m.end(r, 0, start, next)
	}
	if sameXID(m.out.xa.id, x.XID) {
		x.XID = m.out.xa.id
	}
	return m.prepare(r, x.XID, start, next)
}

// sameXID compares two IDs at the precision of MySQL's XA prepare event, which
// holds only the low 32 bits of a statement's 64-bit format ID.
func sameXID(a, b string) bool {
	nameA, formatA, _ := strings.CutLast(a, ",")
	nameB, formatB, _ := strings.CutLast(b, ",")
	x, err := strconv.ParseUint(formatA, 10, 64)
	y, err2 := strconv.ParseUint(formatB, 10, 64)
	parsed := err == nil && err2 == nil
	return parsed && nameA == nameB && uint32(x) == uint32(y)
}

// prepare keeps the row changes of the open transaction until the binlog says what becomes of them. They take their
// numbers then: to the stream this group is a transaction without content.
func (m *Machine) prepare(r *Raw, xid string, start, next uint64) error {
	if !m.out.xa.open { // the binlog shows no XA START
		if m.out.streaming {
			return m.at.stop(errcode.BinlogTransactionIncomplete, start, "XA transaction "+xid+" is prepared without XA START and is already partly published", "find the cause in the source's error log")
		}
		m.out.xa.open = true
		for _, e := range m.out.buffered {
			m.out.hold(e)
		}
		m.out.clearBuffer()
	}
	if err := m.out.release(true); err != nil {
		return err
	}
	p := &prepared{file: m.at.txn.File, start: m.at.txn.Start, rows: m.out.rows, undone: m.out.rollback.undone, cascades: m.out.xa.cascades}
	if !m.out.xa.spilled {
		for _, e := range m.out.xa.held {
			if e.Kind == event.Rows {
				p.events = append(p.events, e)
				p.size += e.Size
			}
		}
	}
	if m.out.xa.prepared == nil {
		m.out.xa.prepared = map[string]*prepared{}
	}
	m.out.xa.forgetPrepared(xid)
	if len(m.out.xa.prepared) >= maxPrepared && !m.opt.Scan {
		return m.at.stop(errcode.BinlogXALimit, start, strconv.Itoa(maxPrepared)+" XA transactions are prepared and neither committed nor rolled back",
			"run XA RECOVER on the source, and commit or roll back the abandoned transactions")
	}
	m.out.xa.prepared[xid] = p
	m.out.xa.kept += p.size
	m.out.xa.keptCascades += p.cascades.size
	m.out.undo()
	return m.end(r, 0, start, next)
}

func (x *xaState) forgetPrepared(xid string) *prepared {
	p := x.prepared[xid]
	if p != nil {
		delete(x.prepared, xid)
		x.kept -= p.size
		x.keptCascades -= p.cascades.size
	}
	return p
}

// Prepared lists the XA transactions that are prepared but neither committed
// nor rolled back, with their start positions.
func (m *Machine) Prepared() []Prepared {
	list := make([]Prepared, 0, len(m.out.xa.prepared))
	for xid, p := range m.out.xa.prepared {
		list = append(list, Prepared{XID: xid, File: p.file, Start: p.start})
	}
	return list
}

// xaEnd handles the statements XA PREPARE, COMMIT and ROLLBACK.
func (m *Machine) xaEnd(r *Raw, q *Query, s statement, start, next uint64) error {
	m.noSkip = true
	if m.out.xa.open && s == stmtXACommit {
		return m.end(r, 0, start, next) // in one phase
	}
	if m.out.xa.open && s == stmtXARollback {
		m.out.undo()
		return m.end(r, 0, start, next)
	}
	xid, ok := xaID(q.Statement)
	if !ok {
		return malformed("XA statement without an id: %s", verb(q.Statement))
	}
	switch {
	case s == stmtXAPrepare:
		return m.prepare(r, xid, start, next)
	case s == stmtXARollback, m.opt.Scan:
		m.out.xa.forgetPrepared(xid)
		return m.end(r, 0, start, next)
	}
	p := m.out.xa.forgetPrepared(xid)
	if p != nil {
		p.cascades.report(m.opt.Drift)
	}
	switch {
	case p == nil: // prepared before this reader's start position
		if err := m.reread(&Prepared{XID: xid, BeforeFile: m.at.file, Before: m.at.txn.Start}, r, start, next); err != nil {
			return err
		}
	case p.rows == 0:
	case p.events == nil:
		if err := m.reread(&Prepared{XID: xid, File: p.file, Start: p.start, BeforeFile: m.at.file, Before: m.at.txn.Start}, r, start, next); err != nil {
			return err
		}
	default:
		if err := m.out.begin(r); err != nil {
			return err
		}
		m.out.rollback.undone, m.out.rollback.total = p.undone, p.rows
		for _, e := range p.events {
			if err := m.out.release(false); err != nil {
				return err
			}
			e.Last, e.Txn, e.File, e.Start, e.Next = false, m.at.txn, m.at.file, start, next
			e.Ordinal, e.Index = m.out.ordinal+1, m.out.rows
			m.out.ordinal += int64(e.Rows)
			m.out.rows += int64(e.Rows)
			m.out.held = e
		}
	}
	return m.end(r, 0, start, next)
}

// reread emits the row changes of an XA transaction that are not at hand, as part of the open one.
func (m *Machine) reread(p *Prepared, r *Raw, start, next uint64) error {
	if err := m.out.begin(r); err != nil {
		return err
	}
	m.at.state = inside
	outer := m.payload
	m.payload = payloadReader{}
	defer func() {
		m.payload.close()
		m.payload = outer
		m.out.xa.rereading, m.out.xa.done = false, false
	}()
	m.out.xa.rereading, m.out.xa.done = true, false
	groups := 0
	found, err := false, error(nil)
	if m.opt.Reread != nil {
		found, err = m.opt.Reread(p, func(r *Raw) (bool, error) {
			switch r.Type {
			case TypeGTID, TypeAnonymousGTID, TypeGTIDTagged, TypeMariaGTID:
				if groups++; groups > 1 {
					return false, malformed("XA transaction %s does not end where it did before", p.XID)
				}
			case TypeXAPrepare:
				x, err := ParseXAPrepare(r.Body())
				if err == nil && p.XID != "" && !sameXID(x.XID, p.XID) {
					err = malformed("found XA transaction %s at the position of %s", x.XID, p.XID)
				}
				return true, err
			}
			err := m.step(r, start, next)
			return m.out.xa.done, err
		})
	}
	if err == nil && !found {
		return m.at.stop(errcode.BinlogXAPurged, start, "XA transaction "+p.XID+" committed, but its rows are purged",
			"keep binlogs for longer than transactions stay prepared")
	}
	return err
}

// stepReread is step for the events that reread brings.
func (m *Machine) stepReread(r *Raw, start, next uint64) error {
	switch t := r.Type; t {
	case TypeTableMap:
		return m.tables.tableMap(r, start)
	case TypePayload:
		return m.payloadEvent(r, start, next)
	case TypeRowsQuery, TypeAnnotateRows:
		m.readRowQuery(r)
		return nil
	case TypeXAPrepare, TypeXID:
		m.out.xa.done = true
		return nil
	case TypeQuery, TypeQueryCompressed, TypeExecuteLoadQuery:
		q, err := ParseQuery(t, r.Body())
		if err != nil {
			return err
		}
		s, name := classify(m.statements.utf8(&q, q.Statement), q.SQLMode)
		m.noteCharset(&q, s)
		switch s {
		case stmtDML:
			if !m.out.rollback.recordOnly {
				_, err = m.statements.dml(r, &q, start, m.out.xa.active())
			}
			return err
		case stmtRollback:
			m.out.xa.done = true
			return m.out.rollBack(0, start)
		case stmtXAPrepare, stmtXACommit, stmtCommit:
			m.out.xa.done = true
		default:
			return m.out.savepoint(s, name, start)
		}
		return nil
	default:
		if isRows(t) {
			return m.rows.read(r, start, next)
		}
		return nil
	}
}

// xaID returns the id in an XA statement, as events have it.
func xaID(text []byte) (string, bool) {
	l := words{Rest: text}
	l.next()
	l.next()
	part := func() ([]byte, bool) {
		w := l.next()
		isHex := false
		if w == "X" {
			w, isHex = l.next(), true
		}
		if rest, ok := strings.CutPrefix(w, "0X"); ok {
			b, err := hex.DecodeString(rest)
			return b, err == nil
		}
		if w == "" || w[0] != '\'' && w[0] != '"' {
			return nil, false
		}
		if !isHex {
			return []byte(w[1:]), true
		}
		b, err := hex.DecodeString(w[1:])
		return b, err == nil
	}
	global, ok := part()
	if !ok {
		return "", false
	}
	var branch []byte
	format := uint64(1)
	if l.next() == "," {
		if branch, ok = part(); !ok {
			return "", false
		}
		if l.next() == "," {
			n, err := strconv.ParseUint(l.next(), 10, 64)
			if err != nil {
				return "", false
			}
			format = n
		}
	}
	return xidText(format, append(global[:len(global):len(global)], branch...), len(global)), true
}
