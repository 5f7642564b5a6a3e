package replay

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/factory"
	"github.com/binlogmq/binlogmq/internal/retry"
	"github.com/binlogmq/binlogmq/server"
	"github.com/binlogmq/binlogmq/sink"
)

const (
	progressInterval = 50 * time.Millisecond
	saveTimeout      = 5 * time.Second
)

// job is the replay of one sink.
type job struct {
	current *factory.Publisher
	saved   *saved

	sink   factory.Sink // built from the saved settings
	bridge *bridge.Bridge
	passed atomic.Pointer[func() bool] // reports that all stored messages are acknowledged
	err    error                       // result of the bridge
}

// session is a temporary pipeline that runs jobs.
type session struct {
	*Replayer

	previous config.Destination
	gate     *gate
	server   *server.Server
	jobs     []*job
}

// run replays until every job has acknowledged all that was sent before, and all
// are at the same transaction end.
func (r *Replayer) run(soft, hard context.Context, reader int, jobs []*job) error {
	s := &session{Replayer: r, previous: *r.Config, jobs: jobs}
	recipe := jobs[0].saved.recipe
	s.previous.Tables, s.previous.Versioned = recipe.Tables, config.VersionedLive
	if recipe.AllVersions {
		s.previous.Versioned = config.VersionedRaw
	}
	shared := r.SourceState
	shared.Replay = recipe
	source, err := r.SinkEnv.Drivers.NewReader(&s.previous, shared, r.Log, reader)
	if err != nil {
		return err
	}
	source.OnLarge(r.Limiter.Track(s.previous.RowFactor()))
	s.gate = &gate{Source: source, limit: -1}
	s.server = server.New(server.Options{Meta: r.Store, Logger: r.Log, SaveInterval: r.Global.Meta.SaveInterval.Value()})

	var names []string
	for _, j := range jobs {
		names = append(names, j.current.Config.Name)
	}
	log := r.Log.With("destination", r.Config.Name, "sinks", names)
	log.Info("replaying with previous settings", "hint", "the configuration or a partition count changed since the last run")
	end, err := s.start(soft)
	if err == nil {
		err = s.publish(soft, hard, end)
	}
	if err = errors.Join(err, s.close(hard)); err != nil {
		return err
	}
	if err := s.verify(soft); err != nil {
		return err
	}
	if err := jobs[0].err; err != nil {
		log.Warn("previous settings stop at this change; switching", "error", err)
	}
	log.Info("replay with previous settings complete")
	return nil
}

// start subscribes the jobs and starts reading. It returns the end of the binlog,
// which bounds what any earlier process can have sent.
func (s *session) start(ctx context.Context) (end event.Position, err error) {
	o := factory.ServerOptions(&s.previous)
	o.Failed = s.Failed
	// The cursors are already aligned, but only a non-nil Prepare makes readers
	// detect another server change.
	o.Prepare = func(context.Context) error { return nil }
	if err := s.server.AddDestination(s.Config.Name, s.gate, o); err != nil {
		return end, err
	}
	for _, j := range s.jobs {
		if err := s.build(j); err != nil {
			return end, err
		}
		s.Observe(j.current.Config.Name, &Parts{s.gate.Source, s.server, j.bridge})
		if err := s.server.Subscribe(ctx, s.id(j.current), j.saved.recipe.Filter, s.SubscribeOptions()...); err != nil {
			return end, err
		}
	}
	if end, err = s.gate.End(ctx); err != nil {
		return end, err
	}
	return end, s.server.Start(ctx, s.Config.Name)
}

// build creates the sink and the bridge of the saved settings.
func (s *session) build(j *job) error {
	id := s.id(j.current)
	cfg, err := factory.PreviousSink(j.current.Config, j.saved.recipe)
	if err != nil {
		return errcode.EngineReplayImpossible.Errorf("%s: %w; fix: run the previous version and configuration until a graceful shutdown, "+
			"or use binlogmq sink reset, which may duplicate messages", id, err)
	}
	if j.sink, err = factory.NewSink(cfg, s.SinkEnv); err != nil {
		return err
	}
	o, err := factory.BridgeOptions(&s.previous, cfg, s.server.Client(id), j.sink, s.Global.StopTimeout.Value(), s.Log.With("replay", true))
	if err != nil {
		return err
	}
	o.Owner, o.SourceEnd = s.SinkEnv.Owner, s.gate.End
	if err := j.saved.recipe.Follow(&o); err != nil {
		return err
	}
	o.Heartbeat = factory.Heartbeat(j.current.Config, s.gate.Source, s.SinkEnv)
	// Heartbeats have the current format, which may be Avro even if the rows are not.
	if registry, err := factory.NewRegistry(j.current.Config); err != nil {
		return err
	} else if registry != nil {
		o.Registry = registry
	}
	o.Successor = j.current.Bridge.Recipe()
	j.bridge, err = bridge.New(o)
	return err
}

