package zookeeper

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/meta/internal/bootclock"
	leasestate "github.com/binlogmq/binlogmq/meta/internal/lease"
)

// owner is what the owner node says. Only people and error messages read it.
type owner struct {
	Node  string    `json:"node"`
	Epoch int64     `json:"epoch"`
	Since time.Time `json:"since"`
}

// lease is one period of ownership.
type lease struct {
	*leasestate.State
	s           *Store
	destination string
	term        int64
	version     int32 // of the term's node; the owner node has version 0
	wg          sync.WaitGroup
}

func newLease(s *Store, destination string, term int64, version int32, sent time.Duration) *lease {
	state := leasestate.New(sent, leasestate.Options{
		TTL: s.hold,
		Expired: func(age, ttl time.Duration) error {
			return fmt.Errorf("%w: the lease (epoch %d) was last renewed %v ago and expired after %v",
				meta.ErrFenced, term, age.Round(time.Millisecond), ttl)
		},
		OnLoss: func(err error) {
			s.log.Error("lease lost; stopping destination", "destination", destination, "epoch", term, "error", err)
		},
	})
	return &lease{State: state, s: s, destination: destination, term: term, version: version}
}

// ask requests that the holder release the lease gracefully.
func (l *lease) ask(why string) {
	if l.Ask() {
		l.s.log.Info("handing over destination", "destination", l.destination, "epoch", l.term, "reason", why)
	}
}

func (l *lease) isAsked() bool {
	select {
	case <-l.Asked():
		return true
	default:
		return false
	}
}

// Epoch implements meta.Lease.
func (l *lease) Epoch() int64 { return l.term }

// do executes ops only if the lease is still held, which also confirms the
// lease. Errors from ops are returned unchanged.
func (l *lease) do(ctx context.Context, ops []any) error {
	if err := l.Err(); err != nil {
		return err
	}
	sent := bootclock.Now()
	failed, err := l.s.multi(ctx, append([]any{
		&zk.CheckVersionRequest{Path: l.s.owner(l.destination), Version: 0},
		&zk.CheckVersionRequest{Path: l.s.termPath(l.destination), Version: l.version},
	}, ops...)...)
	switch {
	case err == nil, failed >= 2:
		l.Renew(sent)
		return err
	case failed >= 0: // I8
		l.End(fmt.Errorf("%w: ZooKeeper refused the lease of epoch %d: %w", meta.ErrFenced, l.term, err))
		return l.Err()
	}
	return err
}

// heartbeat renews the lease until it ends.
func (l *lease) heartbeat() {
	ctx := l.Context()
	pause := l.s.hold() / 4 // S/6
	for {
		if l.s.sleep(ctx, pause) != nil {
			return
		}
		pause = l.s.hold() / 4
		if err := l.do(ctx, nil); err != nil {
			pause /= 4 // unreachable: the client is trying another server
		}
	}
}

// Release implements meta.Lease.
func (l *lease) Release(ctx context.Context) error {
	if v := l.s.canal; v != nil && l.Err() == nil {
		short, cancel := context.WithTimeout(ctx, l.s.hold()/4)
		v.writeCursors(short, l.destination) // final write; nothing else waits for it
		cancel()
	}
	l.End(leasestate.ErrReleased)
	l.wg.Wait()
	l.s.mu.Lock()
	if l.s.leases[l.destination] == l {
		delete(l.s.leases, l.destination)
	}
	l.s.mu.Unlock()
	if v := l.s.canal; v != nil {
		v.hide(ctx, l)
	}
	at := l.s.owner(l.destination)
	// The term keeps this from touching a later owner.
	_, err := l.s.multi(ctx,
		&zk.CheckVersionRequest{Path: l.s.termPath(l.destination), Version: l.version},
		&zk.DeleteRequest{Path: at, Version: 0})
	if err == nil || errors.Is(err, zk.ErrNoNode) || errors.Is(err, zk.ErrBadVersion) {
		return nil
	}
	return fmt.Errorf("pipeline %s: its lease lasts until the session expires: %w", l.destination, l.s.explain(err, at))
}

