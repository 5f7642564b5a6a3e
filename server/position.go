package server

import (
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// transactionEnd returns a copy of the cursor without progress and state.
func transactionEnd(c event.Cursor) event.Cursor {
	c.Position.GTIDs = c.Position.GTIDs.Clone()
	c.Progress, c.Open, c.Done, c.Omit, c.State = 0, event.GTID{}, nil, nil, nil
	return c
}

// moveTo moves a cursor to the transaction end e.
func moveTo(c *event.Cursor, e *event.Event) {
	p := &c.Position
	p.Advance(e)
	// I5: Ordinals must be reproducible. A cursor from a version without ByFile
	// gains it after moving in a stream where file headers consume ordinals. They
	// consume none if the cursor has GTIDs or the source's GTIDs are read.
	p.ByFile = p.ByFile || e.Txn.ByFile && p.GTIDs.IsEmpty()
	c.Ordinal, c.Progress, c.Open = e.Ordinal, 0, event.GTID{}
	if d := c.Done; d != nil && d.Passed(e.Txn.GTID, p.GTIDs) {
		c.Done = nil
	}
	if len(c.Omit) > 0 {
		c.Omit = slices.DeleteFunc(slices.Clone(c.Omit), e.Txn.ID().Same)
	}
}

const unproven = "the position is from another server and cannot be compared without GTIDs"

// agrees returns "" if the cursor's transaction end directly precedes ring
// index i, and otherwise the reason for the mismatch.
func (f *feed) agrees(i int64, c *event.Cursor) string {
	if c.Ordinal == f.start.Ordinal {
		if !samePosition(&f.start.Position, &c.Position) {
			return fmt.Sprintf("the stream has that ordinal at %s:%d", f.start.Position.File, f.start.Position.Offset)
		}
		return ""
	}
	e, p := f.ring.EndBefore(i), &c.Position
	switch {
	case e == nil:
		return "the stream has no transaction end there"
	case acrossFiles(e.File, p.File) && !p.GTIDs.IsEmpty() && f.leads(i, p):
	case e.Txn.ServerUUID != p.ServerUUID && e.Txn.GTID.IsZero() && (e.Txn.Snapshot == nil || p.GTIDs.IsEmpty()):
		return unproven
	case e.Txn.ServerUUID == p.ServerUUID && (e.File != p.File || e.Next != p.Offset), !p.GTIDs.Contains(e.Txn.GTID),
		e.Txn.ServerUUID != p.ServerUUID && !f.leads(i, p):
		return "the stream has that ordinal at " + place(e)
	}
	return ""
}

// leads reports whether the transactions from ring index i onward lead exactly
// from a position to the feed's end. If so, the position directly precedes i,
// regardless of which server it came from.
func (f *feed) leads(i int64, p *event.Position) bool {
	done := event.Position{GTIDs: p.GTIDs.Clone(), ServerUUID: p.ServerUUID, File: f.tail.Position.File, Offset: f.tail.Position.Offset}
	for next := f.ring.Next(); i < next; i++ {
		if e := f.ring.Event(i); e.Kind == event.End && e.Txn.Snapshot == nil {
			if done.GTIDs.Contains(e.Txn.GTID) {
				return false
			}
			done.GTIDs.Add(e.Txn.GTID)
		}
	}
	return samePosition(&done, &f.tail.Position)
}

// samePosition reports whether two positions are provably equal. File and
// offset are comparable on one server only, and GTIDs across servers.
func samePosition(a, b *event.Position) bool {
	same := a.GTIDs.Equal(b.GTIDs)
	if a.GTIDs.IsMariaDB() && b.GTIDs.IsMariaDB() {
		same = a.GTIDs.ConnectState() == b.GTIDs.ConnectState()
	}
	if a.ServerUUID == b.ServerUUID && !acrossFiles(a.File, b.File) {
		return same && a.File == b.File && a.Offset == b.Offset
	}
	return same && !a.GTIDs.IsEmpty()
}

// acrossFiles reports whether only GTIDs can compare positions in these files. With
// GTIDs, the start of a file is also the end of the transaction before it.
func acrossFiles(a, b string) bool {
	return a != b && (a == "" || b == "" || event.FileNumber(a) > 0 && event.FileNumber(b) > 0)
}

// misplaced is the error of a cursor that does not agree with the stream.
func misplaced(s *sub, f *feed, why string) error {
	p := &s.cursor.Position
	var err error = errcode.StateCursorDiverged.Errorf("cursor of %s has ordinal %d at %s:%d (GTIDs %q), but %s; "+
		"the binlog history differs", s.id, s.cursor.Ordinal, p.File, p.Offset, clip(p.GTIDs.String()), why)
	if at := f.tail.Position.ServerUUID; at != "" && p.ServerUUID != "" && p.ServerUUID != at {
		err = fmt.Errorf("%w: %w", event.ErrAnotherServer, err)
	}
	return err
}

func place(e *event.Event) string {
	if g := e.Txn.GTID; !g.IsZero() {
		return fmt.Sprintf("%s:%d (GTID %s)", e.File, e.Next, g)
	}
	return fmt.Sprintf("%s:%d", e.File, e.Next)
}

func txnName(t *event.Txn) string {
	if !t.GTID.IsZero() {
		return t.GTID.String()
	}
	return fmt.Sprintf("%s:%d", t.File, t.Start)
}

func clip(s string) string {
	if len(s) > 200 {
		return s[:200] + "..."
	}
	return s
}
