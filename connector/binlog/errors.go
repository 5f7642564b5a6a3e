package binlog

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// StopError reports that a stream cannot continue without an operator. Its
// location is in its own fields. Without a code, it has that of its cause.
type StopError struct {
	errcode.Message
	Destination string
	Schema      string // with Table, the affected table; may be empty
	Table       string
	File        string
	Offset      uint64 // start of the affected event
	GTID        event.GTID
	OfTable     bool // only one table is affected; other tables remain readable

	txn event.TxnID // see Transaction
}

// IsStop reports whether err is or wraps a [StopError].
func IsStop(err error) bool { return errors.As(err, new(*StopError)) }

// Transaction returns the transaction in which reading stopped. It reports false
// unless skipping that transaction lets reading continue.
func (e *StopError) Transaction() (event.TxnID, bool) {
	if e.txn != (event.TxnID{}) {
		return e.txn, true
	}
	if cause, ok := errors.AsType[*transactionError](e.Err); ok {
		return cause.txn, true
	}
	return event.TxnID{}, false
}

// transactionError names the transaction that holds a malformed or oversized
// event. The caller decides whether that is permanent.
type transactionError struct {
	error
	txn event.TxnID
}

func (e *transactionError) Unwrap() error { return e.error }

// Error returns the problem, its location and the fix.
func (e *StopError) Error() string {
	var location []string
	if e.Destination != "" {
		location = append(location, "pipeline "+e.Destination)
	}
	if e.Table != "" {
		location = append(location, "table "+e.Schema+"."+e.Table)
	}
	if e.File != "" {
		// The start of the transaction, if known, so that it matches the command that skips it.
		location = append(location, fmt.Sprintf("at %s:%d", cmp.Or(e.txn.File, e.File), cmp.Or(e.txn.Start, e.Offset)))
		if !e.GTID.IsZero() {
			location = append(location, "GTID "+e.GTID.String())
		}
	}
	return e.text(strings.Join(location, ", "))
}

// Reason returns the message without the location.
func (e *StopError) Reason() string { return e.text("") }

func (e *StopError) text(location string) string {
	m := e.Message
	m.Code, m.Location = errcode.Of(e), location
	return m.Error()
}

// addPosition adds the position to errors about malformed data.
func (l *location) addPosition(err error, start uint64) error {
	if !errors.Is(err, ErrMalformed) || IsStop(err) {
		return err
	}
	return fmt.Errorf("pipeline %s: %s:%d: %w", l.opt.Destination, l.file, start, err)
}

// blameTransaction names the open transaction in an error that its contents
// caused while an event of type t was processed.
func (m *Machine) blameTransaction(err error, t EventType) error {
	stop, stopped := errors.AsType[*StopError](err)
	if !stopped {
		unparsed := isRows(t) || t == TypeTableMap || t == TypePayload // in a skipped transaction
		if errors.As(err, new(*TooLargeError)) || unparsed && errors.Is(err, ErrMalformed) && !errors.Is(err, ErrChecksum) {
			return m.inTransaction(err)
		}
		return err
	}
	if m.at.txn == nil || m.opt.Scan || !stop.causedByContents() {
		return err
	}
	if m.skippable() {
		stop.txn = m.at.txn.ID()
	}
	return err
}

// causedByContents reports whether the stop is about what one transaction holds.
func (e *StopError) causedByContents() bool {
	switch e.Code {
	case errcode.BinlogStatementFormat, errcode.BinlogIncident, errcode.BinlogUnknownEvent, errcode.BinlogPartialJSON, errcode.BinlogRowImage,
		errcode.BinlogRollbackAmbiguous, errcode.BinlogRollbackTooLarge, errcode.BinlogTransactionIncomplete, errcode.BinlogXAPurged, errcode.BinlogXASkip:
		return true
	}
	return e.OfTable
}

// inTransaction names the open transaction in err, if it can be skipped.
func (m *Machine) inTransaction(err error) error {
	if !m.skippable() {
		return err
	}
	return &transactionError{err, m.at.txn.ID()}
}

// stop returns an error about the event at start. Feed adds its transaction.
func (l *location) stop(code errcode.Code, start uint64, problem, fix string) *StopError {
	e := &StopError{Code: code, Destination: l.opt.Destination, File: l.file, Offset: start, Problem: problem, Fix: fix}
	if l.txn != nil {
		e.GTID = l.txn.GTID
	}
	return e
}

func (l *location) stopTable(code errcode.Code, start uint64, d *definition, problem, fix string, cause error) *StopError {
	e := l.stop(code, start, problem, fix)
	e.Schema, e.Table = d.name.Schema, d.name.Table
	e.Err = cause
	return e
}
