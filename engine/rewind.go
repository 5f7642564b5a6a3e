package engine

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
)

// Rewind makes one sink publish the changes since an earlier position again,
// while the other sinks keep running. It returns once the request is saved.
func (e *Engine) Rewind(ctx context.Context, destination, sink string, request admin.RewindRequest) (result admin.RewindResult, err error) {
	s, err := e.supervisor(destination)
	if err != nil {
		return result, err
	}
	if s.settings.Load().FindSink(sink) == nil {
		return result, fmt.Errorf("pipeline %s, sink %q: %w", destination, sink, admin.ErrUnknown)
	}
	stops := state.SinkID(destination, sink).Client
	if now := s.observe(); request.Move && (now.phase == failed || now.phase == running && !now.reading()) {
		stops = "" // the move may be what the reader needs
	} else {
		p, err := e.pipeline(destination)
		if err != nil {
			return result, err
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(p.soft, cancel)()
		if err := p.changeSinks(func() error { return nil }); err != nil { // waits for a reload, and refuses during a start
			return result, err
		}
	}
	x, err := s.inspector(ctx)
	if err != nil {
		return result, err
	}
	result, change, err := x.PlanRewind(ctx, sink, request)
	if err != nil || request.DryRun {
		return result, err
	}
	s.log.Warn("sink rewind requested", "sink", sink, "from", result.From, "until", result.Until, "cancel", request.Cancel, "moved", result.Moved != "")
	return result, s.whileStopped(ctx, stops, func(x *executor.Executor) error { return x.Edit(ctx, change) })
}

func (r *sinkRunner) rewind() *state.Rewind {
	return state.NewRewind(r.pipeline.Store, r.client.Identity())
}

// noteRewind updates the status from the saved state. The sink reports a store that fails.
func (r *sinkRunner) noteRewind(ctx context.Context) {
	if active, err := r.rewind().Active(ctx); err == nil {
		r.rewinding.Store(active)
	}
}

// finishRewind runs the sink's rewind to its end.
func (r *sinkRunner) finishRewind(ctx context.Context, step recovery.Rewind) error {
	r.rewinding.Store(true)
	// The end of the rewind erases the settings that reveal added tables.
	if err := r.awaitAddedTables(ctx); err != nil {
		return err
	}
	r.close()
	r.log.Info("sink rewinding")
	if err := r.replayer.Rewind(r.job(ctx), step); err != nil {
		return err
	}
	if err := r.pipeline.executor.Edit(ctx, executor.Always(recovery.Write{Action: recovery.Rewinding, EndRewind: new(r.client.Identity())})); err != nil {
		return err
	}
	r.rewinding.Store(false)
	r.log.Info("sink rewind complete")
	return nil
}
