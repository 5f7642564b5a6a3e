package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/engine/internal/replay"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/cancelable"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/server"
	"github.com/binlogmq/binlogmq/sink"
)

// replayPatience is how long a destination's start waits for the broker of a sink
// whose replay needs the pending snapshot chunks.
const replayPatience = 30 * time.Second

// startup is the recovery of the destination itself, which precedes any subscription.
type startup struct {
	lock  cancelable.Mutex
	known recovery.Facts
	done  bool
	end   atomic.Pointer[event.Position] // of the binlog, before any sink of this pipeline ran

	selectsAll atomic.Bool // requireSelectOnAll has passed
}

func (p *pipeline) newExecutor(relocated func()) *executor.Executor {
	return &executor.Executor{
		Destination: p.Destination, Source: p.source, Drivers: p.engine.drivers, AskBroker: p.askBroker,
		Relocated: func() {
			relocated()
			p.reloadSkips()
		},
		Renumbered: func(ordinal int64) { p.engine.server.Renumbered(p.Config.Name, ordinal) },
		Settings: func() *recovery.Settings {
			var publishers []*factory.Publisher
			for _, r := range p.sinks() {
				publishers = append(publishers, r.publisher.Load())
			}
			cfg := p.settings.Load()
			return executor.NewSettings(cfg.global, cfg.Destination, publishers).Shared(p.Store, cfg.stamp)
		},
		Observe: func(ctx context.Context, facts *recovery.Facts) {
			ring := p.ring()
			facts.InUse, facts.Reading = p.cursorsInUse(ctx, ring), ring.State != server.Idle
		},
	}
}

// reloadSkips restarts the pipeline after on_lost_position, which may have deleted the saved skips.
// The reader still has them, and a binlog that was reset can have another transaction at the same position.
func (p *pipeline) reloadSkips() {
	if len(p.Skips) > 0 {
		p.stop(requestedRestart("on_lost_position was applied after a skip"))
	}
}

// cursorsInUse returns the cursors that the server or a replay may save.
func (p *pipeline) cursorsInUse(ctx context.Context, ring server.DestinationStatus) map[string]event.Cursor {
	cursors := map[string]event.Cursor{}
	for client, cursor := range p.replays.Range {
		cursors[client.(string)] = cursor.(event.Cursor)
	}
	for _, sub := range ring.Subscriptions {
		cursors[sub.Identity.Client] = sub.Cursor
	}
	for _, id := range ring.Unsaved {
		if cursor, err := p.engine.server.Cursor(ctx, id); err == nil {
			cursors[id.Client] = cursor
		}
	}
	return cursors
}

func (p *pipeline) askBroker(ctx context.Context, ask recovery.Ask) error {
	if ask.Kind == recovery.LostState {
		return p.findLostState(ctx)
	}
	publisher := p.sink(strings.TrimPrefix(ask.Client, state.SinkPrefix)).publisher.Load()
	out := publisher.Sink
	saved, err := bridge.ParseState(ask.State)
	if err != nil {
		return err
	}
	if broker, ok := out.(sink.Transactional); ok && ask.Kind == recovery.Settled {
		return broker.Settled(ctx, saved.Sink)
	}
	if broker, ok := out.(sink.Broker); ok && ask.Kind == recovery.Grown {
		unused, err := bridge.NewPartitionPolicy(publisher.Config).Unused(ctx, broker, saved)
		if err != nil || unused.Pending() {
			return cmp.Or(err, recovery.ErrGrown)
		}
	}
	return nil
}

