package engine

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Consume runs an engine for cfg and calls handle for each row change, as
// [Engine.Consume] does. It shuts the engine down before it returns.
func Consume(ctx context.Context, cfg *config.Config, name string, handle func(context.Context, Change) error) (err error) {
	e, err := New(cfg, Options{})
	if err != nil {
		return err
	}
	e.consuming.Add(1) // before Run, which would otherwise report that it is ready
	// The engine outlives ctx, so that the last handled changes are acknowledged.
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	result := make(chan error, 1)
	go func() { result <- e.Run(running) }()
	defer func() {
		stop()
		switch runErr := <-result; {
		case runErr == nil:
		case err == nil || errors.Is(err, ErrClosed):
			err = runErr
		case errcode.Of(err) != errcode.Of(runErr): // otherwise both report one failure
			err = errors.Join(err, runErr)
		}
	}()
	return e.Consume(ctx, name, handle)
}

// Consume calls handle for each row change of all destinations, while [Engine.Run] is
// active. The calls are made on the caller's goroutine, in each destination's binlog order.
//
// name identifies the saved cursor: a later call with that name resumes after the last
// change for which handle returned nil. With start: snapshot, a new name first receives
// the existing rows, as inserts with Snapshot set. Consume follows restarts, failovers and
// changes of the lease. Delivery is at least once: recent changes can repeat after those,
// and after a crash.
//
// If handle returns an error, Consume returns it, and the next call delivers that change
// again. Consume returns nil when ctx ends, and [ErrClosed] when the engine shuts down.
// It returns the failure of a destination, unless on_failure is wait.
func (e *Engine) Consume(ctx context.Context, name string, handle func(context.Context, Change) error) (err error) {
	if name == "" || strings.HasPrefix(name, state.SinkPrefix) {
		return errcode.Errorf("consumer name %q is empty or starts with %q", name, state.SinkPrefix).WithFix("choose another name")
	}
	e.consuming.Add(1)
	defer e.consuming.Add(-1)
	if _, taken := e.consumers.LoadOrStore(name, nil); taken {
		return errcode.Errorf("consumer %q is already running", name).WithFix("give each call its own name")
	}
	defer e.consumers.Delete(name)
	c := &consumer{engine: e, name: name, handle: handle, deliveries: make(chan *delivery)}
	return c.run(ctx)
}

// consumer is one call of Consume. A fetcher for each destination fetches and acknowledges
// batches on a goroutine of its own.
type consumer struct {
	engine     *Engine
	name       string
	handle     func(context.Context, Change) error
	deliveries chan *delivery
}

// delivery is a batch that the consumer owns until it closes done.
type delivery struct {
	pipeline *pipeline
	events   []*event.Event
	done     chan struct{}

	handled  int64 // the ordinal of the last row that was handled, or 0
	complete bool
}

func (c *consumer) run(ctx context.Context) (err error) {
	fetching, stop := context.WithCancel(ctx)
	var fetchers sync.WaitGroup
	var first sync.Once
	var fetchErr error
	defer func() {
		stop()
		fetchers.Wait()
		err = cmp.Or(err, fetchErr)
	}()
	reloads := time.NewTicker(time.Second) // a reload can add destinations
	defer reloads.Stop()
	for hasFetcher := map[*supervisor]bool{}; err == nil && fetching.Err() == nil; {
		for _, s := range c.engine.supervisors() {
			if hasFetcher[s] {
				continue
			}
			hasFetcher[s] = true
			fetchers.Go(func() {
				if err := newFetcher(c, s).run(fetching); err != nil {
					first.Do(func() { fetchErr = err })
					stop()
				}
			})
		}
		select {
		case d := <-c.deliveries:
			err = c.deliver(ctx, d)
		case <-reloads.C:
		case <-fetching.Done():
		}
	}
	if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		return nil
	}
	return err
}

func (c *consumer) deliver(ctx context.Context, d *delivery) error {
	defer close(d.done)
	for change, err := range Changes(d.events...) {
		if ctx.Err() != nil || d.pipeline.stopping() { // I8: another node may own the destination by now
			return nil
		}
		if err != nil {
			return err
		}
		change.Destination = d.pipeline.Config.Name
		if err := c.handle(ctx, change); err != nil {
			return err
		}
		d.handled = change.Ordinal
	}
	d.complete = true
	return nil
}
