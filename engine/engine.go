package engine

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/mirror/repair"
	"github.com/binlogmq/binlogmq/control/mirror/verify/scratch"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/engine/internal/memlimit"
	"github.com/binlogmq/binlogmq/internal/lib/cancelable"
	mysqldial "github.com/binlogmq/binlogmq/internal/lib/dial/mysql"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/meta"
	"github.com/binlogmq/binlogmq/server"
	"github.com/binlogmq/binlogmq/store"
)

// saveTimeout limits the final save of cursors, which even an aborted shutdown
// attempts.
const saveTimeout = 5 * time.Second

// ErrClosed is returned by calls on an engine that has shut down.
var ErrClosed = errors.New("engine is closed")

// Options are the settings that a configuration cannot express. The zero value
// is ready to use.
type Options struct {
	// Logger receives the log. Nil logs to standard error as the configuration's
	// log section specifies.
	Logger *slog.Logger

	// LogLevel, if it is the level of Logger, follows log.level across reloads.
	LogLevel *slog.LevelVar

	// LoadConfig returns the configuration for [Engine.Reload]. Nil rereads the
	// file that the initial one was loaded from.
	LoadConfig func() (*config.Config, error)

	// Version is shown in the health report and in binlogmq_build_info.
	Version string

	// State replaces the configured state store; the caller closes it. Use
	// new(meta.Memory) to save nothing.
	State meta.Backend

	// Stdout receives the output of file sinks with the path "-". Nil means
	// standard output.
	Stdout io.Writer

	// OnlySinks declares that the program uses neither [Engine.Consume] nor [Engine.Server], so
	// that snapshots need not read tables which no sink publishes.
	OnlySinks bool

	// Once makes [Engine.Run] return when the sinks have published everything that was
	// committed before the call, and have finished their snapshots and repairs. It returns
	// nil only if all of that is confirmed and saved. It waits for no operator, lease or
	// subscriber, and gives up after five minutes without progress.
	Once bool

	// LimitMemory lets the engine set the garbage collector's memory limit from
	// the configured bound, unless GOMEMLIMIT is set. It then also adjusts GOGC,
	// unless that is set. Both apply to the whole process.
	LimitMemory bool

	// EstimateLoad makes [Check] report the expected load on each source.
	EstimateLoad bool

	// TracerProvider receives a trace for each sampled batch. Nil disables
	// tracing. For metrics, pass [Engine.Status] to [admin.RegisterMetrics].
	TracerProvider trace.TracerProvider
}

// Engine runs the destinations of one configuration. It is safe for concurrent
// use.
type Engine struct {
	cfg     *config.Config // at startup; valid for the keys that a reload cannot change
	node    string
	opts    Options
	drivers *factory.Drivers // nil outside simulations
	log     *slog.Logger
	started time.Time
	store   meta.Backend
	member  *member
	server  *server.Server
	limiter *memlimit.Limiter
	budget  *store.Budget
	pacer   *repair.Pacer
	space   *scratch.Space

	tempBytes int64 // see repair.Repairer

	consumers    sync.Map     // the names of running Consume calls
	consuming    atomic.Int32 // positive while a Consume call runs, or is about to
	oncePatience time.Duration

	// Locks are taken in this order: reloading, pipeline.changing, the startup lock, the
	// executor's lock, the server's control lock, and the server's destination mutex.
	reloading      cancelable.Mutex // held to replace the next two fields
	current        atomic.Pointer[config.Config]
	supervisorList atomic.Pointer[[]*supervisor]
	checked        *checkedConfig // by the last dry run; guarded by reloading
	totals         totals
	reported       logonce.Set // the lasting warnings that reloads have returned

	scope     scope
	ran       atomic.Bool
	running   atomic.Bool   // Run has launched the supervisors
	hasSocket atomic.Bool   // Run has created the socket for commands
	done      chan struct{} // closed once everything is released
}

// New validates a copy of cfg, fills in defaults, opens the state store and
// builds the components. It does not wait for any server. Call [Engine.Run] or
// [Engine.Shutdown] to release the engine's resources.
func New(cfg *config.Config, opts Options) (*Engine, error) { return newEngine(cfg, opts, nil) }

