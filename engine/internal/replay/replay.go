package replay

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/bridge/encode"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
)

// ErrStalled means that a replay with a patience has waited too long for its broker.
var ErrStalled = errors.New("the replay makes no progress")

// Replay performs a step of recovery. successor has the sink's new settings. If
// patience is positive, it gives up after that long without an acknowledgment.
func (r *Replayer) Replay(job Job, step recovery.Replay, successor *bridge.Recipe, patience time.Duration) (err error) {
	recipe, previous, k := step.Saved.Recipe, *r.Config, r.SourceState
	previous.Tables = recipe.Tables
	previous.Versioned = r.ReplayVersioned(recipe)
	k.Replay = recipe
	if !step.Saved.Attached {
		k.Snapshots = nil // its chunks belong to another numbering
	}
	p, err := r.open(job, &previous, k, r.Store)
	if err != nil {
		return err
	}
	log := r.Log.With("destination", r.Config.Name, "sink", job.Config.Name)
	log.Info("replaying with previous settings", "hint", "the configuration or a partition count changed since the last run")
	w := &replay{pipeline: p, unfinished: step.Unfinished, limit: -1, patience: patience, advanced: time.Now()}
	w.answered = make(chan struct{})
	w.begun = begunAt(&step.Saved.Record.Cursor)
	if k.Snapshots != nil {
		w.chunks = k.Snapshots.Last()
	}
	var stopped error
	if err = w.build(&previous, recipe, successor); err == nil {
		w.end, err = p.barrier.End(job.Soft)
	}
	if err == nil {
		if job.Sent != nil && job.Sent.ServerUUID == w.end.ServerUUID {
			w.end = *job.Sent
		}
		p.barrier.closesBefore = w.isAfterEnd
		if mayGain(recipe, successor) {
			w.protectGains(step.Saved, successor)
		}
		stopped, err = p.publish(recipe.Filter, w.complete, w.askBroker)
	}
	if err = errors.Join(p.ownError(err), p.close()); err != nil {
		return err
	}
	if stopped != nil {
		if err := w.judge(stopped, step.Changed); err != nil {
			return err
		}
		log.Warn("previous settings stop at this change; switching", "error", stopped)
	}
	log.Info("replay with previous settings complete")
	return nil
}

type replay struct {
	*pipeline
	unfinished bool
	begun      begun                       // guarded by the barrier
	end        event.Position              // of the binlog, which bounds what earlier runs have sent
	chunks     int64                       // likewise the last ordinal of the snapshot chunks
	passed     atomic.Pointer[func() bool] // reports that all stored messages are acknowledged
	answered   chan struct{}               // closed once passed is final
	arrived    atomic.Bool                 // the barrier has stopped the reader at end
	limit      int64                       // the ordinal at which the barrier has closed, or -1

	patience     time.Duration
	acknowledged int64
	advanced     time.Time
}

// build creates the sink and the bridge of the saved settings.
func (w *replay) build(d *config.Destination, recipe, successor *bridge.Recipe) error {
	current := w.Job.Config
	cfg, err := factory.PreviousSink(current, recipe)
	if err != nil {
		return errcode.EngineReplayImpossible.Errorf("%s: %w", w.id, err).WithFix("run the previous version and configuration until a graceful shutdown")
	}
	if w.sink, err = factory.NewSink(cfg, w.Env); err != nil {
		return err
	}
	o, err := factory.BridgeOptions(d, cfg, w.server.Client(w.id), w.sink, w.Global.StopTimeout.Value(), w.Log.With("replay", true))
	if err != nil {
		return err
	}
	o.Owner = w.Env.Owner
	o.SourceEnd = w.barrier.End
	o.Successor = successor
	o.SnapshotEnd = func() int64 { return w.chunks }
	o.Drift, o.Mirror = w.Env.Drift, current.Mirror
	o.FindRenames = w.Env.FindRenames
	o.Ownership = factory.Ownership(w.sink)
	o.Deployment = factory.SavedDeployment(w.Global, cfg)
	if err := recipe.Follow(&o); err != nil {
		return err
	}
	o.Heartbeat = factory.Heartbeat(current, w.barrier.Source, w.Env)
	// Heartbeats have the current format, which may be Avro even if the rows are not.
	if registry, err := factory.NewRegistry(current); err != nil {
		return err
	} else if registry != nil {
		o.Registry = registry
	}
	w.bridge, err = bridge.New(o)
	return err
}

