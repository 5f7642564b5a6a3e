// Package outage decides what a failing broker, source or state store may log.
//
// An operation that is retried reports each failure and its next success to a [Retry]. Failures are
// not warnings until they have lasted for a few seconds. The outage then logs its start, at most one
// reminder per error code and minute, and its end with the duration.
//
// Many operations fail in one outage, so all whose loggers derive from one [Limit] share these lines.
// An outage that ends in a [Failover] also shares its warning with that.
package outage

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const (
	grace            = 5 * time.Second // outlasts a leader election
	reminderInterval = time.Minute
)

// Retry follows the failures of one operation. The zero value is ready, and it is safe for concurrent use.
type Retry struct {
	failing atomic.Bool // makes a success cheap

	mu      sync.Mutex
	log     *slog.Logger
	since   time.Time // of the first consecutive failure
	noted   time.Time // of the last line about a brief failure
	limiter *limiter
	service *service // nil until the failures have outlasted grace
}

// Failed reports a failure that will be retried. message and args are those of the log line.
func (r *Retry) Failed(log *slog.Logger, message string, err error, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if !r.failing.Swap(true) {
		r.since = now
	}
	args = append(args, "error", errcode.Line(err))
	lasted := now.Sub(r.since)
	switch {
	case lasted >= grace && r.admit(log, errcode.Of(err)):
		log.Warn(message, append(args, "failing_for", lasted.Round(time.Second))...)
	case lasted < grace && now.Sub(r.noted) >= reminderInterval:
		r.noted = now
		log.Info(message, args...)
	default:
		log.Debug(message, args...)
	}
}

func (r *Retry) admit(log *slog.Logger, code errcode.Code) bool {
	if r.service == nil {
		h := handlerOf(log)
		r.log = log
		r.limiter = h.limiter
		r.service = new(h.scope.atFault(code))
	}
	return r.limiter.admit(*r.service, code)
}

// Succeeded ends the failures, if there were any. An operation that gives up does not call it.
func (r *Retry) Succeeded() {
	if !r.failing.Load() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failing.Store(false)
	if r.service != nil && r.limiter.end(*r.service) {
		r.log.Info("outage ended", "service", r.service.kind, "duration", time.Since(r.since).Round(time.Second))
	}
	r.service = nil
}

// Report is Succeeded for a nil error, and otherwise Failed.
func (r *Retry) Report(log *slog.Logger, message string, err error, args ...any) {
	if err == nil {
		r.Succeeded()
	} else {
		r.Failed(log, message, err, args...)
	}
}
