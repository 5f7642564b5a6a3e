package kafka

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// quickAttempts is how often a normally brief condition is retried without backoff.
const quickAttempts = 50

// attempts counts and paces the consecutive failures of one operation.
type attempts struct {
	n       int
	backoff retry.Backoff
}

// next counts a failure and returns the delay before the next attempt.
func (a *attempts) next() time.Duration {
	a.n++
	a.backoff.Min, a.backoff.Max = 5*time.Millisecond, 2*time.Second
	return a.backoff.Next()
}

// nextQuick is next, but retries almost at once if the cause is normally brief.
func (a *attempts) nextQuick(brief bool) time.Duration {
	if !brief || a.n >= quickAttempts {
		return a.next()
	}
	a.n++
	return time.Millisecond
}

// wait counts a failure and sleeps until the next attempt.
func (a *attempts) wait(ctx context.Context) error { return retry.Sleep(ctx, a.next()) }

// shouldLog selects occurrences 1, 2, 4, 8 and so on.
func shouldLog(n int) bool { return n&(n-1) == 0 }

// retrier repeats requests outside a session, and tracks their errors for Status.
// It is safe for concurrent use.
type retrier struct {
	log   *slog.Logger
	count atomic.Int64 // all retries of the sink, including those of sessions

	// The log treats the sink as one operation, which fails until all its parts work again.
	tries           outage.Retry
	sessionTroubled atomic.Bool

	mu    sync.Mutex
	waits map[*attempts]error // operations that are being retried
}

// err returns the error of any operation that is being retried.
func (r *retrier) err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, err := range r.waits {
		return err
	}
	return nil
}

// failed reports a failure that will be retried.
func (r *retrier) failed(operation string, err error) {
	r.tries.Failed(r.log, "kafka: request failed; retrying", err, "operation", operation)
}

// succeeded ends the sink's outage, unless another operation is still failing.
func (r *retrier) succeeded() {
	if !r.sessionTroubled.Load() && r.err() == nil {
		r.tries.Succeeded()
	}
}

// reportWait shows err in Status for the operation that a paces. nil clears it.
func (r *retrier) reportWait(a *attempts, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		delete(r.waits, a)
	} else {
		r.waits[a] = err
	}
}

// do calls f until it succeeds, it fails permanently or ctx ends.
func (r *retrier) do(ctx context.Context, operation string, f func() error) error {
	var tries attempts
	defer r.reportWait(&tries, nil)
	for {
		err := f()
		if err == nil {
			r.reportWait(&tries, nil)
			r.succeeded()
		}
		if again, _ := repeatable(err); !again {
			return err
		}
		if ctx.Err() == nil {
			r.count.Add(1)
			r.reportWait(&tries, err)
			r.failed(operation, err)
		}
		if end := tries.wait(ctx); end != nil {
			return fmt.Errorf("%w (last error: %w)", end, err)
		}
	}
}
