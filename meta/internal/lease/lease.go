// Package lease tracks a lease on the owner's side. The owner stops at a local
// deadline, before the store can grant the lease to another process, so that a
// destination has one owner (I8). Each store renews and fences in its own way.
package lease

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/internal/bootclock"
)

// ErrReleased ends a lease that its owner gave up. Any other cause is a loss.
var ErrReleased = fmt.Errorf("%w: the lease was released", meta.ErrFenced)

// Options holds what differs between stores.
type Options struct {
	// TTL returns how long the lease lasts after a renewal was sent. It is a
	// function because ZooKeeper can grant another timeout on each connection.
	TTL func() time.Duration

	// Expired returns the error for a lease whose last renewal is age old.
	Expired func(age, ttl time.Duration) error

	// OnLoss, if set, is called once by the goroutine that ends the lease, unless
	// the lease was released. It must not call Err or End.
	OnLoss func(error)
}

// State implements the Err, Lost and Asked methods of meta.Lease. It is safe for
// concurrent use. All points in time come from bootclock.Now.
type State struct {
	opt     Options
	renewed atomic.Int64 // when the last confirmed renewal was sent

	ctx     context.Context
	cancel  context.CancelCauseFunc
	endOnce sync.Once

	asked   chan struct{}
	askOnce sync.Once
}

// New returns the state of a lease whose acquisition was sent at the given time.
func New(sent time.Duration, opt Options) *State {
	s := &State{opt: opt, asked: make(chan struct{})}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	s.renewed.Store(int64(sent))
	return s
}

// Err returns why the lease ended, or nil. It reads the clock itself, because
// timers fire late after the process was frozen or the system suspended.
func (s *State) Err() error {
	if ttl, age := s.opt.TTL(), s.age(); age >= ttl {
		s.End(s.opt.Expired(age, ttl))
	}
	return context.Cause(s.ctx)
}

func (s *State) age() time.Duration { return bootclock.Now() - time.Duration(s.renewed.Load()) }

// Renew records a confirmed renewal. It counts from when the request was sent,
// because the store's timeout cannot have started earlier. It never shortens a
// lease or revives one that has ended.
func (s *State) Renew(sent time.Duration) {
	for {
		old := s.renewed.Load()
		if int64(sent) <= old || s.renewed.CompareAndSwap(old, int64(sent)) {
			return
		}
	}
}

// End ends the lease. The first cause is kept.
func (s *State) End(cause error) {
	s.endOnce.Do(func() {
		s.cancel(cause)
		if s.opt.OnLoss != nil && !errors.Is(cause, ErrReleased) {
			s.opt.OnLoss(cause)
		}
	})
}

// Watch returns when the lease has ended. It ends the lease at its deadline, so
// that Lost is closed even if nobody calls Err.
func (s *State) Watch() {
	for s.Err() == nil {
		_ = retry.Sleep(s.ctx, s.opt.TTL()-s.age())
	}
}

// Context returns a context that ends with the lease.
func (s *State) Context() context.Context { return s.ctx }

// Lost is closed when the lease ends.
func (s *State) Lost() <-chan struct{} { return s.ctx.Done() }

// Ask requests a graceful handover and reports whether this is the first request.
func (s *State) Ask() (first bool) {
	s.askOnce.Do(func() {
		close(s.asked)
		first = true
	})
	return first
}

// Asked is closed by Ask.
func (s *State) Asked() <-chan struct{} { return s.asked }
