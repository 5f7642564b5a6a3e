package engine

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/cancelable"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// failures holds what has stopped in one destination, and saves it for the commands.
// It is safe for concurrent use.
type failures struct {
	saving cancelable.Mutex // held to use the next group
	ctx    context.Context
	store  *state.Destination // nil without the lease
	saved  []state.Failure

	mu        sync.Mutex
	current   map[string]failure       // by client ID; "" is the destination
	conflicts map[string]error         // by sink name; these outlast a restart of the pipeline
	tried     map[string]state.Failure // by client ID, the last failure that got a choice; likewise
	unsaved   int                      // failures in current whose save has not ended
	seen      map[string]time.Time     // by text, when each stop was first about to be shown
}

type failure struct {
	state.Failure
	advice errcode.Advice
}

func newFailures() *failures {
	return &failures{saving: cancelable.NewMutex(), current: map[string]failure{}, conflicts: map[string]error{}, tried: map[string]state.Failure{}, seen: map[string]time.Time{}}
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
	clear(f.seen)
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
		f.store.Log.Warn("cannot save the failures", "destination", f.store.Config.Name, "error", err,
			"hint", "once this process has ended, recover may not list them")
		return
	}
	f.saved = now
}

// add records a failure, and reports whether it is new.
func (f *failures) add(added failure, err error) (isNew bool) {
	f.mu.Lock()
	if sink := added.Sink(); sink != "" && recovery.Conflict(err) && !errors.Is(err, meta.ErrFenced) {
		f.conflicts[sink] = err
	}
	if isNew = f.current[added.Client].Error != added.Error; isNew {
		f.current[added.Client] = added
	}
	f.unsaved++
	f.mu.Unlock()
	f.save()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.unsaved--
	return isNew
}

func (f *failures) clear(client string) {
	f.mu.Lock()
	_, failed := f.current[client]
	delete(f.current, client)
	clear(f.seen)
	f.mu.Unlock()
	if failed {
		f.save()
	}
}

// firstSeen returns when it was first called for a stop, since the last retry.
func (f *failures) firstSeen(err error) time.Time {
	text := err.Error()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.seen[text].IsZero() {
		f.seen[text] = time.Now()
	}
	return f.seen[text]
}

// recorded reports whether a failure is known, and has been saved if the store allows that.
func (f *failures) recorded(client string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, ok := f.current[client]
	return ok && f.unsaved == 0
}

// withAdvice adds the advice for a recorded failure to its error, which may be nil.
func (f *failures) withAdvice(client string, err error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if known, ok := f.current[client]; ok && err != nil {
		return errcode.Advise(err, known.advice)
	}
	return err
}

// noteChoice remembers a choice, so that it is not recommended again if the same transaction fails again.
func (f *failures) noteChoice(failure state.Failure, choice string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if failure.Tried = choice; choice != recovery.Retry && failure.Transaction != (event.TxnID{}) {
		f.tried[failure.Client] = failure
	}
}

// describe returns the failure for an error that has just occurred.
func (f *failures) describe(client string, err error) state.Failure {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := recovery.NewFailure(client, err, time.Now())
	if last := f.tried[client]; recovery.FailureID(last) == recovery.FailureID(now) {
		now.Tried = last.Tried
	}
	return now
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
	f := p.assess(client, err)
	// A pipeline with one subscriber ends here, and its last message has the advice.
	if p.failures.add(f, err) && p.isShared() && !recovery.Temporary(err) {
		p.Log.Error("stopped until an operator acts", "destination", p.Config.Name, "client", client, "code", f.Code, "hint", errcode.Flatten(errcode.Advise(err, f.advice)).Hint())
	}
	return errcode.Advise(err, f.advice)
}

// assess returns the failure for an error, with advice that fits the saved state.
func (p *pipeline) assess(client string, err error) failure {
	ctx, cancel := context.WithTimeout(p.hard, saveTimeout)
	defer cancel()
	othersRun := client != "" && p.isShared()
	staysUp := othersRun || awaitsTable(err) || servesClients(p.engine.cfg, p.Config) || len(p.engine.supervisors()) > 1
	f := p.failures.describe(client, err)
	return failure{f, p.executor.Advice(ctx, f, p.engine.process(staysUp))}
}

// isShared reports whether the pipeline may have more than one subscriber.
func (p *pipeline) isShared() bool {
	return len(p.sinks()) > 1 || servesClients(p.engine.cfg, p.Config)
}

// explain records an error that ends the destination, unless its pipeline has.
func (s *supervisor) explain(err error) error {
	if _, owned := errors.AsType[*meta.OwnedError](err); owned || len(s.failures.list()) > 0 || isOutdated(err) {
		return err
	}
	advice := executor.ListChoices(s.engine.cfg.Path(), s.name, "", s.engine.process(false))
	s.failures.add(failure{recovery.NewFailure("", err, time.Now()), advice}, err)
	return errcode.Advise(err, advice)
}

// process says how commands can reach this process after a stop. inUse is whether
// something else keeps it up.
func (e *Engine) process(inUse bool) executor.Process {
	switch {
	case e.opts.Once:
		return executor.ExitedOnce
	case !inUse && !e.waitsOnFailure():
		return executor.Exited
	case !e.reachable():
		return executor.Unreachable
	}
	return executor.Reachable
}
