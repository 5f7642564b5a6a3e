package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/binlogmq/binlogmq/internal/lib/cancelable"
	"github.com/binlogmq/binlogmq/meta"
)

// Server delivers its destinations' events to subscriptions. It is safe for
// concurrent use.
type Server struct {
	opts  Options
	store meta.Store
	log   *slog.Logger

	ctx      context.Context // ends with Stop
	cancel   context.CancelFunc
	wg       sync.WaitGroup // the saver
	saveWake chan struct{}

	mu           sync.RWMutex // taken before any destination's mu
	stopped      bool
	destinations map[string]*destination
}

// New returns a server without destinations. Stop ends it.
func New(opts Options) *Server {
	s := &Server{opts: opts, store: opts.Meta, log: opts.Logger, saveWake: make(chan struct{}, 1), destinations: make(map[string]*destination)}
	if s.store == nil {
		s.store = &meta.Memory{}
	}
	s.log = cmp.Or(s.log, slog.New(slog.DiscardHandler))
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.wg.Go(s.saver)
	return s
}

// AddDestination registers a destination. Reading begins after Start, once a
// subscription is connected.
func (s *Server) AddDestination(name string, src Source, opts DestinationOptions) error {
	if err := (Identity{Destination: name, Client: "x"}).Validate(); err != nil {
		return err
	}
	opts.CatchUpReaders = cmp.Or(opts.CatchUpReaders, DefaultCatchUpReaders)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return ErrStopped
	}
	if s.destinations[name] != nil {
		return fmt.Errorf("pipeline %s exists already", name)
	}
	d := &destination{s: s, name: name, src: src, opts: opts, account: opts.Budget.Open(), ctl: cancelable.NewMutex(), core: newCore(name, opts.RingEvents, opts.RingBytes)}
	d.ctx, d.cancel = context.WithCancel(s.ctx)
	s.destinations[name] = d
	return nil
}

func (s *Server) destination(name string) (*destination, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.stopped {
		return nil, ErrStopped
	}
	d := s.destinations[name]
	if d == nil {
		return nil, fmt.Errorf("%w: %q", ErrUnknownDestination, name)
	}
	return d, nil
}

// all returns the destinations, sorted by name.
func (s *Server) all() []*destination {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.SortedFunc(maps.Values(s.destinations), func(a, b *destination) int { return cmp.Compare(a.name, b.name) })
}

// Start enables reading a destination as soon as a subscription is connected.
// Reading begins at the oldest connected cursor, so subscribe all known
// subscriptions first. A later one with an older cursor needs a catch-up
// reader.
func (s *Server) Start(ctx context.Context, destination string) error {
	return s.control(ctx, destination, false)
}

// Restart resumes a destination's failed main and catch-up readers from where
// they stopped. Running readers are unaffected.
func (s *Server) Restart(ctx context.Context, destination string) error {
	return s.control(ctx, destination, true)
}

// control starts the destination, or starts it again, with both its locks held.
func (s *Server) control(ctx context.Context, name string, again bool) error {
	d, err := s.destination(name)
	if err != nil {
		return err
	}
	ctx, leave, err := d.enter(ctx)
	if err != nil {
		return err
	}
	defer leave()
	if err := d.prepare(ctx); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if again {
		return d.restart()
	}
	return d.start()
}

// prepare must be called under enter, with its context.
func (d *destination) prepare(ctx context.Context) error {
	if d.opts.Prepare == nil || d.prepared {
		return nil
	}
	if err := d.opts.Prepare(ctx); err != nil {
		return d.ended(err)
	}
	d.prepared = true
	d.mu.Lock()
	defer d.mu.Unlock()
	d.placed = true
	return nil
}

// reportFailure calls DestinationOptions.Failed.
func (d *destination) reportFailure(err error) {
	if err != nil && d.opts.Failed != nil {
		d.opts.Failed(err)
	}
}

// RemoveDestination stops the destination's readers and blocked gets, saves its
// cursors and removes it. The error lists cursors that could not be saved.
func (s *Server) RemoveDestination(ctx context.Context, name string) error {
	d, err := s.destination(name)
	if err != nil {
		return err
	}
	d.cancel() // interrupt calls that hold ctl while waiting for the source or store
	if err := d.ctl.LockUnless(ctx); err != nil {
		return err
	}
	defer d.ctl.Unlock()
	err = d.close(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.destinations[name] == d {
		delete(s.destinations, name)
	}
	return err
}

// Stop stops all readers and blocked gets, saves all cursors and waits for the
// server's goroutines. The error lists cursors that could not be saved and work
// still running when ctx ended.
func (s *Server) Stop(ctx context.Context) error {
	s.mu.Lock()
	first := !s.stopped
	s.stopped = true
	s.mu.Unlock()
	if !first {
		return nil
	}
	ds := s.all()
	for _, d := range ds { // signal all destinations before waiting for any
		d.mu.Lock()
		d.halt()
		d.mu.Unlock()
	}
	s.cancel()
	var errs []error
	if err := waitGroup(ctx, &s.wg); err != nil {
		errs = append(errs, fmt.Errorf("positions are still being saved: %w", err))
	}
	for _, d := range ds {
		errs = append(errs, d.close(ctx))
	}
	return errors.Join(errs...)
}

// close ends the destination and saves its cursors.
func (d *destination) close(ctx context.Context) error {
	d.mu.Lock()
	d.halt()
	subs := sortedSubs(d.subs)
	d.mu.Unlock()
	var errs []error
	// Saved first: a reader that is slow to end must not cost a cursor.
	for _, x := range subs {
		d.mu.Lock()
		need := x.run.moves
		fenced := d.fatal != nil
		d.mu.Unlock()
		if fenced {
			continue
		}
		if err := d.save(ctx, x, need, true); err != nil {
			errs = append(errs, notSaved(x.id, err))
		}
	}
	if err := waitGroup(ctx, &d.wg); err != nil {
		errs = append(errs, fmt.Errorf("pipeline %s: its readers have not ended: %w", d.name, err))
	}
	return errors.Join(errs...)
}

func waitGroup(ctx context.Context, wg *sync.WaitGroup) error {
	done := make(chan struct{})
	go func() {
		wg.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// withSub calls do with a connected subscription under its destination's lock.
func (s *Server) withSub(id Identity, do func(*destination, *sub) error) error {
	d, err := s.destination(id.Destination)
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	x, err := d.connected(id)
	if err != nil {
		return err
	}
	return do(d, x)
}
