package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/server"
)

// editFunc changes the saved state through [executor.Executor.Edit].
type editFunc func(*executor.Executor) error

// whileStopped stops one subscription, or for "" all readers of the destination, calls
// apply, and starts them again. What follows differs only in how it stops them.
func (s *supervisor) whileStopped(ctx context.Context, client string, apply editFunc) error {
	if client == "" {
		return s.betweenPipelines(ctx, apply)
	}
	p := s.observe().pipeline
	return p.changeSinks(func() error { return p.whileHalted(ctx, meta.Identity{Destination: s.name, Client: client}, apply) })
}

// reading reports whether the destination's reader runs.
func (now observation) reading() bool {
	return now.phase == running && now.pipeline.sourceError() == nil
}

// whileHalted stops one subscription while its cursor changes. The caller holds
// p.changing.
func (p *pipeline) whileHalted(ctx context.Context, id meta.Identity, apply editFunc) error {
	defer p.outliveFailures()()
	if p.stopping() {
		return errNotRunning
	}
	name, isSink := strings.CutPrefix(id.Client, state.SinkPrefix)
	if r := p.sink(name); isSink && r != nil {
		haltSinks([]*sinkRunner{r})
		defer func() {
			r.noteRewind(p.soft)
			r.noteHalt()
			r.launch()
		}()
	} else if err := p.engine.server.Disconnect(ctx, id); err != nil && !errors.Is(err, server.ErrNotSubscribed) {
		return err
	}
	// A save that the server still retries would overwrite the change.
	if slices.Contains(p.ring().Unsaved, id) {
		return errcode.StateAccess.Errorf("%w: the position of %s cannot be saved", admin.ErrConflict, id).WithFix("see binlogmq status, and retry")
	}
	defer p.retention.Store(nil)
	return apply(p.executor)
}

// outliveFailures keeps the pipeline up until release is called, even if its last sink fails.
func (p *pipeline) outliveFailures() (release func()) {
	set := func(editing bool) {
		p.judging.Lock()
		defer p.judging.Unlock()
		p.editing = editing
	}
	set(true)
	return func() {
		set(false)
		p.stopIfAllSinksFailed()
	}
}

// edit is a change of the saved state that needs all readers stopped.
type edit struct {
	apply editFunc
	done  chan error
}

// betweenPipelines applies a change while the destination is not running, and starts it
// again.
func (s *supervisor) betweenPipelines(ctx context.Context, apply editFunc) error {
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
				return s.underOwnLease(ctx, now.phase, apply)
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

// applyEdit runs between two pipelines. It reports whether an edit was waiting.
func (s *supervisor) applyEdit(cfg *settings, saved *state.Destination) bool {
	select {
	case e := <-s.edits:
		x, err := executor.For(cfg.global, saved, s.engine.drivers)
		if err == nil {
			err = e.apply(x)
		}
		s.failures.forget()
		e.done <- err
		return true
	default:
		return false
	}
}

// underOwnLease takes the lease of a failed destination for one change.
func (s *supervisor) underOwnLease(ctx context.Context, phase phase, apply editFunc) error {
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
