package snapshotter

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
)

// errLater keeps a call waiting until the stream has advanced.
var errLater = errors.New("the stream has not reached the position")

// call is work for the goroutine that reads the binlog.
type call struct {
	ctx  context.Context
	run  func(*Stream) error
	done chan error
}

// callQueue passes calls to the current Stream.
type callQueue struct {
	nonempty atomic.Bool

	mu    sync.Mutex
	calls []call
	wake  func() // interrupts the wait for binlog events; nil without a Stream
}

// do runs f between two transactions and returns its error. If ctx ends first, f
// may still be running.
func (q *callQueue) do(ctx context.Context, f func(*Stream) error) error {
	select {
	case err := <-q.post(ctx, f):
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (q *callQueue) post(ctx context.Context, f func(*Stream) error) <-chan error {
	done := make(chan error, 1)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.calls = append(q.calls, call{ctx, f, done})
	q.nonempty.Store(true)
	if q.wake != nil {
		q.wake()
	}
	return done
}

func (q *callQueue) take() []call {
	if !q.nonempty.Load() {
		return nil
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	calls := q.calls
	q.calls = nil
	q.nonempty.Store(false)
	return calls
}

// handOver sets the wake function and returns unfinished calls to the queue.
func (q *callQueue) handOver(wake func(), unfinished []call) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.wake, q.calls = wake, append(unfinished, q.calls...)
	q.nonempty.Store(len(q.calls) > 0)
}
