package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/mirror/repair"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const (
	oncePatience = 5 * time.Minute // without progress
	oncePoll     = 50 * time.Millisecond

	refusalShare = 20 // a refusal gets this fraction of the patience, because a new grant or password takes a moment to spread
)

var (
	errReplaced = errors.New("the pipeline or its settings were replaced")
	errNoSinks  = errors.New("no sink is left to wait for")
)

// refusals are the errors that a reader or a sink keeps retrying, although only an operator can end them.
var refusals = []errcode.Code{
	errcode.KafkaAccessDenied, errcode.KafkaAuthentication, errcode.KafkaTLS, errcode.KafkaTopicMissing,
	errcode.PulsarAccessDenied, errcode.PulsarDeduplicationOff, errcode.PulsarHoldDenied, errcode.PulsarSchemaEnforced,
	errcode.PulsarTLS, errcode.PulsarTopicMissing, errcode.PulsarTopicTerminated,
	errcode.SinkRegistryDenied,
	errcode.SourceHostBlocked, errcode.SourceLoginFailed, errcode.SourcePrivilegeMissing, errcode.SourceTLS,
}

// completeAll ends each destination when its work for Options.Once is done, and then the engine.
func (e *Engine) completeAll(all []*supervisor) error {
	defer e.scope.stop(ErrClosed)
	errs := make([]error, len(all))
	var wg sync.WaitGroup
	for i, s := range all {
		wg.Go(func() { errs[i] = (&completion{supervisor: s, progress: newProgress()}).run() })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// completion follows one destination through Options.Once. Each stage fixes its goal when
// it begins, so that it ends under constant writes. A restart or reload repeats the stages.
// A sink that cannot finish is left out, and the others continue (I14: sinks are independent).
type completion struct {
	supervisor *supervisor
	progress   *progress

	pipeline *pipeline
	settings *settings
	sinks    []*sinkRunner    // that can still finish
	problems []error          // of the others
	ordinal  int64            // that the sinks have acknowledged
	source   connector.Status // when the reader last delivered events
}

// run stops the destination. It returns the reasons for unfinished work that the supervisor
// does not report itself.
func (c *completion) run() error {
	s, err := c.supervisor, errReplaced
	for errors.Is(err, errReplaced) {
		err = c.runStages()
	}
	s.scope.stop(ErrClosed)
	<-s.done
	if err == nil {
		err = c.checkSaved()
	}
	if err == nil && s.err == nil && len(c.problems) == 0 {
		s.log.Info("destination is up to date")
	}
	var errs []error
	reported := errcode.Text(s.err)
	for _, problem := range append(c.problems, err) {
		if text := errcode.Text(problem); !errors.Is(problem, errNoSinks) && !strings.Contains(reported, text) {
			errs, reported = append(errs, problem), reported+text
		}
	}
	return errors.Join(errs...)
}

func (c *completion) runStages() error {
	c.pipeline, c.sinks, c.problems = nil, nil, nil
	if len(c.supervisor.settings.Load().Sinks) == 0 {
		return errNoSinks
	}
	stages := []func() error{c.awaitStart, c.awaitSubscriptions, c.awaitBinlog, c.awaitSnapshots, c.awaitReceipts, c.awaitRepairs, c.reportHeldBack}
	for _, stage := range stages {
		if err := stage(); err != nil {
			return err
		}
	}
	return c.pipeline.source.Status().Unlogged
}

// await polls done until it returns true or the wait is pointless.
func (c *completion) await(what string, done func() bool) error {
	s := c.supervisor
	for c.progress.note(what, 0); ; _ = retry.Sleep(s.scope.soft, oncePoll) { // the next round notices a shutdown
		if now := s.observe(); now.err != nil {
			return now.err
		}
		if s.scope.stopping() {
			return errcode.EngineIncomplete.Errorf("pipeline %s: interrupted while waiting for %s", s.name, what).WithFix("run the command again")
		}
		if err := c.checkPipeline(); err != nil {
			return err
		}
		if done() {
			return nil
		}
		if c.progress.idle() > s.engine.oncePatience {
			return errcode.EngineIncomplete.Errorf("pipeline %s: no progress for %v while waiting for %s", s.name, s.engine.oncePatience, what).
				WithFix("remove the cause that the log names, and run the command again")
		}
	}
}

// isRefused reports whether err needs an operator, and has kept the run from making progress.
func (c *completion) isRefused(err error) bool {
	return slices.Contains(refusals, errcode.Of(err)) && c.progress.idle() > c.supervisor.engine.oncePatience/refusalShare
}

// checkPipeline leaves out the sinks that have stopped, are paused or are refused.
func (c *completion) checkPipeline() error {
	p := c.pipeline
	if p == nil {
		return nil
	}
	ring := p.ring()
	c.sinks = slices.DeleteFunc(c.sinks, func(r *sinkRunner) bool {
		err := r.failure()
		switch {
		case r.paused():
			err = errcode.EngineIncomplete.Errorf("pipeline %s: sink %s is paused", p.Config.Name, r.cfg.Name).
				WithFix(errcode.Command("resume", p.engine.cfg.Path(), "--destination", p.Config.Name, "--sink", r.cfg.Name))
		case err == nil && ring.Err != nil && r.status(ring, p.source.Status()).Behind <= 0:
			err = p.showStop("", ring.Err, resultPatience)
		case err == nil:
			err = c.refusalOf(r)
		}
		if err != nil {
			c.problems = append(c.problems, err)
		}
		return err != nil
	})
	replaced := slices.ContainsFunc(c.sinks, func(r *sinkRunner) bool { return p.sink(r.cfg.Name) != r })
	switch {
	case replaced || p.stopping() || p.settings.Load() != c.settings: // a failover also fails the sinks
		return errReplaced
	case len(c.sinks) == 0:
		return errNoSinks
	}
	if err := p.source.Status().Err; c.isRefused(err) {
		return err
	}
	return nil
}

// refusalOf returns the error of a sink that is refused, or nil.
func (c *completion) refusalOf(r *sinkRunner) error {
	active := r.publisher.Load().Bridge
	if parts := r.replaying.Load(); parts != nil {
		active = parts.Bridge
	}
	if err := active.Status().Err; c.isRefused(err) {
		return fmt.Errorf("pipeline %s, sink %s: %w", c.supervisor.name, r.cfg.Name, err)
	}
	return nil
}

func (c *completion) awaitStart() error {
	return c.await("the start", func() bool {
		now := c.supervisor.observe()
		p := now.pipeline
		if p == nil || p.stopping() {
			return false
		}
		if now.phase != running {
			c.sinksReached(p, p.sinks(), 0) // a start can include replays
			return false
		}
		c.pipeline, c.settings, c.sinks = p, p.settings.Load(), slices.Clone(p.sinks())
		return true
	})
}

// awaitSubscriptions waits for replays and rewinds. The sinks have then requested the
// snapshots that they need.
func (c *completion) awaitSubscriptions() error {
	return c.await("the sinks to start", func() bool { return c.sinksReached(c.pipeline, c.sinks, 0) })
}

// sinksReached reports whether all sinks are on the stream and have acknowledged an ordinal.
// Only those that have not can make progress.
func (c *completion) sinksReached(p *pipeline, sinks []*sinkRunner, ordinal int64) bool {
	source := p.source.Status()
	c.noteSourceWork(&source, !source.Connected)
	ring, all := p.ring(), true
	c.progress.note("events of other readers", source.Events-ring.Events)
	for _, r := range sinks {
		s := r.status(ring, source)
		if s.State != bridge.Running.String() || s.Replaying || s.Ordinal < ordinal {
			key := fmt.Sprint("sink ", s.Name, s.State, s.Replaying)
			c.progress.note(key, s.Ordinal)
			all = false
		}
	}
	return all
}

// noteSourceWork counts the work of readers that moves no cursor. Unless the stage waits
// for the main reader, its lookups and bytes say nothing.
func (c *completion) noteSourceWork(s *connector.Status, awaitsReader bool) {
	if scan := s.Scan; scan != nil && scan.File != "" {
		c.progress.note(fmt.Sprint("scan ", scan.Purpose, scan.File, s.Events), int64(scan.Offset))
	} else if scan != nil { // a silent search counts once it has outlasted the earlier attempts
		c.progress.note("search", int64(time.Since(scan.Since)))
	}
	// After a failure, the reader repeats its work until it delivers again.
	if s.Events != c.source.Events {
		c.source = *s
	}
	if awaitsReader && s.Err == nil && s.Reconnects == c.source.Reconnects {
		lookups, _ := c.supervisor.monitor.Lookups()
		c.progress.note("lookups", lookups.(int64))
		c.progress.note("MiB read", s.Bytes>>20) // heartbeats do not add up to that
	}
}

// awaitBinlog waits until the ring has received everything that is committed now.
func (c *completion) awaitBinlog() error {
	p := c.pipeline
	var end event.Position
	var tries outage.Retry
	err := c.await("the source", func() bool {
		if s := p.source.Status(); !s.Connected {
			c.noteSourceWork(&s, true)
			return false
		}
		ctx, cancel := context.WithTimeout(p.soft, time.Minute)
		defer cancel()
		var err error
		if end, err = p.source.End(ctx); err != nil && !p.stopping() {
			tries.Failed(c.supervisor.log, "cannot find the end of the binlog; retrying", err)
			_ = retry.Sleep(p.soft, 5*time.Second)
		}
		return err == nil
	})
	if err != nil {
		return err
	}
	tries.Succeeded()
	asked := time.Now()
	var stall error // a stalled replica lacks committed changes
	err = c.await("the end of the binlog", func() bool {
		s, ring := p.source.Status(), p.ring()
		stall = s.Stalled
		if ring.Position.Reached(&end) || hasRead(&s, end, asked) {
			return s.LagKnown && !s.StallUnknown && (stall == nil || s.StallLasts)
		}
		c.progress.note("ordinal read", ring.Put)
		c.progress.note("offset in "+s.File, int64(s.Offset))
		c.noteSourceWork(&s, true)
		return false
	})
	if stall != nil { // the sinks still get what the replica has
		c.problems = append(c.problems, stall)
	}
	return err
}

func (c *completion) awaitSnapshots() error {
	p, began := c.pipeline, time.Now()
	awaited := func(q snapshot.Request) bool {
		if q.Repair != nil && q.At.After(began) {
			return false
		}
		to := q.Recipients()
		return len(to) == 0 || slices.ContainsFunc(c.sinks, func(r *sinkRunner) bool { return slices.Contains(to, r.client.Identity().Client) })
	}
	var blocked error
	last := p.Snapshots.Status().Progress
	err := c.await("a snapshot", func() bool {
		saved, active := p.Snapshots.Status(), p.source.Status().Snapshot
		if !slices.ContainsFunc(saved.Queue, awaited) {
			return true
		}
		if connector.IsStop(active.Err) && active.State == connector.SnapshotFailing {
			blocked = active.Err
		}
		if awaited(saved.Queue[0]) && !reflect.DeepEqual(saved.Progress, last) {
			last = saved.Progress
			c.progress.advance()
		}
		return blocked != nil
	})
	if blocked != nil {
		return cmp.Or(c.awaitReceipts(), blocked)
	}
	return err
}

func (c *completion) awaitReceipts() error {
	p := c.pipeline
	c.ordinal = max(p.Snapshots.Last(), p.ring().Put)
	return c.await("the brokers to confirm", func() bool { return c.sinksReached(p, c.sinks, c.ordinal) })
}

func (c *completion) awaitRepairs() error {
	p, finish := c.pipeline, new(repair.Finish)
	p.finish.Store(finish)
	var stall error // repairs publish nothing from a stalled replica
	err := c.await("repairs", func() bool {
		if s := p.source.Status(); s.StallLasts {
			stall = s.Stalled
			return true
		}
		c.progress.note("repair steps", p.engine.pacer.Steps())
		return !slices.ContainsFunc(c.sinks, func(r *sinkRunner) bool {
			done, _ := finish.Result(r.cfg.Name)
			return !done
		})
	})
	if err = cmp.Or(err, stall); err != nil {
		return err
	}
	for _, r := range c.sinks {
		if _, err := finish.Result(r.cfg.Name); err != nil {
			c.problems = append(c.problems, err)
		}
	}
	ctx, cancel := context.WithTimeout(p.hard, time.Minute)
	defer cancel()
	return errcode.StateAccess.Wrap(p.Drifts.SaveAll(ctx))
}

// checkSaved reads the cursors back, because a shutdown does not report a lost lease.
func (c *completion) checkSaved() error {
	e := c.supervisor.engine
	ctx, cancel := context.WithTimeout(e.scope.hard, time.Minute)
	defer cancel()
	for _, r := range c.sinks {
		saved, err := e.store.Load(ctx, r.client.Identity())
		if err != nil {
			return errcode.StateAccess.Wrap(err)
		}
		if saved.Cursor.Last() < c.ordinal {
			return errcode.EngineIncomplete.Errorf("pipeline %s: the position of sink %s was not saved", c.supervisor.name, r.cfg.Name).WithFix("run the command again")
		}
	}
	return nil
}
