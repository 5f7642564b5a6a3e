package bridge

import (
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/server"
	"github.com/binlogmq/binlogmq/sink"
)

// stop returns a stop whose cause is not the change that meets it.
func stop(code errcode.Code, err error, remedy string) *encode.StopError {
	return encode.GeneralStop(code, err, remedy)
}

// ErrDrain is returned by Run and Drain if draining times out before the sink
// confirms all messages. No data is lost: unconfirmed messages are resent at
// the next start.
var ErrDrain = errors.New("bridge: stopped with unconfirmed messages; they are resent at the next start")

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
	return errors.As(e.error, new(*sink.TooLargeError)) || errors.Is(e.error, sink.ErrSchemaRejected) || errcode.Of(e.error) == errcode.SinkReplayConflict
}

func (e *heldError) Unwrap() error { return e.error }

// held attributes an error to the change with the given ordinal.
func held(err error, ordinal int64) error {
	if errors.As(err, new(*encode.StopError)) || errors.As(err, new(*repartitionError)) {
		return &heldError{err, ordinal}
	}
	return err
}

// ErrUnfinished is wrapped by a StopError when the sink's configuration changed
// while the broker may hold messages after the cursor, and they were not first
// replayed with the old configuration.
var ErrUnfinished = errors.New("the output settings changed while messages after the saved position may already be published")

// permanent is implemented by sink errors that a retry cannot fix.
type permanent interface{ Permanent() bool }

// final returns the error to stop with, or nil if err is worth a retry. It is
// the one place where the bridge decides that.
func (o *Options) final(err error) error {
	if stop, ok := errors.AsType[*encode.StopError](err); ok {
		if stop.Destination == "" {
			c := *stop
			c.Destination, c.Sink = o.Destination, o.Name
			return &c
		}
		return err
	}
	var p permanent
	if errors.As(err, &p) && p.Permanent() {
		return &encode.StopError{Destination: o.Destination, Sink: o.Name, Err: err, Fix: sinkRemedy(err)}
	}
	if errors.Is(err, server.ErrFenced) { // I8
		return &encode.StopError{Destination: o.Destination, Sink: o.Name, Err: err, Fix: "another process owns the pipeline; stop one of the two"}
	}
	for _, e := range []error{server.ErrStopped, server.ErrNotSubscribed, server.ErrUnknownDestination} {
		if errors.Is(err, e) {
			return &encode.StopError{Destination: o.Destination, Sink: o.Name, Err: err, Fix: "subscribe and run the sink again"}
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
