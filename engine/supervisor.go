package engine

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
	"github.com/binlogmq/binlogmq/meta"
)

// phase is the state of a supervisor.
//
//	standby -> starting -> running -> draining -> stopped     shutdown
//	                                           -> standby     handover or lease lost
//	                                           -> restarting  failover, reload or request
//	                                           -> failed      error
//
// Both restarting and failed lead back to starting. Once another node has the
// destination, failed leads to standby. The lease is held in starting, running,
// draining and restarting.
type phase string

const (
	standby    phase = "standby"
	starting   phase = "starting"
	running    phase = "running"
	draining   phase = "draining"
	restarting phase = "restarting"
	failed     phase = "failed"
	stopped    phase = "stopped"
)

func (p phase) holdsLease() bool { return p != standby && p != failed && p != stopped }

// supervisor runs one destination whenever this process owns it. Only its own
// goroutine changes it; others read it through observe.
type supervisor struct {
	engine       *Engine
	name         string
	settings     atomic.Pointer[settings] // replaced by a reload
	scope        scope                    // ends when the engine stops or a reload removes the destination
	done         chan struct{}            // closed when run returns
	log          *slog.Logger
	retry        *restartTimer
	restartDelay retry.Backoff
	onLargeEvent func(size int) // takes the memory that the event needs
	failures     *failures
	lags         lags
	monitor      stuck.Monitor // outlives a pipeline, as a stuck reader may
	catalog      tableCatalog
	edits        chan *edit   // holds one that waits for the next pipeline
	relocations  atomic.Int64 // how often on_lost_position was applied
	startSaved   atomic.Bool  // see watchStart
	resolved     atomic.Bool  // a choice has removed the cause of err, so the next start does not show it

	lease         meta.Lease // nil unless held
	leaseScope    scope
	watcher       sync.WaitGroup
	failover      failover
	settingsCheck settingsCheck

	mu sync.Mutex
	observation
}

// observation is the part of a supervisor that other goroutines may see.
type observation struct {
	phase     phase
	changed   chan struct{} // closed when phase changes
	pipeline  *pipeline     // the current or last one; nil before the first
	err       error         // the last failure, until the destination runs again
	attempted *settings     // that it last tried to run with
}

func newSupervisor(e *Engine, cfg *settings) *supervisor {
	s := &supervisor{
		engine: e, name: cfg.Name, scope: e.scope.child(), done: make(chan struct{}),
		log: e.log.With("destination", cfg.Name), retry: newRestartTimer(),
		restartDelay: retry.Backoff{Min: 100 * time.Millisecond, Max: 15 * time.Second},
		observation:  observation{phase: standby, changed: make(chan struct{})},
		onLargeEvent: e.limiter.Track(1), failures: newFailures(), edits: make(chan *edit, 1),
	}
	s.failover = newFailover(s)
	s.settingsCheck.s = s
	s.monitor.Log = s.log
	s.settings.Store(cfg)
	return s
}

func (s *supervisor) attempt(cfg *settings) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.attempted = cfg
}

// otherOwner names the node that owns the destination, if that is known.
func (s *supervisor) otherOwner() string {
	if owner, found := s.engine.member.roster.View().OtherOwner(s.name); found {
		return owner.Name
	}
	if directory, ok := s.engine.store.(meta.Directory); ok {
		return directory.Owner(s.name)
	}
	return ""
}

// localPipeline returns the pipeline that runs on this node, or that failed here and
// that no other node has replaced. Otherwise it returns nil.
func (s *supervisor) localPipeline() *pipeline {
	now := s.observe()
	if now.phase.holdsLease() || now.phase == failed && s.otherOwner() == "" {
		return now.pipeline
	}
	return nil
}

func (s *supervisor) observe() observation {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.observation
}