// publish runs the bridges until the replay is complete, one stops, or soft ends.
func (s *session) publish(soft, hard context.Context, end event.Position) error {
	ctx, cancel := context.WithCancel(soft)
	var wg sync.WaitGroup
	for _, j := range s.jobs {
		wg.Go(func() {
			defer cancel()
			defer context.AfterFunc(hard, func() { _ = j.bridge.Drain(hard) })()
			j.err = j.bridge.Run(ctx)
		})
		if broker, ok := j.sink.(sink.Replayer); ok && j.saved.unfinished {
			wg.Go(func() {
				passed, err := broker.Replayed(ctx)
				if err != nil && ctx.Err() == nil {
					s.Log.Warn("sink progress unknown; replaying to the end of the binlog", "destination", s.Config.Name, "sink", j.current.Config.Name, "error", err)
				}
				if passed != nil {
					j.passed.Store(&passed)
				}
			})
		}
	}
	err := s.awaitCompletion(ctx, end)
	cancel()
	wg.Wait()
	if err := cmp.Or(err, soft.Err()); err != nil {
		return err
	}
	for _, j := range s.jobs {
		// The previous process cannot have passed a change at which its settings
		// stop. verify decides whether everything before it is complete.
		if _, stop := errors.AsType[*bridge.StopError](j.err); j.err != nil && (!stop || len(s.jobs) > 1 || errcode.Of(j.err) == errcode.SinkReplayConflict) {
			return j.err
		}
	}
	return nil
}

// awaitCompletion closes the gate once everything that was sent has been read,
// then waits for all cursors to reach it. It samples progress, so that the row
// path needs no hooks for this rare case.
func (s *session) awaitCompletion(ctx context.Context, end event.Position) error {
	limit := int64(-1)
	for retry.Sleep(ctx, progressInterval) == nil {
		reader := s.gate.Status() // first, so that the ring has all that it reports
		ring := s.server.Status()[0]
		if ring.Err != nil {
			return ring.Err
		}
		lowest, highest := int64(math.MaxInt64), int64(0)
		for _, sub := range ring.Subscriptions {
			if sub.Err != nil {
				return sub.Err
			}
			lowest, highest = min(lowest, sub.Cursor.Ordinal), max(highest, sub.Cursor.Last())
		}
		switch {
		case limit < 0:
			read := event.Position{File: reader.File, Offset: reader.Offset, ServerUUID: reader.ServerUUID}
			if (read.Reached(&end) || ring.Position.Reached(&end) || s.allPassed()) && !s.reconciling() {
				limit = s.gate.close(highest)
			}
		case len(ring.Subscriptions) == len(s.jobs) && lowest >= limit:
			for _, j := range s.jobs {
				j.bridge.Passed()
			}
			return nil
		}
	}
	return nil
}

func (s *session) reconciling() bool {
	return slices.ContainsFunc(s.jobs, func(j *job) bool { return j.bridge.Status().Reconciling })
}

// allPassed reports whether the brokers prove that nothing is left to replay.
func (s *session) allPassed() bool {
	return !slices.ContainsFunc(s.jobs, func(j *job) bool {
		passed := j.passed.Load()
		return j.saved.unfinished && (passed == nil || !(*passed)())
	})
}

// close saves the cursors and closes the temporary sinks.
func (s *session) close(hard context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(hard), saveTimeout)
	defer cancel()
	err := s.server.Stop(ctx)
	for _, j := range s.jobs {
		s.Observe(j.current.Config.Name, nil)
		if j.sink == nil {
			continue
		}
		if err := j.sink.Close(hard); err != nil && hard.Err() == nil {
			s.Log.Warn("failed to close sink", "destination", s.Config.Name, "sink", j.current.Config.Name, "error", err)
		}
	}
	return err
}

// verify checks that the saved cursors allow the switch to the new settings.
func (s *session) verify(ctx context.Context) error {
	end := int64(-1)
	for _, j := range s.jobs {
		id := s.id(j.current)
		v, err := s.load(ctx, j.current)
		if err != nil {
			return err
		}
		if v == nil || v.recipe == nil {
			return errcode.EngineReplayIncomplete.Errorf("the cursor of %s changed during the replay; fix: restart binlogmq", id)
		}
		captureChanged := !v.recipe.Counts(j.current.Bridge.Recipe())
		incomplete := j.saved.unfinished && !v.state.Clean
		switch {
		case captureChanged && v.insideTransaction():
			return errcode.EngineCaptureChanged.Errorf("tables or system_versioned changed while %s is inside a transaction; "+
				"fix: restore both and exclude the table in the sink's own tables, or use binlogmq cursor set", id)
		case incomplete && j.err != nil:
			return errcode.EngineReplayImpossible.Errorf("the previous settings of %s stop at a change, and later changes may already be published (%w); "+
				"fix: run `binlogmq sink reset` (with GTIDs, add --reconcile to avoid duplicates)", id, j.err)
		case incomplete, captureChanged && end >= 0 && v.cursor.Ordinal != end:
			return errcode.EngineReplayIncomplete.Errorf("the replay of %s with its previous settings did not finish; fix: restart binlogmq", id)
		}
		end = v.cursor.Ordinal
	}
	return nil
}
