package executor

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// Stop is a failure with its choices.
type Stop struct {
	state.Failure
	Affected []string // client IDs
	Choices  []recovery.Choice
}

// Choice returns the choice with that name, or nil.
func (s *Stop) Choice(name string) *recovery.Choice {
	return lists.Find(s.Choices, func(c recovery.Choice) bool { return c.Name == name })
}

// Recover lists the stops, and applies request.Choice unless that is empty. It serves a running
// process and a command on saved state alike. They differ only in resolve, which must stop what
// the choice changes, and call [Executor.Resolve] for each stop.
func (x *Executor) Recover(ctx context.Context, request admin.RecoverRequest, known []state.Failure, process Process, resolve func([]Stop) error) (result admin.RecoverResult, err error) {
	var stops []Stop
	if !drift.IsChoice(request.Choice) {
		stops, err = x.Stops(ctx, known, request.Sink)
		result = x.Report(stops, request.Sink, process)
		if err != nil {
			return result, err
		}
	}
	if request.Choice == "" || drift.IsChoice(request.Choice) {
		settings := x.Settings()
		err = x.Drifts.ApplyChoice(ctx, settings.Path, settings.Destination, request, &result)
		return result, err
	}
	selected, err := Select(stops, request)
	if err != nil || len(selected) == 0 {
		return result, err
	}
	for i, stop := range stops { // first, because an error may leave the choice partly applied
		if slices.ContainsFunc(selected, func(s Stop) bool { return s.Failure == stop.Failure }) {
			result.Stops[i].Applied = request.Choice
		}
	}
	return result, resolve(selected)
}

// Stops returns the known failures, and those that a start would meet. If sink is
// not "", it returns only those that affect it.
func (x *Executor) Stops(ctx context.Context, known []state.Failure, sink string) ([]Stop, error) {
	survey, err := x.Survey(ctx)
	if err != nil {
		return nil, err
	}
	rehearsal := survey
	rehearsal.Facts = new(*survey.Facts)
	rehearsal.Facts.Positions = maps.Clone(survey.Facts.Positions)
	rehearsal.Facts.Answers = maps.Clone(survey.Facts.Answers)
	if rehearsal.Saved, err = x.Load(ctx); err != nil {
		return nil, err
	}
	failures := slices.Clone(known)
	for _, outcome := range x.Rehearse(rehearsal) {
		if stop, ok := outcome.Step.(recovery.Stop); ok {
			failures = append(failures, recovery.NewFailure(outcome.Client, stop.Err, time.Time{}))
		}
	}
	if survey.Diverged != nil {
		failures = append(failures, recovery.NewFailure("", survey.Diverged, time.Time{}))
	}
	if wait := x.Selector.PrimaryWait(); wait != nil {
		failures = append(failures, recovery.NewFailure("", wait, time.Time{}))
	}
	editor := recovery.Edit(survey.Saved, x.Settings(), survey.Facts)
	var stops []Stop
	for _, f := range failures {
		f = editor.Update(f)
		stop := Stop{Failure: f}
		for _, s := range editor.Affected(f) {
			if s.Role != state.Removed || f.Client == "" {
				stop.Affected = append(stop.Affected, s.ID.Client)
			}
		}
		explained := slices.ContainsFunc(stops, func(s Stop) bool {
			return s.Client == f.Client || s.Code == f.Code && slices.Contains(s.Affected, f.Client)
		})
		selected := sink == "" || slices.ContainsFunc(stop.Affected, func(client string) bool { return strings.TrimPrefix(client, state.SinkPrefix) == sink })
		if !explained && selected && (f.Client == "" || len(stop.Affected) > 0) {
			stop.Choices = editor.Choices(f, sink)
			stops = append(stops, stop)
		}
	}
	return stops, nil
}

