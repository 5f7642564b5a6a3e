package executor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Locate resolves a position, written as for the start key.
func (x *Executor) Locate(ctx context.Context, at string) (position event.Position, err error) {
	target := *x.Config
	if target.Start, err = config.ParseStart(at); err != nil {
		return position, fmt.Errorf("%w: %w", admin.ErrOrder, err)
	}
	source, err := x.Drivers.NewReader(&target, factory.SourceState{Selector: x.Selector}, x.Log, factory.SideReader())
	if err != nil {
		return position, err
	}
	position, reachable, err := source.CheckStart(ctx)
	switch {
	case !reachable:
		return position, errcode.Errorf("cannot connect to the source of pipeline %s", x.Config.Name).WithFix("run binlogmq check")
	case err != nil:
		return position, fmt.Errorf("%w: %w", admin.ErrOrder, err)
	}
	return source.Fingerprint(ctx, position), nil
}

// PlanRewind validates a request for one sink, and changes nothing. The caller stops
// the sink before it passes the change to [Executor.Edit].
func (x *Executor) PlanRewind(ctx context.Context, sink string, request admin.RewindRequest) (result admin.RewindResult, _ Change, err error) {
	id := state.SinkID(x.Config.Name, sink)
	invalid := func(err error) (admin.RewindResult, Change, error) {
		if !errors.Is(err, admin.ErrOrder) {
			err = fmt.Errorf("%w: %w", admin.ErrOrder, err)
		}
		return result, nil, errcode.ControlRewindInvalid.Errorf("%s: %w", id, err)
	}
	facts := new(recovery.Facts)
	saved, err := x.load(ctx, facts)
	if err != nil {
		return result, nil, err
	}
	s := saved.Find(id.Client)
	var cursor event.Position
	if running, ok := facts.InUse[id.Client]; ok {
		cursor = running.Position
	} else if s.HasPosition() {
		cursor = s.Record.Cursor.Position
	}
	result.Until = state.PositionText(cursor)
	switch {
	case request.Cancel == (request.At != ""):
		return invalid(errors.New("give either a position or cancel"))
	case request.Cancel && s.Rewind == nil:
		return invalid(errors.New("no rewind is active"))
	case request.Cancel:
		result.From = state.PositionText(s.Rewind.Cursor.Position)
		result.Warning = recovery.SkipsEvents.Warning(x.current().Config, sink)
		return result, Always(recovery.EndRewindEarly(s)), nil
	case s.Rewind != nil:
		return result, nil, state.RewindingError(id)
	case s.Err != nil && !request.Move:
		return result, nil, s.Err
	case !s.HasPosition() && !request.Move:
		return result, nil, errcode.CLINotFound.Errorf("%w: %s has no saved position", admin.ErrConflict, id).WithFix("run the sink once")
	}
	start, err := x.Locate(ctx, request.At)
	if errors.Is(err, admin.ErrOrder) {
		return invalid(err)
	} else if err != nil {
		return result, nil, err
	}
	result.From, result.Note = state.PositionText(start), timeNote(request.At, start)
	switch backward := s.Err == nil && !start.Reached(&cursor) && cursor.Reached(&start); {
	case backward:
		result.Warning = recovery.RepeatsEvents.Warning(x.current().Config, sink)
		return result, Always(recovery.Write{Action: recovery.Rewinding, BeginRewind: &recovery.Located{ID: id, At: start}}), nil
	case !request.Move:
		return invalid(errcode.Errorf("%s is not before the saved position, %s", result.From, result.Until).
			WithFixf("choose an earlier position, or move forward with: binlogmq cursor set --sink %s", sink))
	}
	result.Moved = MoveEffect(cursor, start)
	result.Warning = recovery.MovesEvents.Warning(x.current().Config, sink)
	return result, func(editor recovery.Editor, saved *state.Saved) (recovery.Write, error) {
		return editor.Move([]*state.Subscription{saved.Find(id.Client)}, start, recovery.Reconcile{})
	}, nil
}

// timeNote says when a position was written, as far as its fingerprint shows.
func timeNote(requested string, start event.Position) string {
	text := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	created := time.Unix(int64(start.Fingerprint.Created), 0)
	switch wanted, err := time.Parse(time.RFC3339Nano, requested); {
	case err == nil && created.After(wanted):
		return fmt.Sprintf("the binlog begins at %s, so the time since %s is NOT fully covered", text(created), text(wanted))
	case err == nil:
		return "starts with the first change since " + text(wanted)
	case start.Fingerprint.Last.Began > 0:
		return "starts after a change of " + text(time.Unix(int64(start.Fingerprint.Last.Began), 0))
	case start.Fingerprint.Created > 0:
		return "starts in a binlog file that begins at " + text(created)
	}
	return ""
}

// MoveEffect says what moving a cursor skips or repeats.
func MoveEffect(from, to event.Position) string {
	const unchanged = "the position does not change"
	if !from.GTIDs.IsEmpty() && !to.GTIDs.IsEmpty() {
		switch skipped, repeated := to.GTIDs.Subtract(from.GTIDs), from.GTIDs.Subtract(to.GTIDs); {
		case !skipped.IsEmpty() && !repeated.IsEmpty():
			return fmt.Sprintf("SKIPS %s and REPEATS %s, if the source has them", transactions(skipped), transactions(repeated))
		case !skipped.IsEmpty():
			return "moves forward and SKIPS " + transactions(skipped) + "; they will never be published"
		case !repeated.IsEmpty():
			return "moves back and REPEATS " + transactions(repeated)
		}
		return unchanged
	}
	switch forward, back := to.Reached(&from), from.Reached(&to); {
	case forward && back:
		return unchanged
	case forward:
		return "moves forward and SKIPS the changes in between; they will never be published"
	case back:
		return "moves back and REPEATS the changes in between"
	}
	return "SKIPS any unpublished changes before the new position and REPEATS any published changes after it"
}

func transactions(set event.GTIDSet) string {
	if set.IsMariaDB() { // such a set names only the last transaction of a range
		return "the transactions up to " + set.String()
	}
	return "the transactions " + set.String()
}
