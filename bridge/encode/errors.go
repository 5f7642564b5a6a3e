package encode

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// StopError is an error that no retry can fix. The subscription stops before the change
// that cannot be sent and keeps its cursor there, so nothing is skipped (I3).
// Its problem is Err. The code and the fix of Err, if it has them, take precedence.
type StopError struct {
	errcode.Message
	Destination string // set by the caller, like Sink
	Sink        string
	Table       string // "schema.table", or "" if not applicable
	Position    string // FILE:OFFSET and GTID of the event, or "" if not applicable
	Key         string // of the failing row, without protected values, or "" if not applicable

	txn     event.TxnID // of the change that is the cause; zero if none is
	general bool        // the cause is a topic or the setup, so any change would fail
}

// GeneralStop returns a stop that any change would meet, so skipping one cannot help.
func GeneralStop(code errcode.Code, err error, remedy string) *StopError {
	return &StopError{Code: code, Err: err, Fix: remedy, general: true}
}

// Transaction returns the transaction or snapshot chunk whose row or statement
// caused the stop. It returns false if the cause is not a particular change.
func (e *StopError) Transaction() (event.TxnID, bool) { return e.txn, e.txn != event.TxnID{} }

// Error returns the problem, its location and the fix.
func (e *StopError) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "pipeline %s, sink %s: stopped", e.Destination, e.Sink)
	if e.Table != "" {
		fmt.Fprintf(&b, " at table %s", e.Table)
	}
	if e.Position != "" {
		fmt.Fprintf(&b, ", position %s", e.Position)
	}
	if e.Key != "" {
		// Unauthenticated health probes get the text only up to these words.
		fmt.Fprintf(&b, ", key %s", e.Key)
	}
	fmt.Fprintf(&b, ": %v", e.Err)
	text := b.String()
	if errcode.Describe(e.Err).Fix == "" { // otherwise the cause knows better
		text = errcode.Join(text, e.Fix)
	}
	return errcode.Of(e).Prefix(text)
}

// ErrorCode returns the stable code that docs/reference/errors.md lists.
func (e *StopError) ErrorCode() string {
	return string(cmp.Or(errcode.Of(e.Err), e.Code, errcode.SinkFailed))
}

// locate records the event at which the sink stops.
func (e *StopError) locate(at *event.Event) {
	e.Position = Position(at)
	if at.Txn != nil && !e.general {
		e.txn = at.Txn.ID()
	}
}

// stopAt returns the StopError for a change in an event.
func stopAt(code errcode.Code, e *event.Event, err error, remedy string) *StopError {
	s := &StopError{Code: code, Err: err, Fix: remedy}
	s.locate(e)
	if e.Table != nil {
		s.Table = e.Table.FullName()
	}
	return s
}

// Position formats an event's position for display.
func Position(e *event.Event) string {
	s := fmt.Sprintf("%s:%d", e.File, e.Start)
	switch snapshot := e.Snapshot(); {
	case snapshot != nil:
		s += " (snapshot " + snapshot.String() + ")"
	case e.Txn != nil && !e.Txn.GTID.IsZero():
		s += " (" + e.Txn.GTID.String() + ")"
	}
	return s
}