func (s *supervisor) enter(next phase) {
	if next != s.phase {
		s.log.Debug("destination state changed", "from", s.phase, "to", next)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.phase = next
	resolved := next == starting && s.resolved.Swap(false)
	if next == running || next == standby || resolved {
		s.err = nil
	}
	if next == standby {
		s.lags.forget()
	}
	close(s.changed)
	s.changed = make(chan struct{})
}

// run returns when the scope stops. err then holds any unresolved failure.
func (s *supervisor) run() {
	defer close(s.done)
	defer s.failover.reset()
	var startWatch sync.WaitGroup
	defer startWatch.Wait()
	// The watch must also end after a panic, or the process would hang.
	ctx, cancel := context.WithCancel(s.scope.soft)
	defer cancel()
	if s.engine.drivers == nil { // polling would slow a simulation down
		startWatch.Go(func() { s.watchStart(ctx) })
	} else {
		s.startSaved.Store(true)
	}
	for {
		switch s.phase {
		case standby:
			s.enter(s.awaitLease())
		case starting:
			s.enter(s.start())
		case running:
			s.enter(s.watch())
		case draining:
			s.enter(s.drain())
		case restarting:
			s.enter(s.restart())
		case failed:
			s.enter(s.awaitRetry())
		case stopped:
			return
		}
	}
}

func (s *supervisor) awaitLease() phase {
	err := s.acquire()
	switch {
	case err == nil:
		return starting
	case s.scope.stopping():
		return s.finish(nil) // it may have the lease
	}
	return s.finish(err)
}

func (s *supervisor) start() phase {
	s.retry.discardTrigger()
	p, cfg := s.pipeline, s.settings.Load()
	newer, err := p.claimGeneration(cfg)
	if isOutdated(err) {
		s.followFile(cfg, func(next *settings) bool { return next.stamp.Same(newer) })
	}
	if s.settings.Load() != p.settings.Load() {
		p.stop(requestedRestart("reload"))
		return draining
	}
	if err != nil {
		p.failStart(err)
		return draining
	}
	if placement, ok := s.engine.store.(meta.Placement); ok {
		placement.Show(s.name)
	}
	if err := p.start(); err != nil {
		p.failStart(err)
		return draining
	}
	s.failover.reset()
	return running
}

// watch waits for the pipeline to stop. One with clients or a paused sink
// outlives a source failure, so its reader is retried in place.
func (s *supervisor) watch() phase {
	p := s.pipeline
	for {
		select {
		case <-p.soft.Done():
			return draining
		case err := <-p.sourceFailed:
			_ = p.fail("", err)
			stays := servesClients(s.engine.cfg, p.Config) || awaitsTable(err) || slices.ContainsFunc(p.sinks(), (*sinkRunner).suspended)
			if stays && s.retry.wait(p.soft, err) {
				p.resumeSource()
			}
		}
	}
}

func (s *supervisor) drain() phase {
	err := s.pipeline.wait()
	s.attempt(s.pipeline.settings.Load())
	if s.pipeline.restartReason() != nil {
		return restarting
	}
	return s.finish(err)
}

// repeatedRestartDelay is exceeded only after several restarts in quick succession.
const repeatedRestartDelay = 2 * time.Second

// restart replaces the pipeline under the same lease.
func (s *supervisor) restart() phase {
	old := s.pipeline
	reason := old.restartReason()
	if time.Since(old.created) > s.restartDelay.Max {
		s.restartDelay.Reset()
	}
	level, delay := slog.LevelInfo, time.Duration(0)
	if _, requested := reason.(requestedRestart); !requested {
		delay = s.restartDelay.Next()
	}
	if delay > repeatedRestartDelay { // otherwise the recovery logs what has happened
		level = slog.LevelWarn
	}
	s.log.Log(s.scope.hard, level, "restarting destination", "reason", errcode.Line(reason), "delay", delay.Round(time.Millisecond))
	if retry.Sleep(s.leaseScope.soft, delay) != nil || s.leaseScope.stopping() {
		return s.finish(nil)
	}
	if err := old.close(); err != nil {
		s.log.Warn("cursors not saved; resuming from the last save", "error", errcode.Line(err))
	}
	var known recovery.Facts
	if cause, ok := context.Cause(old.soft).(*restart); ok {
		known = cause.known
	}
	if err := s.build(old.Destination, known); err != nil {
		return s.finish(err)
	}
	return starting
}

func (s *supervisor) awaitRetry() phase {
	e := s.engine
	if s.attempted == s.settings.Load() {
		e.stopIfAllFailed()
		if takenOver := s.failover.wait(); takenOver {
			return standby
		}
		if s.scope.stopping() {
			return stopped
		}
	}
	if s.attempted != s.settings.Load() {
		return standby // the failure belongs to the settings before a reload
	}
	// Another process may have the destination by now.
	lease, err := e.store.TryAcquire(s.scope.soft, s.name)
	if err != nil {
		s.log.Debug("destination not retried", "error", err)
		return failed
	}
	s.log.Info("retrying destination")
	if err := s.adopt(lease); err != nil {
		return s.finish(err)
	}
	return starting
}

// finish releases the lease after the pipeline ended with err, and chooses the
// next phase.
func (s *supervisor) finish(err error) phase {
	moved := s.lease != nil && (s.leaseScope.stopping() || s.lease.Err() != nil)
	if errors.Is(err, errYields) {
		moved = true
		err = nil
	}
	if err != nil && !moved {
		err = s.explain(err)
		s.failover.noteFailure(err)
	}
	err = errors.Join(err, s.release())
	shutdown := s.scope.stopping()
	if moved && !shutdown {
		s.failover.reset()
		if s.failures.forget(); err != nil {
			s.log.Warn("error while giving up the destination", "error", errcode.Line(err))
		}
		return standby
	}
	if err != nil {
		s.mu.Lock()
		s.err = errcode.EngineFailed.Wrap(err)
		s.mu.Unlock()
	}
	if shutdown {
		return stopped
	}
	if placement, ok := s.engine.store.(meta.Placement); ok && !s.failover.keepsStop {
		placement.Decline(s.name)
	}
	if len(s.engine.supervisors()) > 1 || isOutdated(err) || s.engine.waitsOnFailure() { // otherwise Run is about to return the error
		s.log.Error("destination failed", "error", errcode.Line(s.err), "will_retry", recovery.Temporary(s.err))
	}
	return failed
}

// acquire waits for the lease and builds the pipeline.
func (s *supervisor) acquire() error {
	s.attempt(s.settings.Load())
	s.failures.forget()
	acquire := s.engine.store.Acquire
	if s.engine.opts.Once {
		acquire = s.engine.store.TryAcquire
	} else if s.engine.member.clustered {
		acquire = s.settingsCheck.acquire
	}
	lease, err := acquire(s.scope.soft, s.name)
	if err != nil {
		return err
	}
	return s.adopt(lease)
}

// adopt loads the saved state under a new lease and builds the pipeline. The
// caller must call release even after an error.
func (s *supervisor) adopt(lease meta.Lease) error {
	s.failover.stopProbation()
	leaseScope := s.scope.child()
	s.lease, s.leaseScope = lease, leaseScope
	s.watcher.Go(func() { leaseScope.watchLease(lease) })
	if s.engine.member.clustered {
		s.attempt(s.settings.Load())
		if err := s.settingsCheck.admit(leaseScope.soft); err != nil {
			return err
		}
	}
	cfg := s.settings.Load()
	saved, err := state.Open(leaseScope.soft, cfg.Destination, s.engine.store, lease, s.engine.log)
	if err != nil {
		return err
	}
	s.respell(cfg, saved.Config)
	s.attempt(s.settings.Load())
	if err := saved.TakeOverSessions(leaseScope.soft); err != nil {
		return err
	}
	return s.build(saved, recovery.Facts{})
}

func (s *supervisor) build(saved *state.Destination, known recovery.Facts) error {
	cfg := s.settings.Load()
	s.attempt(cfg)
	changed := saved.Config != cfg.Destination
	if saved = saved.With(cfg.Destination); changed {
		// As after a process restart: the history in memory reflects the old tables.
		saved.History = state.NewHistory(saved.Store, s.name)
	}
	host, _ := os.Hostname()
	if err := saved.TakeOverReplicaID(s.leaseScope.soft, host); err != nil {
		return err
	}
	if s.applyEdit(cfg, saved) {
		known.Lost = nil // the edit may have moved that cursor; otherwise its reader fails again
	}
	cursors, err := state.ListCursors(s.leaseScope.soft, saved.Store, s.name)
	if err != nil {
		return err
	}
	saved.Skips, saved.SinksOnly = cursors.Skips(), s.engine.opts.OnlySinks && !servesClients(cfg.global, cfg.Destination)
	s.failures.begin(s.leaseScope.hard, saved)
	p, err := newPipeline(s, cfg, saved, known)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pipeline = p
	return nil
}

// release closes the pipeline, saves its cursors and gives up the lease.
func (s *supervisor) release() (err error) {
	if s.lease == nil {
		return nil
	}
	if s.pipeline != nil {
		err = s.pipeline.close()
	}
	if s.lease.Err() != nil && errors.Is(err, meta.ErrFenced) {
		err = nil // the next owner resumes from the last save
	}
	s.failures.end()
	s.leaseScope.abort()
	s.watcher.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), saveTimeout)
	defer cancel()
	if err := s.lease.Release(ctx); err != nil {
		s.log.Warn("failed to release lease", "error", err)
	}
	s.lease = nil
	return err
}
