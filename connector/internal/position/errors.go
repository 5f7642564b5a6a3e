package position

import (
	"errors"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/event"
)

// behindError is a lost position that the server may still receive by replication.
type behindError struct {
	error
	missing event.GTIDSet
}

func (e *behindError) Unwrap() error { return e.error }

// gapError is a lost position after which known transactions are not in the binlog.
type gapError struct {
	error
	missing event.GTIDSet
}

func (e *gapError) Unwrap() error { return e.error }

// Gap returns the unread transactions that the server has executed but cannot send, if they
// are the cause of err.
func Gap(err error) event.GTIDSet {
	if gap, ok := errors.AsType[*gapError](err); ok {
		return gap.missing
	}
	return event.GTIDSet{}
}

// IsLost reports whether a server lacks a position. Another one may have it.
func IsLost(err error) bool {
	lacks := errors.Is(err, event.ErrNoPosition) || errors.Is(err, event.ErrPurged)
	return lacks && !errors.Is(err, event.ErrAnotherServer)
}

// withoutServerError ignores a refused dump, whose cause the stream reports if it matters.
func withoutServerError(err error) error {
	if _, refused := errors.AsType[*binlog.ServerError](err); refused {
		return nil
	}
	return err
}

// movedError means that a position without GTIDs continues on the new server, at the
// result of [Binlog.Translate]. It matches event.ErrAnotherServer.
type movedError struct{ error }

func (e *movedError) Unwrap() []error { return []error{e.error, event.ErrAnotherServer} }

// IsBehind reports whether the server may still receive the position by replication.
func IsBehind(err error) bool {
	_, behind := errors.AsType[*behindError](err)
	return behind
}