// Acquire implements meta.Owners. It waits for another owner, for this process's turn where it shares destinations with
// others, and while ZooKeeper is unreachable.
func (s *Store) Acquire(ctx context.Context, destination string) (meta.Lease, error) {
	if s.balance != nil {
		s.balance.offer(destination)
	}
	told := ""
	waiting := func(by string, term int64) {
		if told != by {
			s.log.Info("standing by; another process owns the destination", "destination", destination, "owner", by, "epoch", term)
			told = by
		}
	}
	for {
		var turned <-chan struct{}
		if s.balance != nil {
			mine, by, changed := s.balance.turn(destination)
			if !mine {
				if by.Node != "" {
					waiting(by.Node, by.Epoch)
				}
				if err := s.await(ctx, s.opt.SessionTimeout.Value(), changed, nil); err != nil {
					return nil, err
				}
				continue
			}
			turned = changed
		}
		l, changed, err := s.try(ctx, destination)
		if err == nil {
			s.tries.Succeeded()
			return l, nil
		}
		var owned *meta.OwnedError
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.As(err, &owned):
			waiting(owned.Owner, owned.Epoch)
			if err := s.await(ctx, s.opt.SessionTimeout.Value(), changed, turned); err != nil {
				return nil, err
			}
		case unreachable(err), errors.Is(err, errLater):
			s.tries.Failed(s.log, "failed to acquire lease; retrying", s.explain(err, s.root), "destination", destination)
			if err := s.sleep(ctx, s.opt.SessionTimeout.Value()/20); err != nil {
				return nil, err
			}
		default:
			return nil, fmt.Errorf("pipeline %s: %w", destination, err)
		}
	}
}

// await waits until one of two channels reports a change, for at most d.
func (s *Store) await(ctx context.Context, d time.Duration, one, other <-chan struct{}) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-one:
	case <-other:
	case <-t.C:
	case <-ctx.Done():
		return ctx.Err()
	case <-s.quit:
		return errClosed
	}
	return nil
}

// TryAcquire implements meta.Owners. It waits while ZooKeeper is unreachable.
func (s *Store) TryAcquire(ctx context.Context, destination string) (meta.Lease, error) {
	for {
		l, _, err := s.try(ctx, destination)
		if err == nil {
			return l, nil
		}
		if !unreachable(err) && !errors.Is(err, errLater) {
			return nil, err
		}
		if serr := s.sleep(ctx, s.opt.SessionTimeout.Value()/20); serr != nil {
			return nil, fmt.Errorf("pipeline %s: %w (%w)", destination, err, serr)
		}
	}
}

// errLater means that another process won part of the race. The next attempt
// sees the result.
var errLater = errors.New("the owner is changing")

