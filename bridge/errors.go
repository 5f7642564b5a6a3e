package bridge

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/server"
	"github.com/binlogmq/binlogmq/sink"
)

// StopError is a permanent error. The subscription stops before the change that
// cannot be sent and keeps its cursor there, so nothing is skipped (I3).
type StopError struct {
	Destination string
	Sink        string
	Table       string // "schema.table", or "" if not applicable
	Position    string // FILE:OFFSET and GTID of the event, or "" if not applicable
	Err         error
	Remedy      string // how to fix it
	Code        string // stable code, used unless Err has its own

	txn event.TxnID // of the change that caused the stop; zero if none did
}

// Transaction returns the transaction or snapshot chunk whose row or statement
// caused the stop. It returns false if the cause is not a particular change.
func (e *StopError) Transaction() (event.TxnID, bool) { return e.txn, e.txn != event.TxnID{} }

// Error returns the problem, its location and the fix.
func (e *StopError) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "destination %s, sink %s: stopped", e.Destination, e.Sink)
	if e.Table != "" {
		fmt.Fprintf(&b, " at table %s", e.Table)
	}
	if e.Position != "" {
		fmt.Fprintf(&b, ", position %s", e.Position)
	}
	fmt.Fprintf(&b, ": %v", e.Err)
	if e.Remedy != "" {
		separator := "; fix: "
		if strings.Contains(b.String(), separator) {
			separator = "; or " // the cause has its own advice
		}
		b.WriteString(separator + e.Remedy)
	}
	return errcode.Code(e.ErrorCode()).Prefix(b.String())
}

// ErrorCode returns the stable code that docs/errors.md lists.
func (e *StopError) ErrorCode() string {
	return string(cmp.Or(errcode.Of(e.Err), errcode.Code(e.Code), errcode.SinkFailed))
}

func stop(code errcode.Code, err error, remedy string) *StopError {
	return &StopError{Code: string(code), Err: err, Remedy: remedy}
}

// Unwrap returns the cause.
func (e *StopError) Unwrap() error { return e.Err }

// ErrDrain is returned by Run and Drain if draining times out before the sink
// confirms all messages. No data is lost: unconfirmed messages are resent at
// the next start.
var ErrDrain = errors.New("bridge: stopped with unconfirmed messages; they are resent at the next start")

// stopAt makes a StopError for an event.
func stopAt(code errcode.Code, e *event.Event, err error, remedy string) *StopError {
	s := &StopError{Code: string(code), Err: err, Remedy: remedy}
	s.locate(e)
	if e.Table != nil {
		s.Table = e.Table.Schema + "." + e.Table.Name
	}
	return s
}

// locate records the event at which the sink stops. The event is also the cause,
// unless the problem is the state of a topic.
func (e *StopError) locate(at *event.Event) {
	e.Position = where(at)
	switch errcode.Code(e.Code) {
	case errcode.SinkPartitionsReduced, errcode.SinkLimitUnknown, errcode.SinkReconcileImpossible, errcode.SinkReconcileLimit:
	default:
		if at.Txn != nil {
			e.txn = at.Txn.ID()
		}
	}
}

// where formats an event's position for display.
func where(e *event.Event) string {
	s := fmt.Sprintf("%s:%d", e.File, e.Start)
	switch snapshot := e.Snapshot(); {
	case snapshot != nil:
		s += " (snapshot " + snapshot.String() + ")"
	case e.Txn != nil && !e.Txn.GTID.IsZero():
		s += " (" + e.Txn.GTID.String() + ")"
	}
	return s
}

// repartitionError reports that a topic's partition count differs from the
// saved one. A replay would route rows differently, so a new epoch begins.
type repartitionError struct {
	topic    string
	was, now int32
}

func (e *repartitionError) Error() string {
	return fmt.Sprintf("topic %s has %d partitions now, %d before", e.topic, e.now, e.was)
}

// heldError reports that the session reached a change it cannot publish. The
// sink received everything before the ordinal, and nothing else.
type heldError struct {
	error
	ordinal int64
}

// late is set if the broker rejected the change, possibly after storing later
// ones. Any run with the same numbering detects all other unpublishable changes
// before sending them.
func (e *heldError) late() bool {
	var large *sink.TooLargeError
	return errors.As(e.error, &large) || errors.Is(e.error, sink.ErrSchemaRejected) || errcode.Of(e.error) == errcode.SinkReplayConflict
}

func (e *heldError) Unwrap() error { return e.error }

// held attributes an error to the change with the given ordinal.
func held(err error, ordinal int64) error {
	var stop *StopError
	var re *repartitionError
	if errors.As(err, &stop) || errors.As(err, &re) {
		return &heldError{err, ordinal}
	}
	return err
}

// ErrUnfinished is wrapped by a StopError when the sink's configuration changed
// while the broker may hold messages after the cursor, and they were not first
// replayed with the old configuration.
var ErrUnfinished = errors.New("the output settings changed while messages after the cursor may already be published")

// permanent is implemented by sink errors that a retry cannot fix.
type permanent interface{ Permanent() bool }

// final returns the error to stop with, or nil if err is worth a retry. It is
// the one place where the bridge decides that.
func (b *Bridge) final(err error) error {
	var stop *StopError
	if errors.As(err, &stop) {
		if stop.Destination == "" {
			c := *stop
			c.Destination, c.Sink = b.o.Destination, b.o.Name
			return &c
		}
		return err
	}
	var p permanent
	if errors.As(err, &p) && p.Permanent() {
		return &StopError{Destination: b.o.Destination, Sink: b.o.Name, Err: err, Remedy: sinkRemedy(err)}
	}
	if errors.Is(err, server.ErrFenced) { // I8
		return &StopError{Destination: b.o.Destination, Sink: b.o.Name, Err: err, Remedy: "another process owns the destination; stop one of the two"}
	}
	for _, e := range []error{server.ErrStopped, server.ErrNotSubscribed, server.ErrUnknownDestination} {
		if errors.Is(err, e) {
			return &StopError{Destination: b.o.Destination, Sink: b.o.Name, Err: err, Remedy: "subscribe and run the sink again"}
		}
	}
	return nil
}

// sinkRemedy returns general advice, unless err is coded and so has its own.
func sinkRemedy(err error) string {
	if errcode.Of(err) != "" {
		return ""
	}
	return "correct the cause, then restart"
}
