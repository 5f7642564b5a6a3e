package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/engine/internal/check"
	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/meta"
)

// startTimeout limits how long a reload waits for a destination to run again.
const startTimeout = 2 * time.Minute

// Reload loads the configuration again (see [Options.LoadConfig]), validates it,
// and gracefully restarts the sinks and destinations whose settings changed. After
// an error, nothing has changed. The end of ctx interrupts only the validation.
// In a cluster, it reloads only this node.
func (e *Engine) Reload(ctx context.Context, request admin.ReloadRequest) (admin.ReloadResult, error) {
	e.reloading.Lock()
	defer e.reloading.Unlock()
	if e.scope.stopping() {
		return admin.ReloadResult{}, ErrClosed
	}
	if !e.running.Load() {
		return admin.ReloadResult{}, errNotRunning
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(e.scope.soft, cancel)()
	mysqldial.EndPauses() // for the checks
	plan, err := e.prepareReload(ctx, request)
	if err != nil {
		e.log.Warn("reload refused", "error", errcode.Line(err))
		return admin.ReloadResult{}, errcode.ConfigInvalid.Wrap(fmt.Errorf("%w, so nothing was changed: %w", admin.ErrOrder, err))
	}
	cfg := plan.cfg
	plan.Config = cfg.Path()
	for _, w := range cfg.Warnings() {
		plan.found = append(plan.found, check.Warning{Text: w.String(), Condition: w.Key + ": " + w.Message + "; " + w.Hint})
	}
	e.listWarnings(plan, request.DryRun)
	if !request.DryRun {
		e.applyReload(plan)
		e.retryRefused()
	}
	for i := range cfg.Destinations {
		if err := e.pruneCursors(ctx, &cfg.Destinations[i], request, plan); err != nil {
			plan.Warnings = append(plan.Warnings, "cannot clean up removed sinks: "+errcode.Text(err))
		}
	}
	return plan.ReloadResult, nil
}

// listWarnings also notes those whose condition an earlier reload or another warning has reported.
func (e *Engine) listWarnings(plan *reloadPlan, dryRun bool) {
	firstText := map[string]string{}
	for _, w := range plan.found {
		plan.Warnings = append(plan.Warnings, w.Text)
		firstText[w.Condition] = cmp.Or(firstText[w.Condition], w.Text)
		if reworded := w.Condition != "" && firstText[w.Condition] != w.Text; reworded || e.reported.Has(w.Condition) {
			plan.Repeated = append(plan.Repeated, w.Text)
		}
	}
	for _, w := range plan.found {
		if w.Condition != "" && !dryRun {
			e.reported.Add(w.Condition)
		}
	}
}

// logWarnings logs those warnings about a configuration that the log does not have yet.
func (e *Engine) logWarnings(cfg *config.Config) {
	for _, w := range cfg.Warnings() {
		logonce.Warn(e.log, w.Message, "key", w.Key, "line", w.Line, "hint", w.Hint)
	}
}

func (e *Engine) loadConfig() (*config.Config, error) {
	if e.opts.LoadConfig == nil {
		if e.cfg.Path() == "" {
			return nil, errcode.New("the configuration did not come from a file").WithFix("set Options.LoadConfig")
		}
		return config.Load(e.cfg.Path())
	}
	cfg, err := e.opts.LoadConfig()
	if err != nil {
		return nil, err
	}
	return cfg.Resolve()
}

func (e *Engine) applyReload(plan *reloadPlan) {
	for _, c := range plan.Changes {
		e.log.Info("setting changed", "key", c.Key, "old", c.Old, "new", c.New)
	}
	e.logWarnings(plan.cfg)
	e.current.Store(plan.cfg)
	e.member.advertise()
	e.limiter.Resize(plan.cfg)
	e.budget.Resize(plan.cfg.BufferBudget())
	if level := e.opts.LogLevel; level != nil {
		_ = level.UnmarshalText([]byte(plan.cfg.Log.Level)) // validated
	}
	// Stop first: a successor may need the same replica ID, topics or files.
	for _, s := range plan.removed {
		s.scope.stop(errors.New("destination removed"))
	}
	for _, s := range plan.removed {
		<-s.done
		s.scope.abort()
		if placement, ok := e.store.(meta.Placement); ok {
			placement.Decline(s.name)
		}
		lastToRemove := e.member.advertises() && !s.isConfiguredElsewhere()
		if plan.agreed || lastToRemove {
			if err := e.recordRemoval(s.settings.Load()); err != nil {
				plan.Warnings = append(plan.Warnings, "a node with an old file could run pipeline "+s.name+" again: "+errcode.Text(err))
			}
		}
	}
	all := lists.Without(e.supervisors(), plan.removed...)
	var wg sync.WaitGroup
	for _, u := range plan.updates {
		if u.old == nil {
			u.supervisor = newSupervisor(e, u.next)
			all = append(all, u.supervisor)
		} else {
			wg.Go(u.apply)
		}
	}
	wg.Wait()
	e.supervisorList.Store(&all)
	e.member.noteSettings()
	ctx, cancel := context.WithTimeout(e.scope.soft, startTimeout)
	defer cancel()
	for _, u := range plan.updates {
		if u.old == nil {
			go u.supervisor.run()
		}
	}
	for _, u := range plan.updates {
		if err := u.await(ctx); err != nil {
			plan.Errors = append(plan.Errors, "pipeline "+u.next.Name+": "+errcode.Text(err))
		}
	}
	plan.Applied = true
	e.log.Info("configuration reloaded", "changes", len(plan.Changes), "actions", plan.Actions)
}

// isConfiguredElsewhere also counts a node whose notes are missing or unreadable.
func (s *supervisor) isConfiguredElsewhere() bool {
	return slices.ContainsFunc(s.engine.member.roster.View().Nodes, func(node cluster.Node) bool {
		_, configured := node.Settings[s.name]
		return !node.Self && (configured || node.Settings == nil)
	})
}

// apply returns once nothing runs with the old settings.
func (u *update) apply() {
	s := u.supervisor
	s.settings.Store(u.next)
	for _, sink := range u.next.Sinks {
		if u.changesSink(sink.Name) {
			s.failures.release(sink.Name)
		}
	}
	// A pipeline that starts after this point sees the new settings.
	if now := s.observe(); now.phase.holdsLease() {
		p := now.pipeline
		if u.restartsWhole() || p.changeSinks(func() error { return p.replaceSinks(u) }) != nil {
			_ = p.restartAndWait(s.scope.soft, "reload") // it fails only at shutdown
		}
	}
	if s.observe().phase == failed {
		s.retry.trigger()
	}
}

// await waits until the destination runs with the new settings, or cannot.
func (u *update) await(ctx context.Context) error {
	s := u.supervisor
	_, shared := s.engine.store.(meta.Remote)
	for {
		now := s.observe()
		switch {
		case now.phase == stopped, now.phase == failed && now.attempted == u.next:
			return now.err
		case now.phase == standby && shared:
			return nil
		case !now.phase.holdsLease() || now.pipeline.settings.Load() != u.next || now.pipeline.stopping():
		case now.phase == running:
			return nil
		case now.pipeline.source.Status().Err != nil:
			return now.pipeline.source.Status().Err
		}
		if retry.Sleep(ctx, 20*time.Millisecond) != nil {
			return errcode.New("not running yet").WithFix("see binlogmq status")
		}
	}
}

// replaceSinks stops, starts and restarts the sinks that the update changes.
func (p *pipeline) replaceSinks(u *update) error {
	if p.settings.Load() != u.old {
		return errNotRunning
	}
	if _, err := p.claimGeneration(u.next); err != nil {
		return err
	}
	haltSinks(slices.DeleteFunc(slices.Clone(p.sinks()), func(r *sinkRunner) bool { return !u.changesSink(r.cfg.Name) }))
	ruleChanges := p.ruleChanges(u.next)
	p.tasks.Go(func() { p.logRevealed(ruleChanges) })
	if err := p.trackSettings(u.next); err != nil {
		return err
	}
	var all, added []*sinkRunner
	for i := range u.next.Sinks {
		r := p.sink(u.next.Sinks[i].Name)
		if u.changesSink(u.next.Sinks[i].Name) {
			var err error
			if r, err = newSinkRunner(p, u.next, &u.next.Sinks[i]); err != nil {
				haltSinks(added)
				return err
			}
			added = append(added, r)
		}
		all = append(all, r)
	}
	p.sinkList.Store(&all)
	p.ConfigureParentKeys(u.next.Destination)
	p.History.SetRules(factory.FollowedRules(u.next.Destination))
	p.settings.Store(u.next)
	p.letterCase.Follow(u.next.global, u.next.Destination)
	p.exposures.follow(u.next)
	p.tasks.Go(p.watchHeldBack)
	if err := p.prepareSinks(added); err != nil {
		return err
	}
	for _, r := range added {
		r.launch()
	}
	return nil
}

// pruneCursors deletes the cursors of sinks that are no longer configured, or
// warns about them.
func (e *Engine) pruneCursors(ctx context.Context, d *config.Destination, request admin.ReloadRequest, plan *reloadPlan) error {
	p, err := e.pipeline(d.Name)
	if err != nil {
		return nil // only the owner can
	}
	ctx, cancel := context.WithTimeout(ctx, state.Timeout)
	defer cancel()
	saved, err := p.With(d).Load(ctx)
	if err != nil {
		return err
	}
	for _, sub := range saved.Subscriptions {
		if sub.Role != state.Removed {
			continue
		}
		if !request.Prune {
			plan.Warnings = append(plan.Warnings, errcode.Join(fmt.Sprintf("the saved position of removed sink %s/%s keeps old table definitions and may set the start of new sinks", d.Name, sub.Name()),
				"unless the sink will return, run: binlogmq reload --prune"))
			continue
		}
		if !request.DryRun {
			// A running pipeline has saved the cursors of new sinks, which start at this one.
			if err := p.changeSinks(func() error { return p.forgetSink(ctx, sub) }); err != nil {
				return err
			}
		}
		plan.Actions = append(plan.Actions, "delete the saved position of sink "+d.Name+"/"+sub.Name())
	}
	return nil
}

func (p *pipeline) forgetSink(ctx context.Context, sub *state.Subscription) error {
	err := p.executor.Edit(ctx, func(editor recovery.Editor, _ *state.Saved) (recovery.Write, error) { return editor.Forget(sub), nil })
	if err != nil {
		return err
	}
	return p.engine.server.Unsubscribe(ctx, sub.ID) // it may still retry a save
}