func newEngine(cfg *config.Config, opts Options, drivers *factory.Drivers) (*Engine, error) {
	cfg, err := cfg.Resolve()
	if err != nil {
		return nil, err
	}
	if err := factory.CheckImports(cfg); err != nil {
		return nil, err
	}
	if opts.Once && !slices.ContainsFunc(cfg.Destinations, func(d config.Destination) bool { return len(d.Sinks) > 0 }) {
		return nil, errcode.EngineIncomplete.New("no pipeline has a sink to publish to").WithFix("add a sink, or run without --once")
	}
	tempBytes, err := scratch.LimitFromEnv()
	if err != nil {
		return nil, err
	}
	if opts.Logger == nil {
		opts.LogLevel = new(slog.LevelVar)
		opts.Logger = factory.NewAdjustableLogger(cfg.Log, opts.LogLevel, os.Stderr)
	}
	e := &Engine{cfg: cfg, opts: opts, drivers: drivers, pacer: repair.NewPacer(), space: scratch.New(), tempBytes: tempBytes, oncePatience: oncePatience,
		log: outage.Limit(logonce.Filter(opts.Logger)), started: time.Now(), store: opts.State, reloading: cancelable.NewMutex(), done: make(chan struct{})}
	e.logWarnings(cfg)
	mysqldial.EndPauses() // of an earlier engine in this process
	if e.store == nil {
		if e.store, err = factory.JoinState(cfg, e.log); err != nil {
			return nil, errcode.StateAccess.Wrap(err)
		}
		e.log.Info("state store opened", "path", factory.StateLocation(cfg))
	}
	e.node, _ = os.Hostname() // only for display
	if directory, ok := e.store.(meta.Directory); ok {
		e.node = directory.Node()
	}
	e.current.Store(cfg)
	e.budget = store.NewBudget(cfg.BufferBudget())
	if opts.LimitMemory {
		e.limiter = memlimit.Start(cfg)
	}
	e.scope = newScope(context.Background(), context.Background())
	e.member = newMember(e)
	cursors := state.CursorStore{Store: e.store, ParentKeys: e.parentKeys}
	e.server = server.New(server.Options{Meta: cursors, Logger: e.log, SaveInterval: cfg.Meta.SaveInterval.Value(), IdleSaveInterval: factory.IdleSaveInterval(e.store)})
	var all []*supervisor
	for i := range cfg.Destinations {
		all = append(all, newSupervisor(e, newSettings(cfg, &cfg.Destinations[i])))
	}
	e.supervisorList.Store(&all)
	e.member.noteSettings()
	for _, s := range all {
		if _, remote := e.store.(meta.Remote); remote {
			continue
		}
		// Nobody competes for a local store, so report build errors right away.
		if err := s.acquire(); err != nil {
			return nil, errors.Join(errcode.EngineFailed.Wrap(err), e.close())
		}
		s.enter(starting)
	}
	return e, nil
}

