package engine

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/engine/internal/loading"
	"github.com/binlogmq/binlogmq/engine/internal/replay"
	"github.com/binlogmq/binlogmq/engine/internal/traffic"
	"github.com/binlogmq/binlogmq/engine/internal/unmatched"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/changedvalues"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/server"
)

// sinkRunner runs one sink of a pipeline and restarts it independently.
type sinkRunner struct {
	pipeline *pipeline
	index    int
	cfg      *config.Sink
	log      *slog.Logger
	client   *server.Client
	guard    *unmatched.Guard
	retry    *restartTimer
	traffic  *traffic.Counter
	changed  changedvalues.List
	replayer *replay.Replayer // has the configuration that cfg belongs to
	open     atomic.Bool      // the current publisher is not closed

	goroutine     sync.WaitGroup
	cancel        context.CancelFunc // nil unless launched; guarded by pipeline.changing
	haltedAt      atomic.Int64       // the last ordinal acknowledged before a halt, or -1
	rewinding     atomic.Bool
	recovered     atomic.Bool  // it has no replay under other settings left
	earlierRows   atomic.Int64 // published through bridges that it no longer has
	topicsUnused  atomic.Bool  // findUsedTopic has read them all
	tablesHandled bool         // by handleAddedTables

	publisher atomic.Pointer[factory.Publisher]
	replaying atomic.Pointer[replay.Parts] // set during a replay or rewind

	lateErasures  atomic.Pointer[[]factory.LateErasure]
	topicCommands atomic.Pointer[string]

	mu          sync.Mutex
	stopAttempt context.CancelFunc // nil before the first attempt
	err         error
}

func newSinkRunner(p *pipeline, destination *settings, cfg *config.Sink) (*sinkRunner, error) {
	r := &sinkRunner{
		pipeline: p, index: p.built, replayer: p.replayer(destination), cfg: cfg, retry: newRestartTimer(), traffic: traffic.New(),
		log:    p.Log.With("destination", p.Config.Name, "sink", cfg.Name),
		client: p.engine.server.Client(state.SinkID(p.Config.Name, cfg.Name)),
	}
	r.replayer.Log = r.changed.Attach(r.replayer.Log)
	p.built++
	r.haltedAt.Store(-1)
	var err error
	if r.guard, err = p.newGuard(destination, cfg); err != nil {
		return nil, err
	}
	return r, r.build()
}

// mirrors reports whether the sink keeps its topics equal to its tables.
func (r *sinkRunner) mirrors() bool { return r.cfg.AutoRepair != nil && r.cfg.File == nil }

func (r *sinkRunner) env() factory.SinkEnv {
	p := r.pipeline
	env := p.sinkEnv()
	env.Logger = r.changed.Attach(env.Logger)
	env.Drift = r.driftRecorder()
	env.TablesOf = r.tablesOf
	env.Confirmed = func(events []*event.Event) {
		r.traffic.Add(events)
		p.engine.totals.add(events)
	}
	if provider := p.engine.opts.TracerProvider; provider != nil {
		env.Tracer = provider.Tracer("github.com/binlogmq/binlogmq/bridge")
	}
	return env
}

func (r *sinkRunner) build() error {
	env := r.env()
	env.SnapshotEnd = r.pipeline.Snapshots.Last
	env.BeforeFirstRun = r.refuseUsedTopics
	counter := loading.Counter{Sink: r.cfg, Saved: r.pipeline.Destination, Source: r.pipeline.source}
	env.Loading = func(ctx context.Context, cursor *event.Cursor) (int, error) {
		return counter.Count(ctx, r.pipeline.currentConfig(), cursor)
	}
	publisher, err := factory.NewPublisher(r.replayer.Global, r.replayer.Config, r.cfg, r.guarded(r.client), r.pipeline.source, env)
	if err != nil {
		return err
	}
	if old := r.publisher.Swap(publisher); old != nil {
		r.earlierRows.Add(old.Bridge.Status().PublishedRows)
	}
	r.open.Store(true)
	return nil
}

// run publishes until ctx ends.
func (r *sinkRunner) run(ctx context.Context) {
	p := r.pipeline
	r.retry.discardTrigger()
	for {
		err := p.failures.held(r.cfg.Name)
		if err == nil {
			err = r.attempt(ctx)
		}
		if err == nil && ctx.Err() != nil {
			return
		}
		r.leaveRing()
		if r.noteHalt(); err != nil {
			r.setFailure(err)
			p.stopIfAllSinksFailed()
			if !r.retry.wait(ctx, err) {
				return
			}
		}
		r.log.Info("restarting sink")
		r.close()
	}
}

