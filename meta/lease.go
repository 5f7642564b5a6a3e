package meta

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Lease is this process's ownership of one destination (I8). It is safe for concurrent use.
type Lease interface {
	// Err returns nil while this process provably owns the destination, and
	// ErrFenced forever after. It is cheap: call it before each connect, send
	// and save.
	Err() error

	// Lost is closed when the lease ends.
	Lost() <-chan struct{}

	// Asked is closed to request a handover: the owner should drain, save and
	// release. It is nil if the store never requests one.
	Asked() <-chan struct{}

	// Epoch returns the lease's term, which increases with each owner. It is 0 for
	// single-process stores.
	Epoch() int64

	// Release lets another process acquire the destination immediately. All
	// writers must have stopped. Call it even after the lease is lost.
	Release(ctx context.Context) error
}

// Owners grants leases.
type Owners interface {
	// Acquire waits for the lease, until ctx ends or a permanent error occurs.
	Acquire(ctx context.Context, destination string) (Lease, error)

	// TryAcquire is Acquire without waiting for another owner: then the error is an *OwnedError.
	TryAcquire(ctx context.Context, destination string) (Lease, error)
}

// OwnedError reports that another process owns the destination.
type OwnedError struct {
	Destination string
	Owner       string    // how the owner names itself
	Epoch       int64     // the term of its lease
	Since       time.Time // when it took the lease; zero when not known
}

func (e *OwnedError) Error() string { return e.Unwrap().Error() }

// Unwrap returns the error's code, problem and fix.
func (e *OwnedError) Unwrap() error {
	return errcode.StateInUse.Errorf("pipeline %s is owned by %s (epoch %d)", e.Destination, e.Owner, e.Epoch).
		WithFix("use `binlogmq recover`, which works while it runs; this command needs a pipeline that runs on no node")
}

// Is matches ErrFenced.
func (e *OwnedError) Is(target error) bool { return target == ErrFenced }

// Sole is the Lease of a store that only one process can open at a time.
type Sole struct {
	once sync.Once
	lost chan struct{}
}

var errReleased = fmt.Errorf("%w: the lease was released", ErrFenced)

// NewSole returns a lease that lasts until it is released.
func NewSole() *Sole { return &Sole{lost: make(chan struct{})} }

// Err implements Lease.
func (l *Sole) Err() error {
	select {
	case <-l.lost:
		return errReleased
	default:
		return nil
	}
}

// Lost implements Lease.
func (l *Sole) Lost() <-chan struct{} { return l.lost }

// Asked implements Lease.
func (l *Sole) Asked() <-chan struct{} { return nil }

// Epoch implements Lease.
func (l *Sole) Epoch() int64 { return 0 }

// Release implements Lease.
func (l *Sole) Release(context.Context) error {
	l.once.Do(func() { close(l.lost) })
	return nil
}

// SoleOwners is Owners for stores that only one process can open at a time. The zero value is ready.
type SoleOwners struct {
	mu   sync.Mutex
	held map[string]*Sole
}

var errHeld = errors.New("this process already holds the lease")

// Acquire implements Owners.
func (s *SoleOwners) Acquire(ctx context.Context, destination string) (Lease, error) {
	return s.TryAcquire(ctx, destination)
}

// TryAcquire implements Owners.
func (s *SoleOwners) TryAcquire(_ context.Context, destination string) (Lease, error) {
	if err := validDestination(destination); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.held[destination]; l != nil && l.Err() == nil {
		return nil, fmt.Errorf("pipeline %s: %w", destination, errHeld)
	}
	if s.held == nil {
		s.held = make(map[string]*Sole)
	}
	l := NewSole()
	s.held[destination] = l
	return l, nil
}
