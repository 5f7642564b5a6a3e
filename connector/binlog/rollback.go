package binlog

import (
	"cmp"
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// A server logs rolled-back rows, followed by ROLLBACK or ROLLBACK TO, when the
// transaction also did something that it cannot undo, such as dropping a
// temporary table. Such rows are delivered without a table, which no subscriber
// publishes. They keep their ordinals, so ordinals never depend on how much of
// the transaction was buffered when the rollback became known.

// maxSavepoints bounds the savepoints and the undone ranges of a transaction.
const maxSavepoints = 1 << 16

// rowRange is a half-open range of row indexes within a transaction.
type rowRange struct{ from, to int64 }

// rollbackState tracks the rollbacks within the open transaction.
type rollbackState struct {
	savepoints map[string]int64      // row count at each savepoint
	undone     []rowRange            // sorted, and neither overlapping nor adjacent
	delivered  int64                 // end of the last delivered rows that were not undone
	total      int64                 // row count of the transaction; 0 until it is known
	possible   bool                  // the transaction has savepoints or statements
	scanned    bool                  // scanForRollbacks has run
	recordOnly bool                  // this Machine is the scanner of scanForRollbacks
	checked    map[*event.Table]bool // tables known to be transactional
}

func (s *rollbackState) reset() { *s = rollbackState{} }

// rangeAt returns the undone range that contains a row.
func (s *rollbackState) rangeAt(index int64) (rowRange, bool) {
	i, _ := slices.BinarySearchFunc(s.undone, index+1, func(r rowRange, end int64) int { return cmp.Compare(r.to, end) })
	if i == len(s.undone) || s.undone[i].from > index {
		return rowRange{}, false
	}
	return s.undone[i], true
}

// add records a range that ends at or after all recorded ones.
func (s *rollbackState) add(r rowRange) {
	for n := len(s.undone); n > 0 && s.undone[n-1].to >= r.from; n-- {
		r.from = min(r.from, s.undone[n-1].from)
		s.undone = s.undone[:n-1]
	}
	s.undone = append(s.undone, r)
}

// savepoint handles SAVEPOINT and ROLLBACK TO.
func (m *Machine) savepoint(kind statement, name string, start uint64) error {
	s := &m.rollback
	at, known := s.savepoints[name]
	switch {
	case kind == stmtSavepoint:
		s.possible = true
		if s.savepoints == nil {
			s.savepoints = map[string]int64{}
		}
		if known || len(s.savepoints) < maxSavepoints {
			s.savepoints[name] = m.rows
		}
	case kind != stmtRollbackTo:
	case known:
		return m.rollBack(at, start)
	case m.rows > 0:
		return m.stop(errcode.BinlogRollbackAmbiguous, start, "ROLLBACK TO names an unknown savepoint; "+m.publishedText(), "")
	}
	return nil
}

// rollBack undoes the open transaction's rows from the given index on.
func (m *Machine) rollBack(from int64, start uint64) error {
	s := &m.rollback
	if r, ok := s.rangeAt(from); from == m.rows || ok && r.to >= m.rows {
		return nil
	}
	if s.delivered > from && !s.recordOnly || m.xa.spilled || len(s.undone) >= maxSavepoints {
		return m.stop(errcode.BinlogRollbackTooLarge, start, "ROLLBACK undoes more rows than are buffered; "+m.publishedText(), "")
	}
	s.add(rowRange{from, m.rows})
	if s.recordOnly {
		return nil
	}
	for _, events := range [][]*event.Event{m.buffered, m.xa.held, {m.held}} {
		for _, e := range slices.Backward(events) {
			if e == nil || e.Index < from {
				break
			}
			if err := m.discardRows(e); err != nil {
				return err
			}
		}
	}
	return nil
}

// discardRows removes the content of a rolled-back rows event.
func (m *Machine) discardRows(e *event.Event) error {
	t := e.Table
	if t == nil {
		return nil
	}
	if !m.rollback.checked[t] {
		ok, err := m.transactional(t.Schema, t.Name)
		if err != nil {
			return err
		}
		if !ok {
			return m.stopTable(errcode.BinlogRollbackAmbiguous, e.Start, &definition{schema: t.Schema, name: t.Name},
				"ROLLBACK covers rows of a table that is not known to be transactional; "+m.publishedText(), "", nil)
		}
		putBounded(&m.rollback.checked, t, true)
	}
	e.Table, e.Raw, e.Images, e.Partial, e.Stmt = nil, nil, event.Images{}, false, changesNothing
	return nil
}

// changesNothing concerns no base table, so discarded rows do not make a
// snapshot reread its chunk.
var changesNothing = &event.Statement{Whole: true, Changes: []event.Change{{Action: event.ActionAlter, Object: event.ObjectTemporary}}}

// transactional reports whether a table is known to use a transactional engine.
func (m *Machine) transactional(schema, table string) (bool, error) {
	engines, ok := m.opt.Tables.(interface {
		Transactional(schema, table string) (bool, error)
	})
	if !ok {
		return false, nil
	}
	return engines.Transactional(schema, table)
}

func (m *Machine) publishedText() string {
	if m.streaming {
		return "the transaction is partly published"
	}
	return "none of the transaction is published"
}

// deliver passes an event to Options.Emit, without its rows if they are undone.
func (m *Machine) deliver(e *event.Event) error {
	s := &m.rollback
	end := e.Index + int64(e.Rows)
	if len(s.undone) > 0 && e.Table != nil {
		if _, undone := s.rangeAt(e.Index); undone {
			if err := m.discardRows(e); err != nil {
				return err
			}
		} else if s.undone[len(s.undone)-1] == (rowRange{end, s.total}) {
			e.Last = true
		}
	}
	if e.Table != nil {
		s.delivered = end
	}
	return m.opt.Emit(e)
}

// scanForRollbacks reads the open transaction to its end through Options.Reread,
// to find the undone rows before they are streamed. It runs only for a
// transaction that exceeds the buffer and shows that it may contain a rollback.
func (m *Machine) scanForRollbacks() error {
	s := &m.rollback
	if !s.possible || s.scanned || s.total > 0 || m.rows == 0 || m.xa.rereading || m.opt.Reread == nil {
		return nil
	}
	s.scanned = true
	opt := m.opt
	opt.Emit, opt.Reread = func(*event.Event) error { return nil }, nil
	opt.Cascades = nil
	if opt.Unread != nil {
		opt.Unread = &UnreadOptions{Decided: opt.Unread.Decided, Decide: opt.Unread.Decide, Tell: func(*Unread) {}}
	}
	scanner := NewMachine(opt)
	defer scanner.Close()
	scanner.file, scanner.txn, scanner.state, scanner.streaming = m.file, m.txn, inside, true
	scanner.xa.rereading, scanner.rollback.recordOnly = true, true
	_, err := m.opt.Reread(&Prepared{File: m.txn.File, Start: m.txn.Start}, func(r *Raw) (bool, error) {
		switch r.Type {
		case TypeRotate, TypeFormatDescription, TypeGTID, TypeAnonymousGTID, TypeGTIDTagged, TypeMariaGTID:
			return scanner.rows > 0, nil // after rows, these mean that the transaction has no end
		}
		err := scanner.step(r, m.txn.Start, m.txn.Start)
		return scanner.xa.done, err
	})
	if err != nil || !scanner.xa.done {
		return err
	}
	if undone := scanner.rollback.undone; len(undone) > 0 {
		if undone[0].from < s.delivered {
			return m.stop(errcode.BinlogRollbackTooLarge, m.txn.Start, "ROLLBACK undoes more rows than are buffered; "+m.publishedText(), "")
		}
		s.undone, s.total = undone, scanner.rows
	}
	return nil
}