// recoverDestination runs once. A client that subscribes early runs it too.
func (p *pipeline) recoverDestination(ctx context.Context) error {
	if err := p.startup.lock.LockUnless(ctx); err != nil {
		return err
	}
	defer p.startup.lock.Unlock()
	if p.startup.done {
		return nil
	}
	if p.settings.Load().publishesAllByOmission() {
		if err := p.requireSelectOnAll(ctx); err != nil {
			return err
		}
	}
	if err := p.CheckVersioned(ctx, p.source.DeclaredPeriods); err != nil { // before recovery, which may count rows
		return err
	}
	if err := p.resumeProofs(ctx); err != nil {
		return err
	}
	for task := (&executor.Task{Facts: p.startup.known}); !p.startup.done; {
		step, err := p.executor.Run(ctx, task)
		if err != nil {
			return err
		}
		if replay, ok := step.(recovery.Replay); ok {
			// After an error the sink is left behind, and meets the consequences alone.
			if err := p.sink(replay.Saved.Name()).replay(ctx, task, replay, replayPatience); err != nil {
				return err
			}
			continue
		}
		if err := errors.Join(p.source.Recount(ctx), p.RequestInitialSnapshot(ctx)); err != nil {
			return err
		}
		if err := p.RecordVersioned(ctx, *task.Facts.End); err != nil {
			return err
		}
		if p.settings.Load().servesOnlyCanal() {
			if err := p.executor.FixStart(ctx); err != nil {
				return err
			}
		}
		p.startup.end.Store(task.Facts.End)
		p.startup.done = true
	}
	return nil
}

// requireSelectOnAll must pass before anyone gets all tables of a destination that omits them.
func (p *pipeline) requireSelectOnAll(ctx context.Context) error {
	if p.startup.selectsAll.Load() {
		return nil
	}
	cfg := p.settings.Load()
	err := p.source.RequireSelectOnAll(ctx, cfg.global.ImpliedDatabase(cfg.written()))
	p.startup.selectsAll.Store(err == nil)
	return err
}

// admit makes a subscription's cursor valid before the server loads it.
func (p *pipeline) admit(ctx context.Context, id meta.Identity, connect func() error) error {
	ctx, cancel := context.WithCancel(p.watched(ctx, id.Client))
	defer cancel()
	defer context.AfterFunc(p.soft, cancel)()
	// The planner sees only our own cursors, and would start this client as a new one.
	if _, err := p.Store.Load(ctx, id); errcode.Of(err) == errcode.StateCanalCursor {
		return err
	}
	err := p.recoverDestination(ctx)
	// The start cannot know that a program will subscribe alongside sinks that name their tables.
	cfg := p.settings.Load()
	isSink := strings.HasPrefix(id.Client, state.SinkPrefix)
	if err == nil && !isSink && factory.OmitsTables(cfg.global, cfg.written()) {
		err = p.requireSelectOnAll(ctx)
	}
	if err == nil {
		_, err = p.executor.Run(ctx, &executor.Task{Client: id.Client, Then: func(step recovery.Step) error {
			if step == nil {
				return connect()
			}
			return p.interrupt(id.Client, step)
		}})
	}
	if err != nil && p.stopping() {
		return fmt.Errorf("%s: %w: %w", id, server.ErrStopped, err)
	}
	return err
}

// errNotReady means that a sink must recover again before it subscribes.
var errNotReady = errors.New("the sink has a replay or rewind to finish")

// interrupt handles a step that keeps a subscription from connecting.
func (p *pipeline) interrupt(client string, step recovery.Step) error {
	returning, ok := step.(recovery.Restart)
	if !ok {
		return errNotReady
	}
	err := fmt.Errorf("%s needs a new numbering", client)
	p.stop(&restart{err, recovery.Facts{Returning: returning}})
	return err
}

