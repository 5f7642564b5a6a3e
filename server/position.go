package server

import (
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// A cursor has an ordinal and a binlog position, and a subscription joins a ring at the ordinal. But
// after a failover or a restore, the ring can have another transaction at that ordinal. To join
// there would skip or repeat changes without a trace. This file guarantees that a cursor matches a
// ring only if its position is shown to be the transaction end at its ordinal (I15: an offset or a
// GTID alone proves nothing). The evidence is:
//
//   - On one server, in one file: the same offset, and the cursor has that transaction's GTID.
//   - Across servers or files: the cursor's GTID set, plus the ring's later transactions, is exactly
//     the set at the ring's tail, and the cursor has none of those transactions.
//
// For example, the ring ends with the transactions u:8, u:9 and u:10, and its tail has u:1-10.
// A cursor from another server has the ordinal at which u:8 ends:
//
//	Its GTID set  Result
//	u:1-8         it matches: adding u:9 and u:10 gives the tail's set
//	u:1-9         no match: it would get u:9 twice
//	u:1-6:8       no match: it would never get u:7
//
// The ring keeps no GTID set for each transaction. But the set before index i is the tail's set
// without the transactions from i on, so the second test compares the cursor with exactly that set.
// Without GTIDs, a position from another server is never taken as a match.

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

// unproven is the result of mismatch if neither a match nor a difference can be shown.
const unproven = "the position is from another server and cannot be compared without GTIDs"

// mismatch returns "" if the cursor's transaction end directly precedes ring index i, and otherwise
// the reason why not. The caller has found i by the cursor's ordinal.
func (f *feed) mismatch(i int64, c *event.Cursor) string {
	p := &c.Position
	if c.Ordinal == f.start.Ordinal { // the feed has that whole position, with its GTID set
		start := &f.start.Position
		if !samePosition(start, p) {
			return fmt.Sprintf("the stream has that ordinal at %s:%d", start.File, start.Offset)
		}
		return ""
	}
	end := f.ring.EndBefore(i)
	if end == nil {
		return "the stream has no transaction end there"
	}
	hasGTIDs := !p.GTIDs.IsEmpty()
	if hasGTIDs && onlyGTIDsCompare(end.File, p.File) && f.leadsToTail(i, p) {
		return ""
	}
	var matches bool
	if end.Txn.ServerUUID == p.ServerUUID {
		matches = end.File == p.File && end.Next == p.Offset
	} else {
		// A snapshot chunk has no GTID of its own, but leaves the GTID set as it was.
		isChunkAmongGTIDs := end.Txn.Snapshot != nil && hasGTIDs
		if end.Txn.GTID.IsZero() && !isChunkAmongGTIDs {
			return unproven
		}
		matches = f.leadsToTail(i, p)
	}
	if matches && p.GTIDs.Contains(end.Txn.GTID) { // every set contains the zero GTID
		return ""
	}
	return "the stream has that ordinal at " + describeEnd(end)
}

// leadsToTail reports whether the transactions from ring index i onward lead exactly from a
// position to the feed's tail. If so, the position directly precedes i, whichever server it came from.
func (f *feed) leadsToTail(i int64, p *event.Position) bool {
	tail := &f.tail.Position
	// Only the GTIDs are in question, so the file and the offset are the tail's.
	reached := event.Position{GTIDs: p.GTIDs.Clone(), ServerUUID: p.ServerUUID, File: tail.File, Offset: tail.Offset}
	for ; i < f.ring.Next(); i++ {
		if e := f.ring.Event(i); e.Kind == event.End && e.Txn.Snapshot == nil {
			if reached.GTIDs.Contains(e.Txn.GTID) {
				return false // the position has that transaction already, or it has no GTID
			}
			reached.GTIDs.Add(e.Txn.GTID)
		}
	}
	return samePosition(&reached, tail)
}

// samePosition reports whether two positions are provably equal. File and
// offset are comparable on one server only, and GTIDs across servers.
func samePosition(a, b *event.Position) bool {
	sameGTIDs := a.GTIDs.Equal(b.GTIDs)
	if a.GTIDs.IsMariaDB() && b.GTIDs.IsMariaDB() {
		sameGTIDs = a.GTIDs.ConnectState() == b.GTIDs.ConnectState() // MariaDB resumes from these alone
	}
	if a.ServerUUID == b.ServerUUID && !onlyGTIDsCompare(a.File, b.File) {
		return sameGTIDs && a.File == b.File && a.Offset == b.Offset
	}
	return sameGTIDs && !a.GTIDs.IsEmpty() // two empty sets prove nothing
}

// onlyGTIDsCompare reports whether positions in two different files may still be equal. A position
// may lack a file. And with GTIDs, the start of a file is also the end of the transaction before it.
func onlyGTIDsCompare(fileA, fileB string) bool {
	oneIsUnknown := fileA == "" || fileB == ""
	bothAreBinlogs := event.FileNumber(fileA) > 0 && event.FileNumber(fileB) > 0
	return fileA != fileB && (oneIsUnknown || bothAreBinlogs)
}

// cursorDiverged returns the error of a cursor that does not match the stream.
func cursorDiverged(s *sub, f *feed, why string) error {
	p := &s.cursor.Position
	var err error = errcode.StateCursorDiverged.Errorf("cursor of %s has ordinal %d at %s:%d (GTIDs %q), but %s; "+
		"the binlog history differs", s.id, s.cursor.Ordinal, p.File, p.Offset, clip(p.GTIDs.String()), why)
	if at := f.tail.Position.ServerUUID; at != "" && p.ServerUUID != "" && p.ServerUUID != at {
		err = fmt.Errorf("%w: %w", event.ErrAnotherServer, err)
	}
	return err
}

func describeEnd(e *event.Event) string {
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
