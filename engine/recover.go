package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/control/recovery"
	"github.com/binlogmq/binlogmq/internal/control/recovery/executor"
	"github.com/binlogmq/binlogmq/internal/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/server"
)

// Recover lists what has stopped in a destination, with the choices that end each
// stop, and applies request.Choice unless that is empty. It implements
// [admin.Recoverer].
func (e *Engine) Recover(ctx context.Context, destination string, request admin.RecoverRequest) (result admin.RecoverResult, err error) {
	s, err := e.supervisor(destination)
	if err != nil {
		return result, err
	}
	if now := s.observe(); now.phase != failed {
		if _, err := e.pipeline(destination); err != nil {
			return result, err
		}
	}
	if state.IsDriftChoice(request.Choice) {
		p, err := e.pipeline(destination)
		if err == nil {
			err = p.Drifts.ApplyChoice(ctx, e.cfg.Path(), p.settings.Load().Destination, request, &result)
		}
		return result, err
	}
	x, err := s.inspector(ctx)
	if err != nil {
		return result, err
	}
	stops, err := x.Stops(ctx, s.knownFailures(), request.Sink)
	if result = executor.Report(destination, e.cfg.Path(), request.Sink, stops); err != nil {
		return result, err
	}
	if request.Choice == "" {
		err = x.Drifts.ApplyChoice(ctx, e.cfg.Path(), s.settings.Load().Destination, request, &result)
		return result, err
	}
	selected, err := executor.Select(stops, request)
	if err != nil || len(selected) == 0 {
		return result, err
	}
	executor.MarkApplied(&result, selected, request.Choice)
	return result, s.resolve(ctx, selected, request)
}

func (s *supervisor) knownFailures() []state.Failure {
	known := s.failures.list()
	if now := s.observe(); len(known) == 0 && now.phase == failed {
		return []state.Failure{recovery.NewFailure("", now.err, time.Time{})}
	}
	return known
}

// inspector returns an executor for reading the state.
func (s *supervisor) inspector(ctx context.Context) (*executor.Executor, error) {
	if now := s.observe(); now.phase.holdsLease() {
		return now.pipeline.executor, nil
	}
	e, cfg := s.engine, s.settings.Load()
	return executor.Offline(ctx, cfg.global, cfg.Destination, e.store, nil, e.drivers, e.log)
}

// resolve applies a choice. It stops the destination's reader only if the choice or
// the failure concerns it.
func (s *supervisor) resolve(ctx context.Context, stops []executor.Stop, request admin.RecoverRequest) error {
	now := s.observe()
	whole := now.phase != running || now.pipeline.sourceError() != nil
	for _, stop := range stops {
		whole = whole || stop.Client == "" || stop.Choice(request.Choice).Exclusive
	}
	apply := func(x *executor.Executor, stop executor.Stop) error {
		if err := x.Resolve(ctx, stop.Failure, request); err != nil {
			return err
		}
		s.failures.release(strings.TrimPrefix(stop.Client, state.SinkPrefix))
		return nil
	}
	if whole {
		return s.editStopped(ctx, func(x *executor.Executor) (err error) {
			for i := 0; err == nil && i < len(stops); i++ {
				err = apply(x, stops[i])
			}
			return err
		})
	}
	p := now.pipeline
	return p.changeSinks(func() (err error) {
		for i := 0; err == nil && i < len(stops); i++ {
			id := meta.Identity{Destination: s.name, Client: stops[i].Client}
			err = p.editCursor(ctx, id, func(context.Context) error { return apply(p.executor, stops[i]) })
		}
		return err
	})
}

// editCursor stops one subscription while its cursor changes. The caller holds
// p.changing.
func (p *pipeline) editCursor(ctx context.Context, id meta.Identity, edit func(context.Context) error) error {
	name, isSink := strings.CutPrefix(id.Client, state.SinkPrefix)
	if r := p.sink(name); isSink && r != nil {
		haltSinks([]*sinkRunner{r})
		defer func() {
			rewinding, _ := r.rewind().Active(p.soft) // the sink reports a store that fails
			r.rewinding.Store(rewinding)
			r.noteHalt()
			r.launch()
		}()
	} else if err := p.engine.server.Disconnect(ctx, id); err != nil && !errors.Is(err, server.ErrNotSubscribed) {
		return err
	}
	// A save that the server still retries would overwrite the change.
	if slices.Contains(p.ring().Unsaved, id) {
		return errcode.StateAccess.Errorf("%w: the cursor of %s cannot be saved; fix: see binlogmq status, and retry", admin.ErrConflict, id)
	}
	defer p.retention.Store(nil)
	return edit(ctx)
}

// edit is a change of the saved state that needs all readers stopped.
type edit struct {
	apply func(*executor.Executor) error
	done  chan error
}

// editStopped applies a change while the destination is not running, and starts it
// again.
func (s *supervisor) editStopped(ctx context.Context, apply func(*executor.Executor) error) error {
	e := &edit{apply, make(chan error, 1)}
	select {
	case s.edits <- e:
	default:
		return errNotRunning
	}
	for {
		now := s.observe()
		if now.phase.holdsLease() && now.phase != restarting && len(s.edits) > 0 {
			now.pipeline.stop(requestedRestart("recovery"))
		}
		if !now.phase.holdsLease() || ctx.Err() != nil {
			select {
			case <-s.edits:
				return s.editFailed(ctx, now.phase, apply)
			default: // the supervisor has taken it
				return <-e.done
			}
		}
		select {
		case err := <-e.done:
			return err
		case <-now.changed:
		case <-ctx.Done():
		}
	}
}

// applyEdit runs between two pipelines.
func (s *supervisor) applyEdit(cfg *settings, saved *state.Destination) {
	select {
	case e := <-s.edits:
		x, err := executor.For(cfg.global, saved, s.engine.drivers)
		if err == nil {
			err = e.apply(x)
		}
		s.failures.forget()
		e.done <- err
	default:
	}
}

// editFailed takes the lease of a failed destination for one change.
func (s *supervisor) editFailed(ctx context.Context, phase phase, apply func(*executor.Executor) error) error {
	if phase != failed || ctx.Err() != nil {
		return cmp.Or(ctx.Err(), errNotRunning)
	}
	e, cfg, store := s.engine, s.settings.Load(), s.engine.store
	var free func() error
	lease, err := store.TryAcquire(ctx, s.name)
	if errcode.Of(err) == errcode.StateRolledBack { // only a command may then take the lease
		store, lease, free, err = state.Take(ctx, cfg.global, e.drivers, s.name)
	} else if err == nil {
		free = func() error { return lease.Release(context.WithoutCancel(ctx)) }
	}
	if err != nil {
		return fmt.Errorf("%w: %w", admin.ErrConflict, err)
	}
	x, err := executor.Offline(ctx, cfg.global, cfg.Destination, store, lease, e.drivers, e.log)
	if err == nil {
		err = apply(x)
	}
	if err == nil {
		err = state.SaveFailures(ctx, store, s.name, nil)
	}
	if err = errors.Join(err, free()); err != nil {
		return err
	}
	return s.retryIfFailed(ctx)
}

// retryIfFailed returns once a failed destination has been tried again.
func (s *supervisor) retryIfFailed(ctx context.Context) error {
	now := s.observe()
	if now.phase != failed {
		return nil
	}
	s.retry.trigger()
	select {
	case <-now.changed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