// recover performs the steps that the sink needs, and subscribes.
func (r *sinkRunner) recover(ctx context.Context) error {
	if err := checkTables(ctx, r.guard); err != nil {
		return err
	}
	if err := r.checkRowImage(ctx); err != nil {
		return err
	}
	if err := r.awaitFirstDecisions(ctx); err != nil {
		return err
	}
	if err := r.awaitPublishedCopies(ctx); err != nil {
		return err
	}
	newDefaults, err := r.awaitDefaults(ctx)
	if err != nil {
		return err
	}
	if err := r.recordChangedKeys(ctx); err != nil {
		return err
	}
	for {
		err := r.recoverOnOneServer(ctx)
		if err == nil && newDefaults {
			return r.adoptDefaults(ctx)
		}
		if err == nil {
			return nil
		}
		// A rewind has its own reader, so it follows a failover without a restart.
		if r.noteRewind(ctx); !r.rewinding.Load() || !errors.Is(err, event.ErrAnotherServer) {
			return err
		}
		if err := retry.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}

func (r *sinkRunner) recoverOnOneServer(ctx context.Context) error {
	p, client := r.pipeline, r.client.Identity().Client
	task := &executor.Task{Client: client, Facts: recovery.Facts{Partitions: true}, Then: func(step recovery.Step) error {
		if replay, ok := step.(recovery.Replay); ok {
			p.replays.Store(client, replay.Saved.Record.Cursor)
		}
		return nil
	}}
	for {
		if !r.open.Load() {
			if err := r.build(); err != nil {
				return err
			}
		}
		step, err := p.executor.Run(ctx, task)
		if err != nil {
			return err
		}
		if step != nil { // a replay or rewind bypasses the destination's reader
			if err := checkTables(ctx, p.guard); err != nil {
				return err
			}
		}
		switch step := step.(type) {
		case recovery.Replay:
			err = r.replay(ctx, task, step, 0)
		case recovery.Rewind:
			err = r.finishRewind(ctx, step)
			task.Facts = recovery.Facts{Partitions: true} // a rewind can take hours
		case recovery.Restart:
			err = p.interrupt(client, step)
		default:
			r.rewinding.Store(false)
			if err := p.awaitLaterNames(ctx); err != nil {
				return err
			}
			if err = r.awaitAddedTables(ctx); err == nil {
				err = r.subscribe(ctx)
			}
			if !errors.Is(err, errNotReady) {
				return err
			}
			err = nil
		}
		if err != nil {
			return err
		}
	}
}

// replay records its result for the planner. It returns only errors that end recovery.
func (r *sinkRunner) replay(ctx context.Context, task *executor.Task, step recovery.Replay, patience time.Duration) error {
	defer r.pipeline.replays.Delete(step.Client)
	// The replay saves the cursor through a server of its own, and a file allows one writer.
	if err := r.disconnect(ctx); err != nil {
		return err
	}
	r.close()
	job := r.job(ctx)
	if !step.Saved.Attached { // it has not run in this pipeline
		job.Sent = r.pipeline.startup.end.Load()
	}
	err := r.replayer.Replay(job, step, r.publisher.Load().Bridge.Recipe(), patience)
	if ctx.Err() != nil || errors.Is(err, event.ErrAnotherServer) {
		return cmp.Or(ctx.Err(), err)
	}
	task.Facts.Answers[recovery.Question{Kind: recovery.Replayed, Client: step.Client}] = err
	return r.build()
}

func (r *sinkRunner) job(ctx context.Context) replay.Job {
	ctx = r.pipeline.watched(ctx, r.client.Identity().Client)
	return replay.Job{
		Config: r.cfg, Env: r.env(), Index: r.index,
		Guarded: r.guarded, Tables: r.capturedTables,
		Soft: ctx, Hard: r.pipeline.hard,
	}
}

func (r *sinkRunner) capturedTables(ctx context.Context) (tables []tablename.Ref, err error) {
	err = r.throughOutages(ctx, "cannot list the captured tables; retrying", func() (err error) {
		tables, err = r.pipeline.source.Tables(ctx, math.MaxInt)
		return err
	})
	return tables, err
}

// watchSnapshots keeps a subscription that is not running from stalling the snapshots
// of the others (I14).
func (p *pipeline) watchSnapshots() {
	for retry.Sleep(p.soft, time.Second) == nil {
		if p.source.Status().Snapshot.State != connector.SnapshotWaiting {
			continue
		}
		if err := p.executor.Evict(p.soft); err != nil && !p.stopping() {
			p.Log.Warn("cannot detach the subscriptions that hold up a snapshot", "destination", p.Config.Name, "error", err)
		}
	}
}