// Select returns the stops that a request applies its choice to.
func Select(stops []Stop, request admin.RecoverRequest) ([]Stop, error) {
	var selected []Stop
	var offered []string
	for _, s := range stops {
		if len(request.Stops) > 0 && !slices.Contains(request.Stops, recovery.FailureID(s.Failure)) {
			continue
		}
		if s.Choice(request.Choice) != nil {
			selected = append(selected, s)
		}
		for _, c := range s.Choices {
			offered = lists.AppendNew(offered, c.Name)
		}
	}
	switch {
	case len(selected) == 0 && len(offered) > 0:
		return nil, errcode.ControlChoiceInvalid.Errorf("%w: %q does not apply here", admin.ErrOrder, request.Choice).
			WithFixf("choose one of: %s", strings.Join(offered, ", "))
	case len(selected) < len(request.Stops):
		return nil, errcode.ControlChoiceInvalid.Errorf("%w: the failures have changed", admin.ErrConflict).WithFix("review them again with: binlogmq recover")
	}
	return selected, nil
}

// Resolve applies a choice to a failure. The subscriptions that it changes must not
// run, nor any other if the choice is exclusive.
func (x *Executor) Resolve(ctx context.Context, f state.Failure, request admin.RecoverRequest) error {
	if request.Choice == recovery.Retry {
		return nil
	}
	survey, err := x.Survey(ctx)
	if err != nil {
		return err
	}
	if survey.Reachable {
		*survey.Facts.End = x.Source.Fingerprint(ctx, *survey.Facts.End)
	}
	return x.edit(ctx, survey.Facts, func(editor recovery.Editor, _ *state.Saved) (recovery.Write, error) {
		return x.planChoice(ctx, editor, survey, f, request)
	})
}

func (x *Executor) planChoice(ctx context.Context, editor recovery.Editor, survey Survey, f state.Failure, request admin.RecoverRequest) (none recovery.Write, _ error) {
	choice := (&Stop{Choices: editor.Choices(f, request.Sink)}).Choice(request.Choice)
	switch {
	case choice == nil:
		return none, errcode.ControlChoiceInvalid.Errorf("%w: %q no longer applies", admin.ErrConflict, request.Choice).
			WithFix("review the choices again with: binlogmq recover")
	case (choice.Moves || choice.Skips) && (state.IsEmpty(*survey.Facts.End) || state.IsEmpty(*survey.Facts.Earliest)):
		return none, errcode.SourceUnreachable.Errorf("%q needs the source of pipeline %s, which does not answer", request.Choice, x.Config.Name).
			WithFix("run binlogmq check")
	case choice.Name == recovery.Continue:
		if err := x.acceptLocalChanges(ctx, slices.Concat(choice.Write.Cursors, choice.Write.Rewinds)); err != nil {
			return none, err
		}
	case choice.Skips:
		if len(editor.Before(f.Transaction)) == 0 {
			return recovery.Write{Action: recovery.Bookkeeping}, nil // all have passed it
		}
		var err error
		choice.Write, _, err = x.PlanSkip(ctx, editor, &f.Transaction, true)
		if err != nil {
			return none, err
		}
	}
	x.Log.Warn("applying a recovery choice", "destination", x.Config.Name, "client", f.Client, "code", f.Code, "choice", choice.Name)
	choice.Write.Action = choice.Name
	return choice.Write, nil
}

// acceptLocalChanges completes the records of the choice to continue. A cursor that is lost for
// another reason stays as it is, and stops only its own subscription (I14).
func (x *Executor) acceptLocalChanges(ctx context.Context, changes []recovery.Change) error {
	var lost []error
	for _, c := range changes {
		switch at, err := x.Source.AcceptLocalChanges(ctx, c.Record.Cursor); {
		case recovery.PositionLost(err):
			lost = append(lost, err)
		case err != nil:
			return err
		default:
			c.Record.Cursor.Position = at
		}
	}
	if len(lost) > 0 && len(lost) == len(changes) {
		return lost[0]
	}
	return nil
}
