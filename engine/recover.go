package engine

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
)

// Recover lists what has stopped in a destination, with the choices that end each
// stop, and applies request.Choice unless that is empty. It implements
// [admin.Controller].
func (e *Engine) Recover(ctx context.Context, destination string, request admin.RecoverRequest) (result admin.RecoverResult, err error) {
	s, err := e.supervisor(destination)
	if err != nil {
		return result, err
	}
	if err := recovery.CheckName(request.Choice); err != nil {
		return result, err
	}
	if request.Choice == recovery.Retry {
		mysqldial.EndPauses() // first, because the rest needs the state store
		if slices.Equal(request.Stops, []string{mysqldial.PauseID}) {
			return result, nil
		}
	}
	var x *executor.Executor
	p, err := e.pipeline(destination)
	if err == nil {
		x = p.executor
	} else if s.observe().phase == failed && !drift.IsChoice(request.Choice) { // those choices need the lease
		x, err = s.inspector(ctx)
	}
	if err != nil {
		return result, err
	}
	result, err = x.Recover(ctx, request, s.knownFailures(), e.process(true), func(stops []executor.Stop) error {
		return s.resolve(ctx, stops, request)
	})
	if e.member.advertises() {
		for i := range result.Stops {
			result.Stops[i].Node = e.node
		}
	}
	return result, err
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
	apply := func(stops ...executor.Stop) editFunc {
		return func(x *executor.Executor) error {
			for _, stop := range stops {
				if err := x.Resolve(ctx, stop.Failure, request); err != nil {
					return err
				}
				s.failures.noteChoice(stop.Failure, request.Choice)
				s.failures.release(strings.TrimPrefix(stop.Client, state.SinkPrefix))
			}
			s.resolved.Store(request.Choice != recovery.Retry && s.observe().err != nil)
			return nil
		}
	}
	concernsAll := func(stop executor.Stop) bool { return stop.Client == "" || stop.Choice(request.Choice).Exclusive }
	if !s.observe().reading() || slices.ContainsFunc(stops, concernsAll) {
		return s.whileStopped(ctx, "", apply(stops...))
	}
	for _, stop := range stops {
		if err := s.whileStopped(ctx, stop.Client, apply(stop)); err != nil {
			return err
		}
	}
	return nil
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
