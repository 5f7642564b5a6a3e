package engine

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/server"
)

// fetchSize is small, so that few changes repeat if a slow consumer crashes.
var fetchSize = server.Size{Rows: 256, Events: 1024}

// fetcher keeps a consumer subscribed to one destination.
type fetcher struct {
	consumer   *consumer
	supervisor *supervisor
	client     *server.Client
}

func newFetcher(c *consumer, s *supervisor) *fetcher {
	return &fetcher{c, s, c.engine.server.Client(server.Identity{Destination: s.name, Client: c.name})}
}

// run returns nil when ctx ends. If only its destination has ended, it waits for the engine.
func (f *fetcher) run(ctx context.Context) error {
	if err := f.client.Identity().Validate(); err != nil {
		return err
	}
	e, logged := f.consumer.engine, ""
	for ctx.Err() == nil {
		var err error
		now := f.supervisor.observe()
		switch {
		case now.phase == stopped && e.scope.stopping():
			return cmp.Or(now.err, ErrClosed)
		case now.phase == failed:
			err = now.err
		case now.phase == running && !now.pipeline.stopping():
			if err = f.follow(ctx, now.pipeline); now.pipeline.stopping() || errors.Is(err, server.ErrFenced) || ctx.Err() != nil {
				continue
			}
		}
		if err != nil && !e.waitsOnFailure() && !isOutdated(err) {
			return err
		}
		if text := errcode.Line(err); err != nil && text != logged {
			logged = text
			f.supervisor.log.Warn("consumer waits for the destination to recover", "client", f.consumer.name, "error", text)
		}
		select {
		case <-now.changed:
		case <-time.After(time.Second):
		case <-ctx.Done():
		}
	}
	return nil
}

// follow subscribes to one pipeline, and delivers batches until one is not handled completely.
func (f *fetcher) follow(ctx context.Context, p *pipeline) error {
	defer f.disconnect(ctx)
	if err := f.subscribe(ctx, p); err != nil {
		return err
	}
	for {
		batch, err := f.client.GetWithoutAck(ctx, fetchSize, server.WaitAny)
		if isSourceFailure(err) {
			return p.showStop("", err, resultPatience)
		}
		if err != nil {
			return p.failures.withAdvice("", err)
		}
		d := &delivery{pipeline: p, events: batch.Events, done: make(chan struct{})}
		select {
		case f.consumer.deliveries <- d:
			<-d.done
		case <-ctx.Done():
		}
		// Both take effect even if ctx has ended.
		if d.complete {
			err = f.client.Ack(ctx, batch.ID, nil)
		} else if d.handled > 0 {
			err = f.client.AckUpTo(ctx, d.handled, nil)
		}
		if err != nil || !d.complete {
			return err
		}
	}
}

// disconnect saves the cursor, and keeps the ring from waiting for the consumer.
func (f *fetcher) disconnect(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveTimeout)
	defer cancel()
	_ = f.client.Disconnect(ctx) // the server retries a failed save, and Run reports it
}

// subscribe also implements start: snapshot for a consumer that is not the destination's
// first subscription, and so has missed its initial snapshot.
func (f *fetcher) subscribe(ctx context.Context, p *pipeline) error {
	connect := func() error { return f.client.Subscribe(ctx, "", p.SubscribeOptions()...) }
	if p.Config.Start != config.StartSnapshot {
		return connect()
	}
	if err := p.joining.LockUnless(ctx); err != nil {
		return err
	}
	defer p.joining.Unlock()
	cursors, err := p.ListCursors(ctx)
	if err != nil {
		return err
	}
	if own := cursors.Find(f.client.Identity()); len(cursors) == 0 || own != nil && !own.Forgotten() {
		return connect()
	}
	// The first request precedes the cursor, so that a crash cannot lose it. The second
	// takes effect only if the first has begun, perhaps before the cursor existed.
	request := func() error { return p.RequestSnapshot(ctx, snapshot.ReasonStart, []string{f.consumer.name}) }
	if err := request(); err != nil {
		return err
	}
	if err := connect(); err != nil {
		return err
	}
	return request()
}