// Run publishes until ctx ends, [Engine.Shutdown] is called or, unless on_failure is
// wait, every destination has failed. It then waits up to stop_timeout for messages in flight, saves the
// cursors and releases all resources. It returns the errors of the destinations
// and sinks that had failed and not recovered. An engine runs only once.
//
// With file state and without [Options.State], Run also serves the commands of the
// same user, through the socket admin.sock in the state directory.
func (e *Engine) Run(ctx context.Context) (err error) {
	if e.ran.Swap(true) {
		return ErrClosed
	}
	defer func() { err = errors.Join(err, e.close()) }()
	defer context.AfterFunc(ctx, func() {
		e.log.Info("shutting down", "reason", context.Cause(ctx))
		e.scope.stop(ErrClosed)
	})()
	if e.drivers == nil { // a simulation uses no disk
		if err := scratch.RemoveAbandoned(); err != nil {
			e.log.Warn("cannot remove abandoned temporary files", "error", err)
		}
	}
	socket, removeSocket := e.listenForCommands()
	defer removeSocket()
	dashboard := "off"
	if e.cfg.Admin.Listen != "" || socket != nil {
		api, listenErr := e.serveAdmin(socket)
		if listenErr != nil {
			return listenErr
		}
		defer func() { err = errors.Join(err, api.Close(e.scope.hard)) }()
		if e.cfg.Admin.Listen != "" {
			e.log.Info("admin server listening", "address", api.Addr())
		}
		if e.cfg.Admin.Listen != "" && e.cfg.Admin.HasToken() {
			dashboard = factory.DashboardURL(api.Addr(), e.cfg.Admin.TLS != nil)
		}
	}
	var wg sync.WaitGroup
	var canalErr error
	if e.cfg.Canal != nil {
		canal, err := factory.NewCanalServer(e.cfg, e.server, e.log)
		if err != nil {
			return errcode.EngineFailed.Wrap(err)
		}
		listener, err := net.Listen("tcp", e.cfg.Canal.Listen)
		if err != nil {
			return errcode.EngineListen.Errorf("canal: %w", err).WithFix("set canal.listen to a free address")
		}
		e.log.Info("Canal server listening", "address", listener.Addr().String(), "filter", e.cfg.Canal.Filter)
		wg.Go(func() { canalErr = canal.Serve(e.scope.soft, listener) })
	}
	// Polling would slow a simulation down. A job is not ready for anything: it ends, or fails.
	if e.drivers == nil && !e.opts.Once {
		wg.Go(func() { e.announceReady(dashboard) })
	}
	wg.Go(e.member.run)
	err = e.supervise()
	wg.Wait()
	return errors.Join(err, canalErr)
}

func (e *Engine) supervisors() []*supervisor { return *e.supervisorList.Load() }

// supervise runs the destinations until the engine stops.
func (e *Engine) supervise() error {
	initial := e.supervisors()
	e.running.Store(true)
	for _, s := range initial {
		go s.run()
	}
	var unfinished error
	if e.opts.Once {
		unfinished = e.completeAll(initial)
	}
	<-e.scope.soft.Done()
	e.reloading.Lock() // a reload may still add supervisors
	defer e.reloading.Unlock()
	var errs []error
	for _, s := range e.supervisors() {
		<-s.done
		errs = append(errs, s.err)
	}
	return errors.Join(append(errs, unfinished)...)
}

// Shutdown stops the engine gracefully and waits for it. If ctx ends first, the
// engine stops waiting for messages in flight; the next start replays them.
// [Engine.Run] reports failures, so Shutdown returns an error only if Run was
// never called and releasing resources fails.
func (e *Engine) Shutdown(ctx context.Context) error {
	e.scope.stop(ErrClosed)
	defer context.AfterFunc(ctx, e.scope.abort)()
	if !e.ran.Swap(true) {
		return e.close()
	}
	<-e.done
	return nil
}

// close releases resources in reverse order. No supervisor is running.
func (e *Engine) close() error {
	defer close(e.done)
	defer e.scope.abort()
	defer e.limiter.Stop()
	e.scope.stop(ErrClosed)
	var errs []error
	for _, s := range e.supervisors() {
		errs = append(errs, s.release())
		s.enter(stopped)
	}
	ctx, cancel := context.WithTimeout(context.Background(), saveTimeout)
	defer cancel()
	errs = append(errs, e.server.Stop(ctx))
	if e.opts.State == nil {
		errs = append(errs, e.store.Close())
	}
	return errors.Join(errs...)
}

// stopIfAllFailed ends Run once each destination has failed here or stopped on another node, unless
// on_failure is wait. Outdated settings do not count, because a reload fixes them.
func (e *Engine) stopIfAllFailed() {
	if !e.waitsOnFailure() && !slices.ContainsFunc(e.supervisors(), func(s *supervisor) bool {
		now := s.observe()
		if now.phase == standby {
			owner, _ := e.member.roster.View().OtherOwner(s.name)
			return !owner.KeepsStop
		}
		return now.phase != failed || isOutdated(now.err)
	}) {
		e.scope.stop(ErrClosed)
	}
}

func (e *Engine) waitsOnFailure() bool {
	return !e.opts.Once && e.current.Load().OnFailure == config.FailureWait
}
