package engine

import (
	"errors"
	"time"

	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// retryRefused retries the destinations that a refused login has stopped.
func (e *Engine) retryRefused() {
	for _, s := range e.supervisors() {
		if now := s.observe(); now.phase == failed && errors.As(now.err, new(*mysqldial.Refusal)) {
			s.retry.trigger()
		}
	}
}

// statusText is errcode.Text, and says when a refused login is tried again. The error itself
// does not, because it may also end a command or the process.
func statusText(err error) string {
	refusal, paused := errors.AsType[*mysqldial.Refusal](err)
	if !paused {
		return errcode.Text(err)
	}
	next := "; the next attempt is due now"
	if time.Now().Before(refusal.NextAttempt) {
		next = "; the next attempt is at " + refusal.NextAttempt.UTC().Format(time.RFC3339)
	}
	m := errcode.Flatten(err)
	m.Problem += next
	return m.Error()
}
