package binlog

import (
	"errors"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// isBegin recognizes the most common query event without parsing its variables.
func isBegin(r *Raw) bool {
	const fixed = 13 // bytes before the variables, the schema and its terminator
	b := r.Body()
	if r.Type != TypeQuery || len(b) < fixed {
		return false
	}
	text := fixed + int(le16(b[11:])) + int(b[8]) + 1
	return text <= len(b) && string(b[text:]) == "BEGIN"
}

func (m *Machine) query(r *Raw, start, next uint64) error {
	if m.state == announced && !m.begun && m.txn.ThreadID == 0 && isBegin(r) {
		m.state, m.txn.ThreadID = inside, le32(r.Body())
		return nil
	}
	q, err := ParseQuery(r.Type, r.Body())
	if err != nil {
		return err
	}
	s, name := classify(m.utf8(&q, q.Statement), q.SQLMode) // multibyte characters may contain ASCII bytes
	if m.state == between && s != stmtEmpty {
		m.open(r, announced, start) // MySQL 5.6 and older without GTIDs
		if m.findSkip(event.GTID{}); m.skip > 0 {
			return m.querySkipped(r, start, next)
		}
	}
	if m.txn != nil && !m.begun && m.txn.ThreadID == 0 {
		m.txn.ThreadID = q.ThreadID
	}
	if m.state == standalone && s != stmtEmpty {
		return m.standaloneQuery(r, &q, s, start, next)
	}
	switch s {
	case stmtEmpty:
		return nil
	case stmtBegin:
		if m.state != announced {
			return malformed("BEGIN inside a transaction")
		}
		m.state = inside
		return nil
	case stmtXAStart:
		m.state, m.xa.open, m.noSkip = inside, true, true
		m.xa.id, _ = xaID(q.Statement)
		return nil
	case stmtXAEnd:
		return nil
	case stmtXAPrepare, stmtXACommit, stmtXARollback:
		return m.xaEnd(r, &q, s, start, next)
	case stmtCommit:
		if m.state != inside && m.state != announced {
			return malformed("COMMIT outside a transaction")
		}
		return m.end(r, 0, start, next)
	case stmtRollback:
		if err := m.rollBack(0, start); err != nil {
			return err
		}
		return m.end(r, 0, start, next)
	case stmtSavepoint, stmtRelease, stmtRollbackTo:
		return m.savepoint(s, name, start)
	case stmtDML:
		if s, err = m.dml(r, &q, start); err != nil {
			return err
		}
		if s == stmtSpared && m.xa.open {
			return nil // a reread would not give it an ordinal
		}
	case stmtCreateStart:
		if m.state == announced {
			m.state = inside
		}
		return m.ddl(r, &q, s, start, next)
	}
	alone := m.state == announced
	if err := m.ddl(r, &q, s, start, next); err != nil || !alone {
		return err
	}
	return m.end(r, 0, start, next)
}

// standaloneQuery handles the one statement of a MariaDB group without COMMIT.
func (m *Machine) standaloneQuery(r *Raw, q *Query, s statement, start, next uint64) error {
	if s == stmtDML && !m.opt.Scan {
		var err error
		if s, err = m.dml(r, q, start); err != nil {
			return err
		}
	}
	switch {
	case m.maria&mariaCompletedXA != 0:
		return m.xaEnd(r, q, s, start, next)
	case m.alter&(mariaExtraStartAlter|mariaExtraRollbackAlter) != 0:
		// The start or rollback of a two-phase ALTER. A commit logs the statement again.
	case !s.control():
		if err := m.ddl(r, q, s, start, next); err != nil {
			return err
		}
	}
	return m.end(r, 0, start, next)
}

func verb(text []byte) string {
	l := lexer{b: text}
	w := l.next()
	for w == "(" {
		w = l.next()
	}
	return strings.ToValidUTF8(w[:min(len(w), 32)], "?")
}

// describe parses the objects that a statement changes.
func (m *Machine) describe(q *Query, text []byte) *event.Statement {
	return ddl.Describe(&ddl.Statement{Text: strings.ToValidUTF8(string(text), "\uFFFD"), Schema: string(q.Schema), SQLMode: q.SQLMode}, m.opt.Server)
}

// ddl emits a statement. Account statements and skipped DML take an ordinal,
// but their text is withheld.
func (m *Machine) ddl(r *Raw, q *Query, s statement, start, next uint64) error {
	if err := m.begin(r); err != nil {
		return err
	}
	if err := m.release(false); err != nil {
		return err
	}
	m.ordinal++
	var text []byte
	var about *event.Statement
	if s != stmtAccount && (s != stmtSpared || m.creates(q)) {
		applied, err := m.applyDDL(r, q, start, next)
		if err != nil {
			return err
		}
		if s != stmtSpared && !m.opt.Scan {
			if text = redact(m.utf8(q, q.Statement), q.SQLMode, applied); text != nil {
				about = applied
			}
		}
	}
	e := m.alloc.event(len(text))
	*e = event.Event{
		Kind: event.DDL, ServerID: r.ServerID, Ordinal: m.ordinal, Index: m.rows, Time: int64(r.Time)*1e6 + int64(q.Micros),
		File: m.file, Start: start, Next: next, Txn: m.txn, Stmt: about, Schema: string(q.Schema),
	}
	if text != nil {
		e.Raw = m.alloc.copy(text)
	}
	e.Size = sizeofEvent + len(e.Raw) + len(e.Schema) + about.Memory()
	return m.emit(e)
}

// applyDDL updates the tracked objects and the schema history, and returns
// what the statement changed.
func (m *Machine) applyDDL(r *Raw, q *Query, start, next uint64) (*event.Statement, error) {
	text := m.utf8(q, q.Statement)
	about := m.describe(q, text)
	use, err := m.trackTemporary(r, q, about)
	if err != nil || use == onlyTemporary {
		return about, err
	}
	m.objects.trackTriggers(about)
	if m.opt.Tables == nil {
		return about, nil
	}
	m.clearTableCache()
	st := Statement{
		Text: text, Schema: q.Schema, SQLMode: q.SQLMode, Collation: q.ServerCollation, Connection: q.Connection, Version: m.opt.Server.Version,
		ServerUUID: m.opt.ServerUUID, File: m.file, Start: start, Next: next, Temporary: use == someTemporary, Error: q.ErrorCode,
		UsedTemporary: r.Flags&FlagThread != 0 && m.state != inside, Time: r.Time,
	}
	if m.txn != nil {
		st.GTID = m.txn.GTID
	}
	err = m.opt.Tables.Changed(&st)
	var stop *StopError
	if errors.As(err, &stop) {
		e := m.stop(errcode.Code(stop.Code), start, stop.What, stop.Remedy)
		e.Err = stop.Err
		return nil, e
	}
	about.Defined = st.Defined
	return about, err
}
