package mysql

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/meta"
)

// Acquire implements meta.Owners. A cluster member offers to run the destination
// and waits until it is assigned.
func (s *Store) Acquire(ctx context.Context, destination string) (meta.Lease, error) {
	if err := validDestination(destination); err != nil {
		return nil, err
	}
	s.Show(destination)
	var loggedTerm int64
	for {
		v := s.currentView()
		if v.err != nil && !temporary(v.err) {
			return nil, v.err
		}
		if row := v.leases[destination]; row.owned && row.session != s.session {
			if row.term != loggedTerm {
				s.log.Info("standing by; another process owns the destination", "destination", destination, "owner", row.node, "epoch", row.term)
				loggedTerm = row.term
			}
		} else if v.isTurn(destination, s.roster.IsLastResort(destination)) || !s.member() {
			l, err := s.TryAcquire(ctx, destination)
			if _, owned := errors.AsType[*meta.OwnedError](err); !owned {
				return l, err
			}
		}
		select {
		case <-v.outdated:
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-s.quit:
			return nil, errClosed
		}
	}
}

// TryAcquire implements meta.Owners. It waits while the database is unavailable.
func (s *Store) TryAcquire(ctx context.Context, destination string) (meta.Lease, error) {
	if err := s.reserve(destination); err != nil {
		return nil, err
	}
	var l *lease
	err := s.call(ctx, func(c *conn) (err error) {
		l, err = s.take(c, destination)
		return err
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		err = errClosed
	}
	if err != nil {
		delete(s.leases, destination)
		return nil, err
	}
	s.leases[destination] = l
	s.wg.Go(l.watch)
	s.pollNow()
	s.log.Info("lease acquired", "destination", destination, "epoch", l.term)
	return l, nil
}

// reserve keeps the monitor from freeing a lease that is just being acquired.
func (s *Store) reserve(destination string) error {
	if err := validDestination(destination); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return errClosed
	}
	if _, held := s.leases[destination]; held {
		return fmt.Errorf("pipeline %s: this process already holds the lease, or has not released it", destination)
	}
	s.leases[destination] = nil
	s.join()
	return nil
}

func (s *Store) take(c *conn, destination string) (*lease, error) {
	if err := s.createTables(c); err != nil {
		return nil, err
	}
	if err := insertLease(c, destination); err != nil {
		return nil, err
	}
	sent, err := s.renew(c, s.offer())
	if err != nil {
		return nil, err
	}
	var term int64
	err = s.updateLease(c, destination, func(row *leaseRow, seen int64) error {
		if row.revision < seen {
			return errors.New("the state went back in time") // retried until the monitor has recorded it
		}
		if row.session != 0 && row.session != s.session {
			owner, alive, err := liveNode(c, row.session)
			if err != nil {
				return err
			}
			if alive {
				return &meta.OwnedError{Destination: destination, Owner: owner, Epoch: row.term, Since: time.Unix(row.acquiredAt, 0)}
			}
		}
		if s.member() {
			if err := requireRecovered(c, destination, *row); err != nil {
				return err
			}
			row.rollbackRevision = 0
		}
		row.term++
		row.revision++
		row.session, row.acquiredAt, term = s.session, time.Now().Unix(), row.term
		return nil
	})
	if err != nil {
		return nil, err
	}
	return newLease(s, destination, term, sent), nil
}

func validDestination(name string) error {
	return meta.Identity{Destination: name, Client: "x"}.Validate()
}
