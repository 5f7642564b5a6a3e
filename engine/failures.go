package engine

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/internal/control/recovery"
	"github.com/binlogmq/binlogmq/internal/control/recovery/executor"
	"github.com/binlogmq/binlogmq/internal/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// failures holds what has stopped in one destination, and saves it for the commands.
// It is safe for concurrent use.
type failures struct {
	saving lock // held to use the next group
	ctx    context.Context
	store  *state.Destination // nil without the lease
	saved  []state.Failure

	mu        sync.Mutex
	current   map[string]failure // by client ID; "" is the destination
	conflicts map[string]error   // by sink name; these outlast a restart of the pipeline
}

type failure struct {
	state.Failure
	sink   string // the only sink that has stopped, or ""
	advice string
}

func newFailures() *failures {
	return &failures{saving: newLock(), current: map[string]failure{}, conflicts: map[string]error{}}
}

// begin starts the record of a new pipeline.
func (f *failures) begin(ctx context.Context, store *state.Destination) {
	f.forget()
	f.saving.Lock()
	defer f.saving.Unlock()
	f.ctx, f.store = ctx, store
	f.saved, _ = state.LoadFailures(ctx, store.Store, store.Config.Name) // recovery reports a store that fails
}

// end stops saving, before the lease is released.
func (f *failures) end() {
	f.saving.Lock()
	defer f.saving.Unlock()
	f.store = nil
}

// forget drops the failures in memory.
func (f *failures) forget() {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.current)
}

// list returns the failures, the destination's first.
func (f *failures) list() (all []state.Failure) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, client := range slices.Sorted(maps.Keys(f.current)) {
		all = append(all, f.current[client].Failure)
	}
	return all
}

func (f *failures) save() {
	f.saving.Lock()
	defer f.saving.Unlock()
	now := f.list()
	if f.store == nil || slices.Equal(now, f.saved) {
		return
	}
	ctx, cancel := context.WithTimeout(f.ctx, saveTimeout)
	defer cancel()
	if err := state.SaveFailures(ctx, f.store.Store, f.store.Config.Name, now); err != nil {
		f.store.Log.Debug("cannot save the failures", "destination", f.store.Config.Name, "error", err)
		return
	}
	f.saved = now
}

// add records a failure, and reports whether it is new.
func (f *failures) add(added failure, err error) bool {
	defer f.save()
	f.mu.Lock()
	defer f.mu.Unlock()
	if sink := added.Sink(); sink != "" && recovery.Conflict(err) && !errors.Is(err, meta.ErrFenced) {
		f.conflicts[sink] = err
	}
	if f.current[added.Client].Error == added.Error {
		return false
	}
	f.current[added.Client] = added
	return true
}

func (f *failures) clear(client string) {
	f.mu.Lock()
	_, failed := f.current[client]
	delete(f.current, client)
	f.mu.Unlock()
	if failed {
		f.save()
	}
}

// withAdvice adds the advice for a recorded failure to its error, which may be nil.
func (f *failures) withAdvice(client string, err error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if known := f.current[client]; err != nil && known.advice != "" {
		return errcode.Advise(err, known.sink, known.advice)
	}
	return err
}

// held returns the conflict that keeps a sink stopped until an operator releases it.
func (f *failures) held(sink string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.conflicts[sink]
}

func (f *failures) release(sinks ...string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, sink := range sinks {
		delete(f.conflicts, sink)
	}
}

// fail records the failure of a subscription, or for "" of the destination. It returns
// err with the command that ends it.
func (p *pipeline) fail(client string, err error) error {
	if p.Lease.Err() != nil || isOutdated(err) {
		return err // it concerns this node only
	}
	ctx, cancel := context.WithTimeout(p.hard, saveTimeout)
	defer cancel()
	f := recovery.NewFailure(client, err, time.Now())
	advice := p.executor.Advice(ctx, p.engine.cfg.Path(), f)
	sink, sinks := f.Sink(), p.sinks()
	if client == "" && len(sinks) == 1 {
		sink = sinks[0].cfg.Name
	}
	// A pipeline with one subscriber ends here, and its last message has the advice.
	others := len(sinks) > 1 || servesClients(p.engine.cfg, p.Config)
	advice += p.engine.stopFirstAdvice(others)
	if p.failures.add(failure{f, sink, advice}, err) && others && !recovery.Temporary(err) {
		p.Log.Error("stopped until an operator acts", "destination", p.Config.Name, "client", client, "code", f.Code, "hint", strings.TrimPrefix(advice, "or "))
	}
	return errcode.Advise(err, sink, advice)
}

// explain records an error that ends the destination, unless its pipeline has.
func (s *supervisor) explain(err error) error {
	if _, owned := errors.AsType[*meta.OwnedError](err); owned || len(s.failures.list()) > 0 || isOutdated(err) {
		return err
	}
	advice := "to see the choices, run: " + executor.Command(s.engine.cfg.Path(), s.name, "", "") + s.engine.stopFirstAdvice(false)
	s.failures.add(failure{Failure: recovery.NewFailure("", err, time.Now()), advice: advice}, err)
	return errcode.Advise(err, "", advice)
}

// stopFirstAdvice completes the advice to run recover, if the command cannot reach a
// process that stays up. others is whether other subscribers keep it up.
func (e *Engine) stopFirstAdvice(others bool) string {
	if e.cfg.Admin.Listen != "" || e.opts.Once || !others && !e.waitsOnFailure() {
		return ""
	}
	return "; admin.listen is not set, so stop binlogmq before you run recover, and start it afterward"
}
