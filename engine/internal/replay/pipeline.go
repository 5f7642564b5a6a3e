package replay

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/parentkeys"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/engine/internal/memlimit"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/server"
	"github.com/binlogmq/binlogmq/sink"
)

const (
	progressInterval = 50 * time.Millisecond
	saveTimeout      = 5 * time.Second
)

// Replayer runs the replays and rewinds of one destination. It is safe for
// concurrent use.
type Replayer struct {
	*state.Destination
	Global  *config.Config
	Limiter *memlimit.Limiter
	// Observe receives a sink's temporary components, and nil when they are gone.
	Observe func(sink string, parts *Parts)
}

// Parts are the components that stand in for a sink.
type Parts struct {
	Source factory.Source
	Server *server.Server
	Bridge *bridge.Bridge
}

// Job names a sink that is closed and disconnected.
type Job struct {
	Config *config.Sink
	Env    factory.SinkEnv
	Index  int // distinguishes it from its siblings

	// Guarded returns the client through which a rewind gets its events.
	Guarded func(*server.Client) bridge.Client

	// Tables lists the tables that the destination captures now.
	Tables func(context.Context) ([]tablename.Ref, error)

	// Sent, if set, is a position after all that the sink has published.
	Sent *event.Position

	Soft, Hard context.Context // stop it gracefully, and at once
}

// pipeline is a reader, a ring and one sink.
type pipeline struct {
	*Replayer
	Job
	id      meta.Identity
	barrier *barrier
	server  *server.Server
	sink    sink.Sink
	bridge  *bridge.Bridge
}

// open builds the reader and the ring. The caller adds the sink, and calls close.
func (r *Replayer) open(job Job, d *config.Destination, k factory.SourceState, cursors meta.Store) (*pipeline, error) {
	k.Drift = job.Env.Drift
	if recorder, ok := job.Env.Drift.(interface{ Rows(*event.Table) }); ok { // no other reader may see these rows
		k.OnRows = recorder.Rows
	}
	k.WantsParents = func() bool { return job.Config.AutoRepair != nil }
	cursors = state.CursorStore{Store: cursors, ParentKeys: func(string) *parentkeys.Store { return r.ParentKeys }}
	source, err := job.Env.Drivers.NewReader(d, k, r.Log, 2+job.Index)
	if err != nil {
		return nil, err
	}
	source.OnLarge(r.Limiter.Track(d.RowFactor()))
	source = factory.Watched(source, stuck.ScopeOf(job.Soft))
	p := &pipeline{Replayer: r, Job: job, id: state.SinkID(d.Name, job.Config.Name), barrier: &barrier{Source: source, limit: -1}}
	p.server = server.New(server.Options{Meta: cursors, Logger: r.Log, SaveInterval: r.Global.Meta.SaveInterval.Value()})
	o := server.NewDestinationOptions(d)
	o.Prepare = func(context.Context) error { return nil } // makes readers report a server change
	if err := p.server.AddDestination(d.Name, p.barrier, o); err != nil {
		return nil, errors.Join(err, p.close())
	}
	return p, nil
}

// publish runs the bridge until complete returns true or an error. It samples
// progress, so that the row path needs no hooks for these rare cases. stopped is the
// error of the bridge. background runs alongside, and may be nil.
func (p *pipeline) publish(filter string, complete func(progress) (bool, error), background func(context.Context)) (stopped, err error) {
	p.Observe(p.Job.Config.Name, &Parts{p.barrier.Source, p.server, p.bridge})
	defer p.Observe(p.Job.Config.Name, nil)
	if err := p.server.Subscribe(p.Soft, p.id, filter, p.SubscribeOptions()...); err != nil {
		return nil, err
	}
	if err := p.server.Start(p.Soft, p.id.Destination); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(p.Soft)
	defer context.AfterFunc(p.Hard, func() { _ = p.bridge.Drain(p.Hard) })()
	var wg sync.WaitGroup
	wg.Go(func() {
		defer cancel()
		stopped = p.bridge.Run(ctx)
	})
	if background != nil {
		wg.Go(func() { background(ctx) })
	}
	for done := false; !done && err == nil && retry.Sleep(ctx, progressInterval) == nil; {
		reader := p.barrier.Status() // first, so that the ring has all that it reports
		if ring := p.server.Status()[0]; len(ring.Subscriptions) > 0 {
			done, err = complete(progress{event.Position{File: reader.File, Offset: reader.Offset, ServerUUID: reader.ServerUUID}, ring})
		}
	}
	cancel()
	wg.Wait()
	return stopped, cmp.Or(err, p.Soft.Err())
}

// progress is one sample of a running pipeline.
type progress struct {
	read event.Position
	ring server.DestinationStatus
}

func (s progress) reached(end *event.Position) bool {
	return s.read.Reached(end) || s.ring.Position.Reached(end)
}

func (s progress) cursor() *event.Cursor { return &s.ring.Subscriptions[0].Cursor }

// close saves the cursor and closes the sink. Only an aborted shutdown limits the
// time: a finished replay must not fail because the machine is busy.
func (p *pipeline) close() error {
	ctx, cancel := context.WithCancel(context.WithoutCancel(p.Hard))
	defer cancel()
	defer context.AfterFunc(p.Hard, func() { time.AfterFunc(saveTimeout, cancel) })()
	err := p.server.Stop(ctx)
	if p.sink != nil {
		if err := p.sink.Close(p.Hard); err != nil && p.Hard.Err() == nil {
			p.Log.Warn("failed to close sink", "destination", p.id.Destination, "sink", p.Job.Config.Name, "error", err)
		}
	}
	return err
}

// ownError keeps the error of a temporary reader from counting as one of the
// destination's.
func (p *pipeline) ownError(err error) error {
	if stop, ok := errors.AsType[*server.DestinationError](err); ok && stop.Client == "" {
		return &server.DestinationError{Destination: stop.Destination, Client: p.id.Client, Err: stop.Err}
	}
	return err
}