// attempt runs the sink once. It returns nil if the sink was asked to stop.
func (r *sinkRunner) attempt(ctx context.Context) error {
	p := r.pipeline
	ctx, cancel := context.WithCancel(p.watched(ctx, r.client.Identity().Client))
	defer cancel()
	r.mu.Lock()
	r.stopAttempt, r.err = cancel, nil
	r.mu.Unlock()
	p.failures.clear(r.client.Identity().Client)
	if err := r.recover(ctx); err != nil {
		// If a rewind loses its position, the sink's own cursor is still valid.
		if !r.rewinding.Load() && p.restartIfRecoverable(r.client.Identity().Client, err) || ctx.Err() != nil {
			r.warnIfUnclean(nil)
			return nil
		}
		if stop := r.ownStop(err); stop != nil {
			return stop
		}
		r.log.Error("sink failed to start", "error", errcode.Line(err))
		return err
	}
	r.haltedAt.Store(-1)
	r.recovered.Store(true)
	b := r.publisher.Load().Bridge
	defer context.AfterFunc(p.hard, func() { _ = b.Drain(p.hard) })()
	err := b.Run(ctx)
	if ctx.Err() == nil {
		return cmp.Or(r.ownStop(err), err) // the bridge or the server has logged the others
	}
	r.warnIfUnclean(err)
	return nil
}

// leaveRing keeps the ring from waiting for a stopped sink. Its cursor stays.
func (r *sinkRunner) leaveRing() {
	if err := r.disconnect(r.pipeline.hard); err != nil {
		r.log.Warn("failed to disconnect sink", "error", err)
	}
}

func (r *sinkRunner) subscribe(ctx context.Context) error {
	return r.client.Subscribe(ctx, factory.Filter(r.cfg), r.pipeline.SubscribeOptions()...)
}

func (r *sinkRunner) disconnect(ctx context.Context) error {
	if err := r.client.Disconnect(ctx); !errors.Is(err, server.ErrNotSubscribed) {
		return err
	}
	return nil
}

// warnIfUnclean logs a warning if the broker may hold messages after the cursor.
// The exit code does not show this. drainErr is the result of the bridge.
func (r *sinkRunner) warnIfUnclean(drainErr error) {
	log := r.log
	if drainErr != nil {
		log = log.With("error", errcode.Line(drainErr))
	} else if !r.mayHaveUnacknowledged() {
		return
	}
	if _, followsSource := context.Cause(r.pipeline.soft).(*restart); followsSource {
		log.Info("unacknowledged messages will be replayed after the restart")
		return
	}
	log.Warn("unclean shutdown; unacknowledged messages will be replayed",
		"hint", "nothing is lost; before an upgrade, start this version again and stop it once the sink has caught up")
}

func (r *sinkRunner) mayHaveUnacknowledged() bool {
	ctx, cancel := context.WithTimeout(r.pipeline.hard, saveTimeout)
	defer cancel()
	cursor, err := r.client.Cursor(ctx)
	if err != nil {
		return !errors.Is(err, meta.ErrNotFound)
	}
	saved, _ := bridge.ParseState(cursor.State)
	return saved != nil && !saved.Clean && saved.Fingerprint != bridge.MovedFingerprint
}

func (r *sinkRunner) restart() {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.err != nil:
		r.pipeline.failures.release(r.cfg.Name)
		r.retry.trigger()
	case r.stopAttempt != nil:
		r.stopAttempt()
	}
}

// setFailure records why the sink has stopped, or with nil that it has not.
func (r *sinkRunner) setFailure(err error) {
	switch p, client := r.pipeline, r.client.Identity().Client; {
	case err == nil:
		p.failures.clear(client)
	case isSourceFailure(err):
		err = p.fail("", err)
	default:
		err = p.fail(client, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.err = err
}

func (r *sinkRunner) failure() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}

func (r *sinkRunner) close() {
	if !r.open.Swap(false) {
		return
	}
	hard := r.pipeline.hard
	if err := r.publisher.Load().Sink.Close(hard); err != nil && hard.Err() == nil {
		r.log.Warn("failed to close sink", "error", err)
	}
}