// isAfterEnd leaves the changes that no earlier run has seen to the new settings.
func (w *replay) isAfterEnd(e *event.Event) bool {
	start := event.Position{File: e.Txn.File, Offset: e.Txn.Start, ServerUUID: e.Txn.ServerUUID}
	w.begun.note(e)
	// A sink that only finishes a transaction would miss the rows of added tables in any later one.
	done := start.Reached(&w.end) || !w.unfinished && w.begun.ended()
	if e.Kind == event.Begin && e.Txn.Snapshot == nil && done && !w.bridge.Status().Reconciling {
		w.arrived.Store(true)
	}
	return w.arrived.Load()
}

// askBroker lets the replay end before the end of the binlog.
func (w *replay) askBroker(ctx context.Context) {
	defer close(w.answered)
	broker, ok := w.sink.(sink.Broker)
	if !ok || !w.unfinished {
		return
	}
	passed, err := broker.Replayed(ctx)
	if err != nil && ctx.Err() == nil {
		w.Log.Warn("sink progress unknown; replaying to the end of the binlog", "destination", w.id.Destination, "sink", w.Job.Config.Name, "error", err)
	}
	if passed != nil {
		w.passed.Store(&passed)
	}
}

// complete closes the barrier once everything that was sent has been read, then waits
// for the cursor to reach it.
func (w *replay) complete(now progress) (bool, error) {
	c, passed := now.cursor(), w.passed.Load()
	if c.Last() != w.acknowledged {
		w.acknowledged, w.advanced = c.Last(), time.Now()
	}
	partial := c.Done != nil && len(c.Done.Parts) > 0
	early := !partial && (!w.unfinished || passed != nil && (*passed)())
	readAll := now.reached(&w.end) && max(now.ring.Put, c.Last()) >= w.chunks
	status := w.bridge.Status()
	restored := status.Epoch > 0 // until then, the bridge cannot record the end of the replay
	if w.limit < 0 && (early || w.arrived.Load() || readAll) && restored && !status.Reconciling {
		w.limit = w.barrier.close(c.Last())
	}
	switch err := cmp.Or(now.ring.Err, now.ring.Subscriptions[0].Err); {
	case w.limit >= 0 && c.Ordinal >= w.limit:
		w.bridge.Passed()
		return true, nil
	case err != nil && c.Last() >= now.ring.Put: // after all that was read is published
		return false, err
	case w.patience > 0 && time.Since(w.advanced) > w.patience:
		return false, ErrStalled
	}
	return false, nil
}

// judge returns nil if the sink can switch although its previous settings have stopped
// at a change. The previous process cannot have passed that change either.
func (w *replay) judge(stopped error, changed bool) error {
	if _, permanent := errors.AsType[*encode.StopError](stopped); !permanent || errcode.Of(stopped) == errcode.SinkReplayConflict {
		return stopped
	}
	record, err := w.Store.Load(w.Soft, w.id)
	if err != nil {
		return err
	}
	exact := w.unfinished || factory.ExactlyOnce(w.Job.Config) // this replay may have left messages too
	if saved, _ := bridge.ParseState(record.Cursor.State); exact && saved != nil && !saved.Clean {
		if !changed {
			return stopped // the current settings would stop there too
		}
		return errcode.EngineReplayImpossible.Errorf("the previous settings of %s stop at a change, and later changes may already be published: %s", w.id, errcode.Flatten(stopped).Problem)
	}
	return nil
}
