package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// listSelected lists the stops, and the drift records and table states that --tables selects.
func (r *recoverRun) listSelected(ctx context.Context) error {
	tables, out := tablefilter.SplitList(r.tables), &r.output
	filter, err := tablefilter.New(tables)
	if err != nil {
		return errcode.CLIUsage.Errorf("--tables: %w", err)
	}
	if out.Stops, err = r.list(ctx); err != nil {
		return err
	}
	selected := func(name string) bool {
		schema, table, _ := strings.Cut(name, ".")
		return len(tables) == 0 || filter.Match(schema, table) || filter.MayTakeNamed(name)
	}
	out.Remaining = out.Stops
	out.Drift = slices.DeleteFunc(out.Drift, func(d admin.SinkDrift) bool { return !selected(d.Table) })
	out.Tables = slices.DeleteFunc(out.Tables, func(t admin.SinkTableState) bool { return !selected(t.Table) })
	return nil
}

// applyToDrift shows the selected drift records, and applies the choice to them.
func (r *recoverRun) applyToDrift(ctx context.Context) (err error) {
	if err := r.listSelected(ctx); err != nil {
		return err
	}
	out := &r.output
	if r.choice == drift.ApproveDelete {
		// The fix of a kept table is this choice too, but it applies only to tables that are named.
		isNamedFix := func(fix string) bool {
			return r.tables != "" && strings.HasSuffix(fix, "--choice "+drift.ApproveDelete)
		}
		out.Tables = slices.DeleteFunc(out.Tables, func(t admin.SinkTableState) bool { return t.Choice != drift.ApproveDelete && !isNamedFix(t.Fix) })
		out.Drift = slices.DeleteFunc(out.Drift, func(d admin.SinkDrift) bool {
			uncounted := d.Cause == string(event.DriftDrop) && d.Automatic // a script may approve right after its DROP
			kept := d.Cause == string(event.DriftDrop) && isNamedFix(d.Fix)
			return !d.NeedsApproval && !uncounted && !kept
		})
	}
	switch {
	case r.json:
	case len(out.Drift) == 0:
		r.printf("nothing to %s (%s)", r.choice, targetText(out.Target))
	default:
		r.printTables()
		r.printf("\nApplying: %s", r.choice)
	}
	if len(out.Drift) > 0 {
		if err := r.confirm(ctx); err != nil {
			return err
		}
	}
	applied := false
	for _, d := range r.selected {
		changed, err := r.applyToShown(ctx, d)
		if err != nil {
			return err
		}
		applied = applied || changed
	}
	if r.json {
		err = r.printJSON(out)
	} else if len(out.Drift) > 0 {
		r.printDriftOutcome(applied)
	}
	if err == nil && len(out.Unchanged) > 0 {
		return errReported
	}
	return err
}

// applyToShown applies the choice to a destination's listed records, and reports whether it changed any.
// It lists them again, and adds those that still need what the choice should have done to the output.
func (r *recoverRun) applyToShown(ctx context.Context, d *config.Destination) (changed bool, err error) {
	shown := slices.DeleteFunc(slices.Clone(r.output.Drift), func(s admin.SinkDrift) bool { return s.Destination != d.Name })
	if len(shown) == 0 {
		return false, nil
	}
	covered, _, err := r.operator.Recover(ctx, d, r.requestFor(d.Name))
	if err != nil {
		return false, err
	}
	after, target, err := r.operator.Recover(ctx, d, admin.RecoverRequest{Sink: r.sink})
	if err != nil {
		return false, fmt.Errorf("the choice was sent, but its outcome is unknown: %w", err)
	}
	for _, was := range shown {
		_, isCovered := findRecord(covered.Drift, was)
		now, remains := findRecord(after.Drift, was)
		if r.choice == drift.ApproveDelete {
			remains = now.NeedsApproval && !isCovered
		} else if target.Running && now.Last.After(was.Last) {
			remains = false // it now stands for later events
		}
		if remains {
			r.output.Unchanged = append(r.output.Unchanged, now)
		} else if isCovered {
			changed = true
		}
	}
	return changed, nil
}

func findRecord(records []admin.SinkDrift, like admin.SinkDrift) (admin.SinkDrift, bool) {
	for _, d := range records {
		if d.Sink == like.Sink && d.Table == like.Table && d.Cause == like.Cause {
			return d, true
		}
	}
	return admin.SinkDrift{}, false
}

func (r *recoverRun) printDriftOutcome(applied bool) {
	switch {
	case len(r.output.Unchanged) > 0 && applied:
		r.printf("Applied only in part.")
	case len(r.output.Unchanged) > 0:
		r.printf("Nothing was changed.")
	case applied:
		r.printf("Applied.")
	default:
		r.printf("nothing is left to %s", r.choice)
	}
	for _, d := range r.output.Unchanged {
		why := "only its fix ends this record"
		if r.choice == drift.ApproveDelete {
			why = "its deletes were counted after the listing, so they need a new approval"
		}
		r.printf("  sink %s/%s: table %s: %s: %s\n    %s", d.Destination, d.Sink, withoutControls(d.Table), d.Cause, why, fixText(d.Fix))
	}
}

// requestFor returns a request that covers the records that were shown, and no later ones.
func (r *recoverRun) requestFor(destination string) admin.RecoverRequest {
	request := admin.RecoverRequest{Sink: r.sink, Choice: r.choice, Tables: tablefilter.SplitList(r.tables)}
	for _, d := range r.output.Drift {
		switch {
		case d.Destination != destination:
		case r.choice == drift.ApproveDelete:
			request.Shown = append(request.Shown, admin.ShownTable{Sink: d.Sink, Table: d.Table, Deletes: d.DeletesWaiting})
		case d.Last.After(request.UpTo):
			request.UpTo = d.Last
		}
	}
	return request
}

// fixText marks a fix that is a command.
func fixText(fix string) string {
	if strings.HasPrefix(fix, "binlogmq ") {
		fix = "$ " + fix
	}
	return withoutControls(fix)
}

func (r *recoverRun) printDrift(all []admin.SinkDrift) {
	if len(all) > 0 {
		r.printf("\nTopics that may not match their tables:")
	}
	for _, d := range all {
		r.printf("  %s\n    %s", driftText(d.Destination+"/"+d.Sink, d.Drift, time.Now()), fixText(d.Fix))
	}
}

func driftText(sink string, d admin.Drift, now time.Time) string {
	text := fmt.Sprintf("sink %s: table %s: %s %s ago: %s", sink, d.Table, d.Cause, secondsText(now.Sub(d.Since).Seconds()), d.Detail)
	if d.DeletesWaiting > 0 {
		text += fmt.Sprintf("; deletes waiting for approval: %d", d.DeletesWaiting)
	}
	if d.HasRows && !d.Dropped {
		text += "; it has rows"
	}
	if d.Outbox {
		text += "; outbox events may be missing, and only your application can send them again"
	}
	if d.Automatic {
		text += "; an automatic repair is queued"
	}
	return withoutControls(text)
}
