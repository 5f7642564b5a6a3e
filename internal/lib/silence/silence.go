// Package silence limits how long work may go without progress, instead of how long it
// may take. Use it for work that grows with the number of tables, files or topics.
package silence

import (
	"context"
	"fmt"
	"time"
)

// Limit is like context.WithTimeout, but each call of [Progress] restarts the timeout.
// When it expires, the context's error wraps context.DeadlineExceeded.
func Limit(parent context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	end, cancel := context.WithCancelCause(parent)
	c := &limited{Context: parent, end: end, timeout: timeout}
	c.timer = time.AfterFunc(timeout, func() { cancel(expired(timeout)) })
	return c, func() {
		cancel(nil)
		c.timer.Stop()
	}
}

// Progress restarts all limits of ctx. Do not call it for an attempt that will be
// repeated, or the repetitions never end.
func Progress(ctx context.Context) {
	if c, ok := ctx.Value(limitKey{}).(*limited); ok && c.end.Err() == nil {
		c.timer.Reset(c.timeout)
		Progress(c.Context)
	}
}

type limitKey struct{}

// limited embeds its parent and not end, so that derived contexts get their error from Err.
type limited struct {
	context.Context
	end     context.Context
	timeout time.Duration
	timer   *time.Timer
}

func (c *limited) Done() <-chan struct{} { return c.end.Done() }

func (c *limited) Err() error {
	err := c.end.Err()
	if cause, ok := context.Cause(c.end).(expired); ok {
		return cause
	}
	return err
}

func (c *limited) Value(key any) any {
	if key == (limitKey{}) {
		return c
	}
	return c.Context.Value(key)
}

type expired time.Duration

func (e expired) Error() string {
	return fmt.Sprintf("timed out after %v without progress", time.Duration(e))
}

func (expired) Unwrap() error { return context.DeadlineExceeded }