// try acquires the destination if it has no owner. Otherwise changed is closed
// or signaled when that may have changed.
func (s *Store) try(ctx context.Context, destination string) (_ *lease, changed <-chan struct{}, err error) {
	if err := (meta.Identity{Destination: destination, Client: "x"}).Validate(); err != nil {
		return nil, nil, err
	}
	s.mu.Lock()
	held := s.leases[destination]
	s.taking[destination] = true
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.taking, destination)
	}()
	if held != nil {
		return nil, nil, errors.New("this process already holds the lease, or has not released it")
	}
	if err := s.authenticate(ctx); err != nil {
		return nil, nil, s.explain(err, s.root)
	}
	if err := s.ensure(ctx, s.subscriptions(destination), s.acl); err != nil {
		return nil, nil, err
	}
	ownerAt, termAt := s.owner(destination), s.termPath(destination)
	last, err := s.get(ctx, termAt)
	if errors.Is(err, zk.ErrNoNode) {
		_, err = call(ctx, s, func() (string, error) { return s.conn.Create(termAt, []byte("0"), 0, s.acl) })
		if err == nil || errors.Is(err, zk.ErrNodeExists) {
			last, err = s.get(ctx, termAt)
		}
	}
	if err != nil {
		return nil, nil, s.explain(err, termAt)
	}
	n, err := strconv.ParseInt(string(last.data), 10, 64)
	if err != nil || n < 0 {
		return nil, nil, errcode.StateCorrupt.Errorf("ZooKeeper node %s holds %.40q, not a lease epoch", termAt, last.data).
			WithFix("set it to the highest epoch in the logs")
	}
	term := n + 1
	text, err := json.Marshal(owner{Node: s.opt.Node, Epoch: term, Since: time.Now().UTC()})
	if err != nil {
		return nil, nil, err
	}
	sent := bootclock.Now()
	failed, err := s.multi(ctx,
		&zk.CreateRequest{Path: ownerAt, Data: text, Acl: s.acl, Flags: zk.FlagEphemeral},
		&zk.SetDataRequest{Path: termAt, Data: strconv.AppendInt(nil, term, 10), Version: last.stat.Version})
	switch {
	case err == nil:
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.closed {
			return nil, nil, errClosed
		}
		l := newLease(s, destination, term, last.stat.Version+1, sent)
		s.leases[destination] = l
		l.wg.Go(l.heartbeat)
		l.wg.Go(l.Watch)
		s.hub.pokeAll()
		s.log.Info("lease acquired", "destination", destination, "epoch", l.term)
		return l, nil, nil
	case failed == 1 && errors.Is(err, zk.ErrBadVersion):
		return nil, nil, errLater
	case failed == 0 && errors.Is(err, zk.ErrNodeExists):
		return s.look(ctx, destination, last.stat.Version)
	}
	return nil, nil, s.explain(err, ownerAt)
}

// clean removes the remains of a lease whose release failed. They would block
// other processes until the session ends.
func (s *Store) clean(ctx context.Context, destination string) error {
	// Read this first, so that a lease acquired concurrently makes look fail.
	last, err := s.get(ctx, s.termPath(destination))
	if err != nil {
		return s.explain(err, s.termPath(destination))
	}
	s.mu.Lock()
	used := s.leases[destination] != nil || s.taking[destination]
	s.mu.Unlock()
	if used {
		return nil
	}
	if _, _, err := s.look(ctx, destination, last.stat.Version); !errors.Is(err, errLater) && !errors.As(err, new(*meta.OwnedError)) {
		return err
	}
	return nil
}

// look returns the destination's owner. It removes the remains of this
// session's earlier lease.
func (s *Store) look(ctx context.Context, destination string, version int32) (*lease, <-chan struct{}, error) {
	at := s.owner(destination)
	n, changed, err := s.watched(ctx, at)
	switch {
	case errors.Is(err, zk.ErrNoNode):
		return nil, nil, errLater
	case err != nil:
		return nil, nil, s.explain(err, at)
	case n.stat.EphemeralOwner == s.conn.SessionID():
		// An answer was lost, or a lease that could not be proven; nothing of ours writes on its strength.
		_, err := s.multi(ctx, &zk.CheckVersionRequest{Path: s.termPath(destination), Version: version}, &zk.DeleteRequest{Path: at, Version: 0})
		if err != nil && !errors.Is(err, zk.ErrNoNode) && !errors.Is(err, zk.ErrBadVersion) {
			return nil, nil, s.explain(err, at)
		}
		return nil, nil, errLater
	}
	o := parseOwner(n.data)
	return nil, changed, &meta.OwnedError{Destination: destination, Owner: o.Node, Epoch: o.Epoch, Since: o.Since}
}

// parseOwner reads an owner's node, which is for people only.
func parseOwner(data []byte) owner {
	var o owner
	if json.Unmarshal(data, &o) != nil || o.Node == "" {
		return owner{Node: "an unknown process"}
	}
	return o
}
