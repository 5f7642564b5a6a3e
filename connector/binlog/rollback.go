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
	recordOnly bool                  // this is the scanner of scanForRollbacks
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
func (a *assembler) savepoint(kind statement, name string, start uint64) error {
	s := &a.rollback
	at, known := s.savepoints[name]
	switch {
	case kind == stmtSavepoint:
		s.possible = true
		if s.savepoints == nil {
			s.savepoints = map[string]int64{}
		}
		if known || len(s.savepoints) < maxSavepoints {
			s.savepoints[name] = a.rows
		}
	case kind != stmtRollbackTo:
	case known:
		return a.rollBack(at, start)
	case a.rows > 0:
		return a.at.stop(errcode.BinlogRollbackAmbiguous, start, "ROLLBACK TO names an unknown savepoint; "+a.publishedText(), avoidLoggedRollbacks)
	}
	return nil
}

// rollBack undoes the open transaction's rows from the given index on.
func (a *assembler) rollBack(from int64, start uint64) error {
	s := &a.rollback
	if r, ok := s.rangeAt(from); from == a.rows || ok && r.to >= a.rows {
		return nil
	}
	if s.delivered > from && !s.recordOnly || a.xa.spilled || len(s.undone) >= maxSavepoints {
		return a.at.stop(errcode.BinlogRollbackTooLarge, start, "ROLLBACK undoes more rows than are buffered; "+a.publishedText(), avoidLoggedRollbacks)
	}
	s.add(rowRange{from, a.rows})
	if s.recordOnly {
		return nil
	}
	for _, events := range [][]*event.Event{a.buffered, a.xa.held, {a.held}} {
		for _, e := range slices.Backward(events) {
			if e == nil || e.Index < from {
				break
			}
			if err := a.discardRows(e); err != nil {
				return err
			}
		}
	}
	return nil
}

// discardRows removes the content of a rolled-back rows event.
func (a *assembler) discardRows(e *event.Event) error {
	t := e.Table
	if t == nil {
		return nil
	}
	if !a.rollback.checked[t] {
		ok, err := a.opt.transactional(t.Schema, t.Name)
		if err != nil {
			return err
		}
		if !ok {
			return a.at.stopTable(errcode.BinlogRollbackAmbiguous, e.Start, &definition{name: t.TableName()},
				"ROLLBACK may not undo these rows; "+a.publishedText(), "use InnoDB for captured tables", nil)
		}
		putBounded(&a.rollback.checked, t, true)
	}
	e.Table, e.Raw, e.Images, e.Partial, e.Stmt = nil, nil, event.Images{}, false, changesNothing
	return nil
}

// changesNothing concerns no base table, so discarded rows do not make a
// snapshot reread its chunk.
var changesNothing = &event.Statement{Whole: true, Changes: []event.Change{{Action: event.ActionAlter, Object: event.ObjectTemporary}}}

func (a *assembler) publishedText() string {
	if a.streaming {
		return "the transaction is partly published"
	}
	return "nothing is published"
}

// deliver passes an event to Options.Emit, without its rows if they are undone.
func (a *assembler) deliver(e *event.Event) error {
	s := &a.rollback
	end := e.Index + int64(e.Rows)
	if len(s.undone) > 0 && e.Table != nil {
		if _, undone := s.rangeAt(e.Index); undone {
			if err := a.discardRows(e); err != nil {
				return err
			}
		} else if s.undone[len(s.undone)-1] == (rowRange{end, s.total}) {
			e.Last = true
		}
	}
	if e.Table != nil {
		s.delivered = end
	}
	return a.opt.Emit(e)
}

// scanForRollbacks reads the open transaction to its end through Options.Reread,
// to find the undone rows before they are streamed. It runs only for a
// transaction that exceeds the buffer and shows that it may contain a rollback.
func (a *assembler) scanForRollbacks() error {
	s := &a.rollback
	if !s.possible || s.scanned || s.total > 0 || a.rows == 0 || a.xa.rereading || a.opt.Reread == nil {
		return nil
	}
	s.scanned = true
	opt := *a.opt
	opt.Emit, opt.Reread = func(*event.Event) error { return nil }, nil
	opt.Cascades = nil
	if opt.Unread != nil {
		opt.Unread = &UnreadOptions{Decided: opt.Unread.Decided, Decide: opt.Unread.Decide, Tell: func(*Unread) {}}
	}
	scanner := NewMachine(opt)
	defer scanner.Close()
	scanner.at.file, scanner.at.txn, scanner.at.state, scanner.out.streaming = a.at.file, a.at.txn, inside, true
	scanner.out.xa.rereading, scanner.out.rollback.recordOnly = true, true
	_, err := a.opt.Reread(&Prepared{File: a.at.txn.File, Start: a.at.txn.Start}, func(r *Raw) (bool, error) {
		switch r.Type {
		case TypeRotate, TypeFormatDescription, TypeGTID, TypeAnonymousGTID, TypeGTIDTagged, TypeMariaGTID:
			return scanner.out.rows > 0, nil // after rows, these mean that the transaction has no end
		}
		err := scanner.step(r, a.at.txn.Start, a.at.txn.Start)
		return scanner.out.xa.done, err
	})
	if err != nil || !scanner.out.xa.done {
		return err
	}
	if undone := scanner.out.rollback.undone; len(undone) > 0 {
		if undone[0].from < s.delivered {
			return a.at.stop(errcode.BinlogRollbackTooLarge, a.at.txn.Start, "ROLLBACK undoes more rows than are buffered; "+a.publishedText(), avoidLoggedRollbacks)
		}
		s.undone, s.total = undone, scanner.out.rows
	}
	return nil
}

// avoidLoggedRollbacks names what makes a server log rolled-back rows.
const avoidLoggedRollbacks = "keep temporary and non-transactional tables out of large transactions"
