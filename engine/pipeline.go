package engine

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/repair"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/engine/internal/replay"
	"github.com/binlogmq/binlogmq/engine/internal/unmatched"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/cancelable"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/stuck"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/server"
)

// pipeline is one run of a destination: its connector, its ring in the server
// and its sinks. A restart builds a new pipeline. The cause with which its scope
// is stopped tells the supervisor what to do next.
type pipeline struct {
	*state.Destination
	scope

	engine       *Engine
	created      time.Time
	source       factory.Source
	sourceFailed chan error
	tasks        sync.WaitGroup
	executor     *executor.Executor
	failures     *failures
	lags         *lags
	catalog      *tableCatalog
	monitor      *stuck.Monitor
	letterCase   *factory.CaseWatch
	cascades     *repair.Cascades
	finish       atomic.Pointer[repair.Finish] // see Options.Once
	exposures    *exposureWatch
	recorder     *state.DriftRecorder // the readers'; a review that shares it cannot overwrite a later statement's result
	guard        *unmatched.Guard
	matched      func() (*state.Matched, error) // loaded for the first rule
	startup      startup
	joining      cancelable.Mutex // held while a consumer finds out whether it is new, and subscribes
	replays      sync.Map         // the cursors of running replays, by client ID
	statements   atomic.Int64     // counts the DDL that may have changed the list of tables

	// A reload can replace sinks, so Config.Sinks may be out of date.
	changing cancelable.Mutex // held to change this group, and to launch or halt sinks
	settings atomic.Pointer[settings]
	sinkList atomic.Pointer[[]*sinkRunner]
	built    int // sink runners so far
	launched bool

	judging sync.Mutex // held to decide whether all sinks have failed
	editing bool       // an operator is changing a cursor, which may end a failure

	measuring sync.Mutex
	retention atomic.Pointer[retention]

	mu       sync.Mutex
	startErr error
	final    *server.DestinationStatus // set by close
}

// currentConfig returns the configuration since the last reload. Config is that of the pipeline's start.
func (p *pipeline) currentConfig() *config.Destination { return p.settings.Load().Destination }

// current returns the saved state with currentConfig.
func (p *pipeline) current() *state.Destination { return p.With(p.currentConfig()) }

// restart is the stop cause that asks for a new pipeline under the same lease.
type restart struct {
	error
	known recovery.Facts // for its recovery
}

// requestedRestart is like restart, but not caused by a failure.
type requestedRestart string

func (r requestedRestart) Error() string { return string(r) }

// allSinksFailed is the stop cause of a pipeline with nobody left to serve.
type allSinksFailed struct{ error }

// newPipeline builds the components without waiting for any server.
// known is what the previous pipeline found out.
func newPipeline(s *supervisor, cfg *settings, saved *state.Destination, known recovery.Facts) (_ *pipeline, err error) {
	e := s.engine
	p := &pipeline{Destination: saved, scope: s.leaseScope.child(), engine: e, created: time.Now(), sourceFailed: make(chan error, 1),
		failures: s.failures, lags: &s.lags, catalog: &s.catalog, monitor: &s.monitor, changing: cancelable.NewMutex(), joining: cancelable.NewMutex(), startup: startup{known: known, lock: cancelable.NewMutex()}}
	p.settings.Store(cfg)
	p.sinkList.Store(new([]*sinkRunner))
	defer func() {
		if err != nil {
			p.closeSinks()
		}
	}()
	p.letterCase = factory.NewCaseWatch(cfg.global, cfg.Destination, p.warnAboutCase)
	p.exposures = newExposureWatch(cfg)
	p.cascades = repair.NewCascades(p.ParentKeys)
	p.ConfigureParentKeys(cfg.Destination)
	p.History.SetRules(factory.FollowedRules(cfg.Destination))
	watched := p.SourceState
	watched.WantsParents, watched.SkipsUpdates = p.repairsCascades, p.skipsUpdates
	watched.RuleDigest = p.ruleDigest
	watched.HeldBack = p.heldBackFromAll
	watched.Recipients = p.snapshotRecipients
	watched.GuardRemovals = p.guardRemovals
	watched.NeededColumns = p.neededColumns
	drift := p.driftRecorder("")
	watched.OnTable, watched.Drift = p.letterCase.Table, drift
	p.recorder = drift
	watched.OnRows = drift.Rows
	captured, err := tablefilter.New(cfg.Tables)
	if err != nil {
		return nil, err
	}
	watched.OnStatement = func(s *event.Statement) {
		if mayChangeTableList(s, captured) {
			p.statements.Add(1)
		}
		p.exposures.statement(s)
		p.logNewCopies(s)
		drift.Statement(s)
	}
	if p.source, err = e.drivers.NewReader(p.Config, watched, e.log, 0); err != nil {
		return nil, err
	}
	p.matched = sync.OnceValues(func() (*state.Matched, error) { return p.LoadMatched(p.soft) })
	if p.guard, err = p.newGuard(cfg, nil); err != nil {
		return nil, err
	}
	p.executor = p.newExecutor(func() {
		s.relocations.Add(1)
		p.retention.Store(nil) // it describes the lost position
	})
	name := p.Config.Name
	p.Snapshots.WatchSubscriptions(func() bool { return e.server.Subscribing(name) })
	if s.onLargeEvent != nil {
		p.source.OnLarge(func(size int) { s.onLargeEvent(size * int(p.settings.Load().RowFactor())) })
	}
	for i := range cfg.Sinks {
		r, err := newSinkRunner(p, cfg, &cfg.Sinks[i])
		if err != nil {
			return nil, err
		}
		p.sinkList.Store(new(append(p.sinks(), r)))
	}
	o := server.NewDestinationOptions(p.Config)
	o.Budget = e.budget
	o.Failed = p.readerFailed
	o.Admit = p.admit
	o.CheckFilter = p.checkFilter
	o.HeldBack = p.heldBackFromClients()
	o.Prepare = func(context.Context) error { return nil } // makes readers report a server change
	source := guardedSource{factory.Watched(p.source, stuck.Scope{Monitor: p.monitor}), p}
	return p, e.server.AddDestination(p.Config.Name, source, o)
}

