package snapshotter

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// errInvalidated means that the stream cannot identify a chunk's stale rows.
var errInvalidated = errors.New("the chunk must be read again")

func invalidated(reason string) error { return fmt.Errorf("%w: %s", errInvalidated, reason) }

var errDisconnected = invalidated("the source connection was lost")

// quietAttempts is how often an expected failure recurs before it is reported.
const quietAttempts = 5

// failure tracks consecutive errors of one table or activity.
type failure struct {
	count    int
	backoff  retry.Backoff
	minDelay time.Duration
	retryAt  time.Time
	err      error // the error to report; nil while it looks harmless

	took  time.Duration // of the last attempt
	stale bool          // the last attempt was made in an earlier turn
}

// blocks reports whether the failure is reported and has had its retry for now.
func (f *failure) blocks() bool { return f.err != nil && (!f.stale || !f.due()) }

// inherited returns the failure for the next turn.
func (f failure) inherited() failure {
	f.stale = true
	return f
}

func (f *failure) due() bool { return !time.Now().Before(f.retryAt) }

// recordFailure logs an error of the given request and schedules the next attempt.
func (r *Runner) recordFailure(f *failure, err error, request string, log *slog.Logger) {
	if !f.due() {
		return // a parallel read has reported the same trouble
	}
	f.count++
	f.stale = false
	f.backoff.Min, f.backoff.Max = 50*time.Millisecond, 15*time.Second
	delay := f.backoff.Next()
	level := slog.LevelWarn
	message := "" // stays empty for an outage
	reread := errors.Is(err, errInvalidated) || errors.Is(err, tableread.ErrYielded) || errors.Is(err, tableread.ErrRevoked)
	err = r.Classify(err)
	var stop *binlog.StopError
	switch {
	case reread && f.count < quietAttempts:
		level, message = slog.LevelInfo, "rereading snapshot chunk"
	case reread:
		message = "snapshot chunk is repeatedly invalidated"
	case errors.As(err, &stop):
		stop = new(*stop)
		if request != "" { // without an ID, the command cancels the whole queue
			stop.Fix = strings.Replace(stop.Fix, tableread.CancelCommand, errcode.Command("snapshot cancel", "", "--id", request, "--destination", stop.Destination), 1)
		}
		err = stop
		fallthrough
	case mysqldial.ServerCode(err) != 0 && !tableread.Transient(err) && f.count >= quietAttempts:
		delay, message = r.blockedDelay, "snapshot blocked; streaming continues"
	case f.count <= r.Limits.Workers: // each worker may have found a lost connection
		level, message = slog.LevelInfo, "retrying snapshot chunk"
	}
	delay = max(delay, f.minDelay)
	f.retryAt = time.Now().Add(delay)
	if level == slog.LevelInfo {
		log.Info(message, "error", err, "retry_in", delay)
		return
	}
	f.err = err
	if message == "" {
		r.tries.Failed(log, "snapshot chunk failed; retrying", err, "retry_in", delay)
		return
	}
	log.Warn(message, "error", err, "retry_in", delay)
}

func (r *Runner) fatal(code errcode.Code, what, remedy string) error {
	return &binlog.StopError{Code: code, Destination: r.Destination, Problem: what, Fix: remedy}
}
