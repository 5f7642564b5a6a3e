package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/binlogmq/binlogmq/internal/retry"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/internal/bootclock"
)

// writeTimeout ends a write that keeps failing although the lease is renewed,
// so that the caller can report it.
const writeTimeout = 2 * time.Minute

var errReleased = fmt.Errorf("%w: the lease was released", meta.ErrFenced)

// lease is one period of ownership.
type lease struct {
	s           *Store
	destination string
	epoch       int64
	renewed     atomic.Int64        // boot time at which the last confirmed renewal was sent
	writing     *semaphore.Weighted // writes wait here instead of at the row lock

	ctx context.Context // ends with the lease
	end context.CancelCauseFunc

	asked chan struct{} // closed by the monitor
}

func newLease(s *Store, destination string, epoch int64, renewed time.Duration) *lease {
	l := &lease{s: s, destination: destination, epoch: epoch, writing: semaphore.NewWeighted(1), asked: make(chan struct{})}
	l.ctx, l.end = context.WithCancelCause(context.Background())
	l.renewed.Store(int64(renewed))
	return l
}

func (l *lease) Lost() <-chan struct{}  { return l.ctx.Done() }
func (l *lease) Asked() <-chan struct{} { return l.asked }
func (l *lease) Epoch() int64           { return l.epoch }

func (l *lease) Err() error {
	if l.remaining() <= 0 {
		l.end(fmt.Errorf("%w: the lease (epoch %d) could not be renewed in time", meta.ErrFenced, l.epoch))
	}
	return context.Cause(l.ctx)
}

func (l *lease) remaining() time.Duration {
	return time.Duration(l.renewed.Load()) + l.s.opt.LeaseTimeout*2/3 - bootclock.Now()
}

// extend never revives an expired lease, which may have another owner by now.
func (l *lease) extend(sent time.Duration) {
	if l.Err() == nil && int64(sent) > l.renewed.Load() {
		l.renewed.Store(int64(sent))
	}
}

// watch ends the lease on time, even if nobody calls Err.
func (l *lease) watch() {
	for l.Err() == nil {
		_ = retry.Sleep(l.ctx, l.remaining())
	}
	if err := l.Err(); !errors.Is(err, errReleased) {
		l.s.log.Error("lease lost; stopping destination", "destination", l.destination, "epoch", l.epoch, "error", err)
	}
}

// contradiction returns an error unless row shows this lease. seen is the highest
// revision known before the row was read.
func (l *lease) contradiction(row leaseRow, seen int64) error {
	switch {
	case row.revision < seen:
		return fmt.Errorf("%w: the state went back from revision %d to %d", meta.ErrFenced, seen, row.revision)
	case row.epoch != l.epoch || row.session != l.s.session:
		return fmt.Errorf("%w: the state database no longer shows the lease of epoch %d", meta.ErrFenced, l.epoch)
	}
	return nil
}

// verify ends the lease unless the locked row still shows it.
func (l *lease) verify(locked leaseRow, seen int64) error {
	if err := l.contradiction(locked, seen); err != nil {
		l.end(err)
	}
	return l.Err()
}

// write commits change only if this process is still the owner (I8).
func (l *lease) write(ctx context.Context, change func(c *conn, revision int64) error) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)()
	if err := l.writing.Acquire(ctx, 1); err != nil {
		return cmp.Or(l.Err(), err)
	}
	defer l.writing.Release(1)
	err := l.s.call(ctx, func(c *conn) error {
		return l.s.updateLease(c, l.destination, func(row *leaseRow, seen int64) error {
			if err := l.verify(*row, seen); err != nil {
				return err
			}
			row.revision++
			return change(c, row.revision)
		})
	})
	if err != nil {
		return cmp.Or(l.Err(), err)
	}
	return nil
}

// Release makes one attempt. If it fails, the monitor frees the lease later.
func (l *lease) Release(ctx context.Context) error {
	s := l.s
	l.end(errReleased)
	err := s.attempt(ctx, s.renewTimeout(), func(c *conn) error { return s.free(c, l.destination, l.epoch) })
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leases[l.destination] == l {
		delete(s.leases, l.destination)
	}
	s.pollNow()
	return err
}

func (s *Store) free(c *conn, destination string, epoch int64) error {
	return c.exec("UPDATE {leases} SET session = 0 WHERE {ours} AND destination = %s AND session = %s AND epoch = %s", destination, s.session, epoch)
}

func (s *Store) heldLeases() (held []*lease) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.leases {
		if l != nil {
			held = append(held, l)
		}
	}
	return held
}