func (p *pipeline) warnAboutCase(m factory.CaseMiss) {
	logonce.Warn(p.engine.log, "pattern protects a table whose letter case differs", "destination", p.Config.Name,
		"key", m.Key, "line", m.Line, "pattern", m.Pattern, "table", m.Table, "hint", factory.CaseMissHint)
}

// skipsUpdates is connector.Env.SkipsUpdates.
func (p *pipeline) skipsUpdates(clients []string) bool {
	return slices.ContainsFunc(p.sinks(), func(r *sinkRunner) bool {
		return r.cfg.SkipUnchanged && (len(clients) == 0 || slices.Contains(clients, r.client.Identity().Client))
	})
}

func (p *pipeline) sinks() []*sinkRunner { return *p.sinkList.Load() }

func (p *pipeline) replayer(cfg *settings) *replay.Replayer {
	return &replay.Replayer{
		Destination: p.With(cfg.Destination), Global: cfg.global, Limiter: p.engine.limiter,
		Observe: func(name string, parts *replay.Parts) {
			r := p.sink(name)
			if old := r.replaying.Swap(parts); old != nil {
				r.earlierRows.Add(old.Bridge.Status().PublishedRows)
			}
		},
	}
}

func (p *pipeline) sinkEnv() factory.SinkEnv {
	e := p.engine
	return factory.SinkEnv{Deployment: e.cfg.Deployment, Destination: p.Config.Name, Owner: p.Lease.Err, Stdout: e.opts.Stdout, Logger: e.log, Drivers: e.drivers, Budget: e.budget,
		Statements: p.statements.Load, FindRenames: p.findRenames}
}

func (p *pipeline) sink(name string) *sinkRunner {
	for _, r := range p.sinks() {
		if r.cfg.Name == name {
			return r
		}
	}
	return nil
}

// servesClients reports whether the destination exists for Canal clients or
// embedded subscribers, so that it stays up without a working sink.
func servesClients(cfg *config.Config, d *config.Destination) bool {
	return cfg.Canal != nil || len(d.Sinks) == 0
}

// start recovers the saved state, then starts the reader and the sinks.
func (p *pipeline) start() error {
	p.tasks.Go(p.watchRetention)
	ruleChanges := p.ruleChanges(p.settings.Load())
	err := p.recoverDestination(p.watched(p.soft, ""))
	p.tasks.Go(func() { p.logRevealed(ruleChanges) })
	if err != nil {
		return err
	}
	if err := p.trackSettings(p.settings.Load()); err != nil {
		return err
	}
	if err := p.noteFirstSinks(); err != nil {
		return err
	}
	p.tasks.Go(p.watchSnapshots)
	// Subscribe first, so that reading starts at the oldest cursor.
	if err := p.prepareSinks(p.sinks()); err != nil {
		return err
	}
	if err := p.engine.server.Start(p.soft, p.Config.Name); err != nil {
		return err
	}
	p.tasks.Go(func() { p.exposures.run(p.soft, p.source, p.engine.log.With("destination", p.Config.Name)) })
	p.tasks.Go(p.runRepairs)
	p.tasks.Go(p.recordOnceWorking)
	p.tasks.Go(p.logExistingCopies)
	p.tasks.Go(p.watchHeldBack)
	p.changing.Lock()
	defer p.changing.Unlock()
	p.launched = true
	p.failures.save()
	for _, r := range p.sinks() {
		r.launch()
	}
	return nil
}

