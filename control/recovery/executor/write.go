package executor

import (
	"context"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/internal/lib/outage"
)

// apply performs a write. The caller holds the lock.
func (x *Executor) apply(ctx context.Context, w recovery.Write) error {
	if w.Failover {
		x.logFailover(w.Message, w.Cursors)
	} else if w.Message != "" {
		args := []any{"destination", x.Config.Name, "subscriptions", clientsOf(w.Cursors)}
		if w.Cause != nil {
			args = append(args, "on_lost_position", x.Config.OnLostPosition, "reason", w.Cause, "position", state.PositionText(w.Cursors[0].Record.Cursor.Position))
		}
		x.Log.Warn(w.Message, args...)
	}
	var err error
	do := func(wanted bool, write func() error) {
		if wanted && err == nil {
			killpoint.Hit("recovery.write")
			err = write()
		}
	}
	breaks := w.Breaks()
	do(len(breaks)+len(w.Drift.Clients) > 0, func() error { return x.recordDrift(ctx, breaks, w.Drift) })
	if err == nil {
		err = x.ParentKeys.Discard(ctx, func(sink string) bool { return discardsParentKeys(&w, sink) })
	}
	do(movesCursors(&w) && !w.ForgetHistory, func() error { return x.forgetRuleDigest(ctx) })
	do(w.Import != nil, func() error { return x.importState(ctx, w.Import) })
	do(w.DiscardCorrupt, func() error { return x.DiscardCorrupt(ctx) })
	do(w.ForgetHistory, func() error { return state.ForgetHistory(ctx, x.Store, x.Config.Name, x.History) })
	do(w.ForgetSkips, func() error { return x.forgetSkips(ctx, w.Cursors) })
	do(w.ForgetPrimary, func() error { return x.Selector.ForgetPrimary(ctx) })
	do(w.InitialSnapshot, func() error { return x.current().RequestInitialSnapshot(ctx) })
	do(w.Snapshot != "", func() error { return x.current().RequestSnapshot(ctx, w.Snapshot, w.Recipients) })
	for _, c := range w.Rewinds {
		do(true, func() error { return state.NewRewind(x.Store, c.ID).Save(ctx, c.ID, c.Record) })
	}
	do(w.BeginRewind != nil, func() error { return state.NewRewind(x.Store, w.BeginRewind.ID).Begin(ctx, w.BeginRewind.At) })
	do(w.EndRewind != nil, func() error { return state.NewRewind(x.Store, *w.EndRewind).End(ctx) })
	for _, c := range w.Cursors {
		name, isSink := strings.CutPrefix(c.ID.Client, state.SinkPrefix)
		do(c.Record != nil, func() error { return x.SaveCursor(ctx, c.ID, c.Record) })
		do(c.Record == nil && isSink, func() error { return state.ForgetSink(ctx, x.Store, x.Pauses, name) })
		do(c.Record == nil && isSink, func() error { x.Drifts.Apply(drift.Forgotten{Sink: name}); return x.Drifts.Save(ctx) })
		do(c.Record == nil, func() error { return x.Store.Delete(ctx, c.ID) })
	}
	if err == nil && w.Server != "" {
		x.Selector.Prefer(w.Server)
	}
	for _, id := range w.DropRewinds {
		do(true, func() error { return state.NewRewind(x.Store, id).Delete(ctx, id) })
	}
	do(w.ResetSnapshots, func() error { return x.Snapshots.Reset(ctx) })
	do(w.FirstStart, func() error { return x.SaveFirstStart(ctx, event.Position{}) })
	if err == nil && w.InitialSnapshot { // it has created cursors
		err = x.DropStartPosition(ctx)
	}
	return err
}

// forgetSkips removes the skips from the changes, and from all other cursors. Those are saved
// first, so that after a crash the move is still to be made, and removes the rest.
func (x *Executor) forgetSkips(ctx context.Context, changes []recovery.Change) error {
	for _, c := range changes {
		c.Record.Skips = nil
	}
	cursors, err := x.ListCursors(ctx)
	if err != nil {
		return err
	}
	for _, c := range cursors {
		changed := slices.ContainsFunc(changes, func(change recovery.Change) bool { return change.ID == c.ID })
		if changed || c.Record == nil || len(c.Record.Skips) == 0 {
			continue
		}
		c.Record.Skips = nil
		if err := x.SaveCursor(ctx, c.ID, c.Record); err != nil {
			return err
		}
	}
	return nil
}

