package connector

import (
	"fmt"

	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/remedy"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// rejectDuplicateGTID fails on a transaction whose GTID counts as delivered.
// Without gtid_strict_mode, MariaDB can reuse or lower sequence numbers, so the
// transaction may be new or a duplicate.
func (r *reader) rejectDuplicateGTID(t *event.Txn) error {
	if r.delivered.IsEmpty() || t.GTID.IsZero() || !r.delivered.Contains(t.GTID) {
		return nil
	}
	s := r.c.diag.Fatal(errcode.SourceGTIDOutOfOrder, "GTID "+t.GTID.String()+" is out of order: it follows "+r.last.GTIDs.ConnectState(),
		"enable gtid_strict_mode to prevent this", nil)
	s.File, s.Offset, s.GTID = t.File, t.Start, t.GTID
	return s
}

// skipReplayed reports whether an event was delivered before a reconnect in
// mid-transaction. The server, GTID and row counts must match, because
// published rows cannot be recalled.
func (r *reader) skipReplayed(e *event.Event) (skip bool, err error) {
	lost := func(what string) *StopError {
		s := r.c.diag.Fatal(errcode.SourceTransactionChanged, "after reconnecting, "+what+"; part of the transaction is already published", remedy.Reset, nil)
		s.File, s.Offset, s.GTID = e.File, e.Start, e.Txn.GTID
		return s
	}
	if e.Kind == event.Begin {
		o, t := r.open, e.Txn
		if t.ServerUUID != o.ServerUUID {
			return false, diagnose.WithClass(lost("the source server changed in the middle of transaction "+txnName(o)), event.ErrAnotherServer)
		}
		if t.GTID != o.GTID || t.GTID.IsZero() && (t.File != o.File || t.Start != o.Start) {
			return false, lost("transaction " + txnName(o) + " is gone; the source sent " + txnName(t) + " instead")
		}
		return true, nil
	}
	last := e.Ordinal
	if e.Kind == event.Rows {
		last += int64(e.Rows) - 1
	}
	switch {
	case e.Ordinal > r.done:
		r.replay = false
		return false, nil
	case last > r.done || e.Kind == event.End:
		return false, lost("transaction " + txnName(r.open) + " has different row changes")
	}
	return true, nil
}

func txnName(t *event.Txn) string {
	if !t.GTID.IsZero() {
		return t.GTID.String()
	}
	return fmt.Sprintf("at %s:%d", t.File, t.Start)
}
