package binlog

import (
	"strings"

	"github.com/binlogmq/binlogmq/event"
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
	needsCharset := m.opt.RowQueryLength > 0
	if m.at.state == announced && !m.out.begun && m.at.txn.ThreadID == 0 && !needsCharset && isBegin(r) {
		m.at.state, m.at.txn.ThreadID = inside, le32(r.Body())
		return nil
	}
	q, err := ParseQuery(r.Type, r.Body())
	if err != nil {
		return err
	}
	s, name := classify(m.statements.utf8(&q, q.Statement), q.SQLMode) // multibyte characters may contain ASCII bytes
	m.noteCharset(&q, s)
	if m.at.state == between && s != stmtEmpty {
		m.gtids.begin(event.GTID{}) // MySQL 5.6 and older without GTIDs
		m.open(r, announced, start)
		if m.findSkip(event.GTID{}); m.skip > 0 {
			return m.querySkipped(r, start, next)
		}
	}
	if m.at.txn != nil && !m.out.begun && m.at.txn.ThreadID == 0 {
		m.at.txn.ThreadID = q.ThreadID
	}
	if m.at.state == standalone && s != stmtEmpty {
		return m.standaloneQuery(r, &q, s, start, next)
	}
	switch s {
	case stmtEmpty:
		return nil
	case stmtBegin:
		if m.at.state != announced {
			return malformed("BEGIN inside a transaction")
		}
		m.at.state = inside
		return nil
	case stmtXAStart:
		m.at.state, m.out.xa.open, m.noSkip = inside, true, true
		m.out.xa.id, _ = xaID(q.Statement)
		return nil
	case stmtXAEnd:
		return nil
	case stmtXAPrepare, stmtXACommit, stmtXARollback:
		return m.xaEnd(r, &q, s, start, next)
	case stmtCommit:
		if m.at.state != inside && m.at.state != announced {
			return malformed("COMMIT outside a transaction")
		}
		return m.end(r, 0, start, next)
	case stmtRollback:
		if err := m.out.rollBack(0, start); err != nil {
			return err
		}
		return m.end(r, 0, start, next)
	case stmtSavepoint, stmtRelease, stmtRollbackTo:
		return m.out.savepoint(s, name, start)
	case stmtDML:
		if s, err = m.statements.dml(r, &q, start, m.out.xa.active()); err != nil {
			return err
		}
		if s == stmtSpared && m.out.xa.open {
			return nil // a reread would not give it an ordinal
		}
	case stmtCreateStart:
		if m.at.state == announced {
			m.at.state = inside
		}
		return m.ddl(r, &q, s, start, next)
	}
	alone := m.at.state == announced
	if err := m.ddl(r, &q, s, start, next); err != nil || !alone {
		return err
	}
	return m.end(r, 0, start, next)
}

// standaloneQuery handles the one statement of a MariaDB group without COMMIT.
func (m *Machine) standaloneQuery(r *Raw, q *Query, s statement, start, next uint64) error {
	if s == stmtDML && !m.opt.Scan {
		var err error
		if s, err = m.statements.dml(r, q, start, m.out.xa.active()); err != nil {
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
	l := words{Rest: text}
	w := l.next()
	for w == "(" {
		w = l.next()
	}
	return strings.ToValidUTF8(w[:min(len(w), 32)], "?")
}

// ddl emits a statement. Account statements and skipped DML take an ordinal,
// but their text is withheld.
func (m *Machine) ddl(r *Raw, q *Query, s statement, start, next uint64) error {
	if err := m.out.begin(r); err != nil {
		return err
	}
	if err := m.out.release(false); err != nil {
		return err
	}
	m.out.ordinal++
	var text []byte
	var about *event.Statement
	if s != stmtAccount && (s != stmtSpared || m.statements.creates(q)) {
		applied, err := m.statements.applyDDL(r, q, start, next)
		if err != nil {
			return err
		}
		if m.opt.Harmless != nil && m.opt.changesCaptured(applied) && !maintainsPartitions(m.statements.utf8(q, q.Statement), q) {
			m.at.touched = true
		}
		switch {
		case s == stmtSpared:
		case m.opt.Scan:
			about = applied
		default:
			m.noteStatement(applied)
			if text = redact(m.statements.utf8(q, q.Statement), q.SQLMode, applied); text != nil {
				about = applied
			}
		}
	}
	e := m.out.alloc.event(len(text))
	*e = event.Event{
		Kind: event.DDL, ServerID: r.ServerID, Ordinal: m.out.ordinal, Index: m.out.rows, Time: int64(r.Time)*1e6 + int64(q.Micros),
		File: m.at.file, Start: start, Next: next, Txn: m.at.txn, Stmt: about, Schema: string(q.Schema),
	}
	if text != nil {
		e.Raw = m.out.alloc.copy(text)
	}
	e.Size = sizeofEvent + len(e.Raw) + len(e.Schema) + about.Memory()
	return m.out.emit(e)
}
