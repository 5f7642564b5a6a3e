package engine

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/control/recovery"
	"github.com/binlogmq/binlogmq/internal/control/recovery/executor"
	"github.com/binlogmq/binlogmq/internal/control/state"
)

// Rewind makes one sink publish the changes since an earlier position again,
// while the other sinks keep running. It returns once the request is saved.
func (e *Engine) Rewind(ctx context.Context, destination, sink string, request admin.RewindRequest) (result admin.RewindResult, err error) {
	s, err := e.supervisor(destination)
	if err != nil {
		return result, err
	}
	if findSink(s.settings.Load().Destination, sink) == nil {
		return result, fmt.Errorf("destination %s, sink %q: %w", destination, sink, admin.ErrUnknown)
	}
	plan := func(ctx context.Context, x *executor.Executor) (apply func(context.Context) error, err error) {
		result, apply, err = x.PlanRewind(ctx, sink, request)
		return apply, err
	}
	if now := s.observe(); request.Move && (now.phase == failed || now.phase == running && now.pipeline.sourceError() != nil) {
		err = s.rewindStopped(ctx, request, plan)
		return result, err
	}
	p, err := e.pipeline(destination)
	if err != nil {
		return result, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.soft, cancel)()
	err = p.changeSinks(func() error {
		r := p.sink(sink)
		if r == nil {
			return fmt.Errorf("destination %s, sink %q: %w", destination, sink, admin.ErrUnknown)
		}
		apply, err := plan(ctx, p.executor)
		if err != nil || request.DryRun {
			return err
		}
		r.log.Warn("sink rewind requested", "from", result.From, "until", result.Until, "cancel", request.Cancel, "moved", result.Moved != "")
		return p.editCursor(ctx, r.client.Identity(), apply)
	})
	return result, err
}

// rewindStopped moves a sink of a destination whose reader has failed.
func (s *supervisor) rewindStopped(ctx context.Context, request admin.RewindRequest, plan func(context.Context, *executor.Executor) (func(context.Context) error, error)) error {
	x, err := s.inspector(ctx)
	if err == nil {
		_, err = plan(ctx, x)
	}
	if err != nil || request.DryRun {
		return err
	}
	return s.editStopped(ctx, func(x *executor.Executor) error {
		apply, err := plan(ctx, x)
		if err != nil {
			return err
		}
		return apply(ctx)
	})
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
	unlock, err := r.pipeline.executor.Lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if err := r.rewind().End(ctx); err != nil {
		return err
	}
	r.rewinding.Store(false)
	r.log.Info("sink rewind complete")
	return nil
}