// failStart stops the pipeline after start returned err.
func (p *pipeline) failStart(err error) {
	if p.restartIfRecoverable("", err) || p.stopping() {
		return
	}
	err = p.fail("", err)
	p.mu.Lock()
	p.startErr = err
	p.mu.Unlock()
	p.stop(err)
}

// restartIfRecoverable requests a restart if recovery can resolve the error of that
// subscription, or for "" of the destination.
func (p *pipeline) restartIfRecoverable(client string, err error) bool {
	skipsErrant := client == "" && recovery.SkipsErrant(p.currentConfig(), err)
	switch {
	case errors.Is(err, event.ErrAnotherServer):
		p.stop(&restart{error: err})
	case skipsErrant, recovery.AnswersLoss(p.Config, err):
		known := recovery.Facts{Lost: err, Returning: recovery.Restart{Client: client}}
		if end := p.startup.end.Load(); end != nil {
			known.StartedOn = end.ServerUUID
		}
		p.stop(&restart{err, known})
	default:
		return false
	}
	return true
}

func (p *pipeline) restartReason() error {
	switch cause := context.Cause(p.soft).(type) {
	case *restart:
		return cause.error
	case requestedRestart:
		return cause
	}
	return nil
}

// readerFailed is called by the server, which holds a lock, when a reader stops.
func (p *pipeline) readerFailed(err error) {
	client := ""
	if stop, ok := errors.AsType[*server.DestinationError](err); ok {
		client = stop.Client
	}
	if p.restartIfRecoverable(client, err) || !isSourceFailure(err) {
		return
	}
	select {
	case p.sourceFailed <- err:
	default:
	}
}

// isSourceFailure reports whether err comes from the main reader, as opposed to
// one sink or its catch-up reader.
func isSourceFailure(err error) bool {
	stop, ok := errors.AsType[*server.DestinationError](err)
	return ok && stop.Client == ""
}

// ring returns the server's status of the destination, or the last one.
func (p *pipeline) ring() server.DestinationStatus {
	p.mu.Lock()
	final := p.final
	p.mu.Unlock()
	if final != nil {
		return *final
	}
	return p.engine.server.StatusOf(p.Config.Name)
}

// sourceError returns why the main reader has stopped, or nil.
func (p *pipeline) sourceError() error {
	if err := p.ring().Err; !errors.Is(err, meta.ErrFenced) {
		return err
	}
	return nil
}

// resumeSource restarts the failed reader. Clients stay connected.
func (p *pipeline) resumeSource() {
	p.Log.Info("retrying source", "destination", p.Config.Name)
	p.failures.clear("")
	if err := p.engine.server.Restart(p.soft, p.Config.Name); err != nil {
		p.failStart(err)
	}
	for _, r := range p.sinks() {
		if err := r.failure(); isSourceFailure(err) && awaitsTable(err) {
			r.restart()
		}
	}
}

func (p *pipeline) stopIfAllSinksFailed() {
	p.judging.Lock()
	defer p.judging.Unlock()
	if all, err := p.sinkErrors(); all && !p.editing && !servesClients(p.engine.cfg, p.Config) {
		p.stop(&allSinksFailed{err})
	}
}

// sinkErrors joins the distinct errors of the failed sinks.
func (p *pipeline) sinkErrors() (all bool, joined error) {
	var errs []error
	all = true
	for _, r := range p.sinks() {
		err := r.failure()
		all = all && err != nil && !awaitsTable(err) && !r.suspended() // stay up, so that a rewind can be canceled
		if err != nil && !slices.ContainsFunc(errs, func(e error) bool { return e.Error() == err.Error() }) {
			errs = append(errs, err)
		}
	}
	return all, errors.Join(errs...)
}

// wait waits for the sinks of a stopping pipeline and returns its failures.
func (p *pipeline) wait() error {
	p.changing.Lock()
	for _, r := range p.sinks() {
		r.goroutine.Wait()
	}
	p.changing.Unlock()
	p.tasks.Wait()
	if cause, ok := context.Cause(p.soft).(*allSinksFailed); ok {
		return cause.error
	}
	_, err := p.sinkErrors()
	if len(p.sinks()) == 0 && p.engine.cfg.Canal == nil {
		err = p.failures.withAdvice("", p.sourceError()) // no sink reports it to the embedding program
	}
	return errors.Join(p.startErr, err)
}

// close stops the readers, saves the cursors and closes the sinks. Further
// calls do nothing.
func (p *pipeline) close() error {
	if p.final != nil {
		return nil
	}
	final := p.ring()
	p.mu.Lock()
	p.final = &final
	p.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), saveTimeout)
	defer cancel()
	defer p.closeSinks()
	return p.engine.server.RemoveDestination(ctx, p.Config.Name)
}

func (p *pipeline) closeSinks() {
	for _, r := range p.sinks() {
		r.close()
	}
	p.abort()
}