// discardsParentKeys reports whether a write ends the cascades that wait for a sink. An export
// has no parent keys, so those in the store do not belong to the imported drift records.
func discardsParentKeys(w *recovery.Write, sink string) bool {
	return w.Import != nil || slices.ContainsFunc(w.Cursors, func(c recovery.Change) bool {
		return c.ID.Client == state.SinkPrefix+sink && (w.DiscardParentKeys || c.Record == nil)
	})
}

// recordDrift applies the breaks first, so that an acknowledgment of the records covers them too.
func (x *Executor) recordDrift(ctx context.Context, breaks []drift.Input, d recovery.Drift) error {
	for _, broken := range breaks {
		x.Drifts.Report(x.Log, "", x.current().Config, broken)
	}
	for _, name := range d.Sinks() {
		x.Drifts.ReportOutboxes(x.Log, x.Settings().Path, x.current().Config, name, event.Drift{Cause: d.Cause, Detail: d.Detail})
		if !d.OnlyOutboxes {
			x.Drifts.Report(x.Log, "", x.current().Config, drift.Event{Table: drift.SinkTable{Sink: name}, Cause: d.Cause, Detail: d.Detail, Requested: d.Repair})
		}
	}
	return x.Drifts.Save(ctx)
}

// logFailover logs that cursors move to another server.
func (x *Executor) logFailover(message string, moved []recovery.Change) {
	server := moved[0].Record.Cursor.Position.ServerUUID
	outage.Failover(x.Log.With("destination", x.Config.Name), server, message, positionFields(moved)...)
}

// positionFields describes cursors that are at one position, for the log.
func positionFields(changes []recovery.Change) []any {
	at := changes[0].Record.Cursor.Position
	return []any{"server_uuid", at.ServerUUID, "position", state.PositionText(at), "subscriptions", clientsOf(changes)}
}

func clientsOf(changes []recovery.Change) string {
	var clients []string
	for _, c := range changes {
		clients = append(clients, c.ID.Client)
	}
	return strings.Join(clients, ", ")
}

// renumber saves the members of a new numbering. The first save begins it; after a
// crash, the other members join like any detached cursor.
func (x *Executor) renumber(ctx context.Context, step recovery.Renumber) error {
	for _, m := range step.Members {
		if was := m.Record.Cursor.Ordinal; step.Returning[m.ID.Client] { // claim the snapshots that it is owed
			if err := x.Snapshots.Rejoin(ctx, m.ID.Client, was, was, was); err != nil {
				return err
			}
		}
	}
	floor, err := x.Snapshots.Floor(ctx)
	if err != nil {
		return err
	}
	above, err := x.Snapshots.Rewind(ctx)
	if err != nil {
		return err
	}
	if step.Failover {
		x.logFailover(recovery.FailoverMessage, step.Members)
	} else {
		x.Log.Info("starting a new numbering", append([]any{"destination", x.Config.Name}, positionFields(step.Members)...)...)
	}
	for _, m := range step.Members {
		killpoint.Hit("recovery.renumber")
		m.Record.Cursor.Ordinal = max(step.Ordinal, floor, above) + step.Gap
		if err := x.SaveCursor(ctx, m.ID, m.Record); err != nil {
			return err
		}
	}
	return x.Snapshots.Rewound(ctx)
}

func (x *Executor) join(ctx context.Context, step recovery.Join) error {
	ordinal := step.Record.Cursor.Ordinal
	if ordinal >= step.Oldest { // otherwise it was counted without chunks
		var err error
		if ordinal, err = x.Snapshots.Beyond(ctx, step.Was, ordinal); err != nil {
			return err
		}
		step.Record.Cursor.Ordinal = ordinal
	}
	if chunks, _ := x.Snapshots.Pending(); chunks > 0 && ordinal < step.Oldest {
		x.joins++
	}
	if ordinal < step.Oldest && x.Renumbered != nil {
		x.Renumbered(step.Oldest)
	}
	if step.Rewind != nil {
		if err := state.NewRewind(x.Store, step.ID).Begin(ctx, *step.Rewind); err != nil {
			return err
		}
	}
	if err := x.Snapshots.Rejoin(ctx, step.ID.Client, step.Was, ordinal, step.Oldest); err != nil {
		return err
	}
	killpoint.Hit("recovery.join")
	x.Log.Info("subscription rejoined the numbering", "destination", x.Config.Name, "client", step.ID.Client,
		"position", state.PositionText(step.Record.Cursor.Position), "ordinal", ordinal)
	return x.SaveCursor(ctx, step.ID, step.Record)
}
