package engine

import (
	"context"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

var errNotRunning = errcode.Errorf("%w: the pipeline is starting or stopping", admin.ErrConflict).WithFix("see binlogmq status, and retry")

// changeSinks calls change, which may halt and launch sinks, unless the pipeline
// is starting or stopping. Changes do not overlap.
func (p *pipeline) changeSinks(change func() error) error {
	p.changing.Lock()
	defer p.changing.Unlock()
	if !p.launched || p.stopping() {
		return errNotRunning
	}
	return change()
}

// restartAndWait requests a new pipeline, and waits until this one is closed.
func (p *pipeline) restartAndWait(ctx context.Context, reason string) error {
	p.stop(requestedRestart(reason))
	select {
	case <-p.hard.Done():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// prepareSinks gives new sinks a cursor, and subscribes those that can publish right
// away. This needs no broker, so lag is measured even if a broker is down.
func (p *pipeline) prepareSinks(runners []*sinkRunner) error {
	var subscribed []*sinkRunner
	for _, r := range runners {
		ready, err := r.prepare(p.soft)
		if err != nil {
			return err
		}
		if ready {
			subscribed = append(subscribed, r)
		}
	}
	if p.engine.opts.Once { // the run may end before the exposureWatch has searched
		search := factory.NewExposureSearch(p.settings.Load().global, p.Config)
		_ = search.LogUnmatched(p.soft, p.source, p.engine.log.With("destination", p.Config.Name)) // the reader reports an unreachable source
	}
	_ = p.handleAddedTables(p.soft, subscribed...) // each sink retries on its own
	return nil
}

// prepare returns only errors that concern all sinks. The sink reports the others
// when it runs.
func (r *sinkRunner) prepare(ctx context.Context) (subscribed bool, err error) {
	task := &executor.Task{Client: r.client.Identity().Client, Quick: true, OnlyCreate: r.paused()}
	step, err := r.pipeline.executor.Run(ctx, task)
	if _, own := step.(recovery.Stop); err != nil && !own {
		return false, err
	}
	r.noteRewind(ctx)
	r.noteHalt()
	if step != nil || r.suspended() {
		return false, nil
	}
	return true, r.subscribe(ctx)
}

// noteHalt lets the status show the position of a sink that is not subscribed.
func (r *sinkRunner) noteHalt() {
	ctx, cancel := context.WithTimeout(r.pipeline.hard, saveTimeout)
	defer cancel()
	if cursor, err := r.client.Cursor(ctx); err == nil {
		r.haltedAt.Store(cursor.Last())
	}
}

func (r *sinkRunner) paused() bool { return !r.pipeline.Pauses.Since(r.cfg.Name).IsZero() }

// suspended reports whether the operator has taken the sink off the stream.
func (r *sinkRunner) suspended() bool { return r.paused() || r.rewinding.Load() }

// launch starts the sink's goroutine, unless it runs or the sink is paused. The
// caller holds pipeline.changing.
func (r *sinkRunner) launch() {
	if r.cancel != nil || r.paused() {
		return
	}
	ctx, cancel := context.WithCancel(r.pipeline.soft)
	r.cancel = cancel
	r.goroutine.Go(func() { r.run(ctx) })
}

// haltSinks drains the sinks concurrently, saves their cursors and closes them.
// The caller holds pipeline.changing.
func haltSinks(runners []*sinkRunner) {
	for _, r := range runners {
		if r.cancel != nil {
			r.cancel()
		}
	}
	for _, r := range runners {
		r.goroutine.Wait()
		r.cancel = nil
		r.noteHalt()
		r.leaveRing()
		r.close()
		r.setFailure(nil)
	}
}
