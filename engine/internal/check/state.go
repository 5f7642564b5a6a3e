package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/recovery/executor"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/finding"
	"github.com/binlogmq/binlogmq/meta"
)

// openState opens the configured store for reading. If that fails or nothing is
// saved yet, the other checks use an empty store.
func (c *checker) openState(ctx context.Context) {
	c.section = "state store " + factory.StateLocation(c.cfg)
	c.store = new(meta.Memory)
	if c.failed(factory.CheckStateWritable(c.cfg)) {
		return
	}
	store, err := factory.ReadState(c.cfg)
	if c.failed(err) {
		return
	}
	if store == nil {
		c.infof("writable; created at the first start")
		return
	}
	unsafe, err := factory.CheckStateDatabase(ctx, c.cfg, store)
	for _, setting := range unsafe {
		c.warn(setting+", so a crash of the state database can lose saved state", "set it to 1")
	}
	var ids []meta.Identity
	if err == nil {
		ids, err = store.List(ctx, "")
	}
	if err != nil {
		c.failed(errors.Join(factory.ExplainStateTimeout(c.cfg, err), store.Close()))
		return
	}
	c.store = store
	c.infof("reachable, saved positions: %d", len(ids))
	c.stateEncryption(ctx)
}

// stateEncryption reports how the connection is protected, also in the short output.
func (c *checker) stateEncryption(ctx context.Context) {
	summary, fix, err := factory.StateEncryption(ctx, c.store)
	switch {
	case c.failed(err), summary == "":
	case fix != "":
		c.warn("the connection is "+summary, fix)
	default:
		c.add(Finding{Severity: SeverityInfo, Message: "the connection is " + summary, Brief: summary})
	}
}

// start checks the position at which a destination without cursors starts.
func (c *destinationCheck) start(ctx context.Context) {
	d := c.Config
	if at, fixed, _ := c.executor(c.Destination, c.source, nil).SavedStart(ctx); fixed {
		c.infof("no position is saved; the first client begins at %s", state.PositionText(at))
		return
	}
	at, reachable, err := c.source.CheckStart(ctx)
	permanent := connector.IsStop(err)
	switch {
	case !reachable:
	case err == nil, recovery.SkipsErrant(d, err):
		c.infof("no position is saved; start: %s begins at %s", d.Start, state.PositionText(at))
	case recovery.AnswersLoss(d, err):
		f := finding.FromError(SeverityWarning, "", errcode.Flatten(err))
		f.Fix += "\nor let the next run apply on_lost_position: " + d.OnLostPosition
		c.add(f)
	case permanent:
		c.failed(err)
	default:
		c.warnOf(fmt.Sprint("failed to verify start: ", d.Start), err)
	}
}

// executor gives access to the planner that a run uses.
func (c *checker) executor(d *state.Destination, source factory.Source, publishers []*factory.Publisher) *executor.Executor {
	settings := executor.NewSettings(c.cfg, d.Config, publishers)
	if c.stamp != nil {
		settings.Shared(d.Store, c.stamp(c.cfg, d.Config))
	}
	return &executor.Executor{Destination: d, Source: source, Drivers: c.drivers, Settings: func() *recovery.Settings { return settings }}
}

// savedState rehearses a start.
func (c *checker) savedState(ctx context.Context, d *state.Destination, source factory.Source, publishers []*factory.Publisher) (empty bool) {
	x := c.executor(d, source, publishers)
	survey, err := x.Survey(ctx)
	if c.failed(err) {
		return false
	}
	empty = true
	lost := maps.Clone(survey.Facts.Positions)
	for _, s := range survey.Saved.Subscriptions {
		empty = empty && s.IsNew()
		c.subscription(ctx, x, s, survey)
		c.undecidedColumns(ctx, x, s.ID.Client, survey.Facts)
	}
	for _, outcome := range x.Rehearse(survey) {
		stop, stops := outcome.Step.(recovery.Stop)
		if stops && lost[outcome.Client] == nil && !(outcome.Client == "" && recovery.PositionLost(stop.Err)) {
			failure := recovery.NewFailure(outcome.Client, stop.Err, time.Time{})
			f := finding.FromError(SeverityError, "", errcode.Flatten(errcode.Advise(stop.Err, x.Advice(ctx, failure, executor.Reachable))))
			preceded := failure.Code == errcode.StatePredecessor || failure.Code == errcode.SinkStateLost
			if c.update != nil && preceded {
				f.Severity = SeverityWarning // recover can offer its choices only once the process has the destination
			}
			c.add(f)
		}
	}
	return empty
}

// subscription reports a pause, and whether the source has the cursor's position.
func (c *checker) subscription(ctx context.Context, x *executor.Executor, s *state.Subscription, survey executor.Survey) {
	d, settings := x.Destination, x.Settings()
	if s.Role == state.Paused {
		c.warn(fmt.Sprintf("sink %s has been paused since %s", s.Name(), d.Pauses.Since(s.Name()).Format(time.RFC3339)),
			errcode.Command("resume", c.cfg.Path(), "--destination", d.Config.Name, "--sink", s.Name()))
	}
	if unused := s.Role == state.Removed || s.Role == state.Client && !settings.Clients; unused && s.Err != nil {
		c.warn("an unused saved position cannot be read: "+errcode.Text(s.Err),
			errcode.Command("cursor forget", c.cfg.Path(), "--destination", d.Config.Name, "--of", s.Name()))
	} else if !unused && s.HasPosition() && survey.Reachable {
		err := cmp.Or(survey.Facts.Positions[s.ID.Client], survey.Unsure[s.ID.Client])
		c.add(positionFinding(ctx, x, s, err))
	}
}

func positionFinding(ctx context.Context, x *executor.Executor, s *state.Subscription, err error) Finding {
	d, output := x.Config, x.Settings().Outputs[s.Name()]
	at := state.PositionText(s.Record.Cursor.Position)
	if err == nil {
		return Finding{Message: fmt.Sprintf("%s can resume at %s", s.ID, at)}
	}
	stop, ok := errors.AsType[*connector.StopError](err)
	if !ok {
		return finding.FromError(SeverityWarning, "", fmt.Errorf("failed to verify that %s can resume at %s: %w", s.ID, at, err))
	}
	f := Finding{Severity: SeverityError, Code: stop.ErrorCode(), Message: fmt.Sprintf("%s: %s", s.ID, stop.Detail()), Fix: stop.Fix}
	switch {
	case recovery.SkipsErrant(d, err):
		f.Severity = SeverityWarning
		f.Fix = "none is needed: the stream continues without them, and records drift"
	case recovery.AnswersLoss(d, err):
		f.Severity = SeverityWarning
		f.Fix += "\nor let the next run apply on_lost_position: " + d.OnLostPosition
	case output.Transactional:
		f.Severity = SeverityWarning
		f.Message += " (the cursor topic may hold a later position)"
	default:
		failure := recovery.NewFailure(s.ID.Client, err, time.Time{})
		f.Fix = errcode.Flatten(errcode.Advise(err, x.Advice(ctx, failure, executor.Reachable))).Hint()
	}
	return f
}
