package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/factory"
	"github.com/binlogmq/binlogmq/internal/state"
	"github.com/binlogmq/binlogmq/meta"
)

// SetCursors moves all cursors of a destination to a position, written as for the
// start key. They share one numbering, so they cannot move separately.
func (o *Operator) SetCursors(ctx context.Context, d *config.Destination, position string, reconcile Reconcile) error {
	return o.edit(ctx, d.Name, func(store meta.Backend) error {
		target := *d
		target.Start = position
		source, err := o.Drivers.NewReader(&target, factory.SourceState{}, o.Log, 0)
		if err != nil {
			return err
		}
		start, err := source.Start(ctx)
		if err != nil {
			return err
		}
		ids, old, err := loadRecords(ctx, store, d.Name)
		if err != nil && !errors.Is(err, meta.ErrDamaged) { // moving replaces corrupt cursors
			return err
		}
		for i := range d.Sinks {
			if id := state.SinkID(d.Name, d.Sinks[i].Name); !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
		if err := refuseRewinding(ctx, store, ids...); err != nil {
			return err
		}
		lost, err := anyPositionLost(ctx, old, source.Keeps)
		if err != nil {
			return err
		}
		moved, err := state.Move(ctx, store, ids, start)
		if err != nil {
			return err
		}
		// The old sink state says nothing about messages after the new position.
		if reconcile.Since.IsZero() {
			reconcile.Since = TopicStart
		}
		for _, id := range ids {
			if reconcile.Enabled {
				if _, err := startNewEpoch(moved[id], reconcile); err != nil {
					return fmt.Errorf("%s: %w", id, err)
				}
			}
			o.describeMove(id, old[id], start.Position)
		}
		if lost {
			o.printf("An old position is no longer in the binlog, so the schema history will be rebuilt.")
		}
		o.describeNewEpoch(reconcile)
		if err := o.Confirm(); err != nil {
			return err
		}
		if lost {
			if err := state.ForgetHistory(ctx, store, d.Name, nil); err != nil {
				return err
			}
		}
		return o.saveMoved(ctx, store, d.Name, ids, moved)
	})
}

// saveMoved saves the cursors with ordinals above those of all snapshot chunks.
func (o *Operator) saveMoved(ctx context.Context, store state.Store, destination string, ids []meta.Identity, moved records) error {
	snapshots := state.NewSnapshotLog(store, destination)
	resetIfCorrupt := func(err error) error {
		if !errors.Is(err, snapshot.ErrDamaged) {
			return err
		}
		o.printf("Discarding the corrupt snapshot state. Request unfinished snapshots again.")
		return snapshots.Reset(ctx)
	}
	floor, err := snapshots.Rewind(ctx)
	if err := resetIfCorrupt(err); err != nil {
		return err
	}
	for _, id := range ids {
		r := moved[id]
		r.Cursor.Ordinal = max(r.Cursor.Ordinal, floor)
		if err := store.Save(ctx, id, r); err != nil {
			return err
		}
	}
	if err := resetIfCorrupt(snapshots.Rewound(ctx)); err != nil {
		return err
	}
	o.printf("Cursors moved: %d. Start binlogmq to resume.", len(ids))
	return nil
}

// anyPositionLost reports whether the binlog lacks the position of any cursor.
func anyPositionLost(ctx context.Context, saved records, inBinlog func(context.Context, event.Position) (bool, error)) (bool, error) {
	for _, r := range saved {
		if p := r.Cursor.Position; p.File != "" || !p.GTIDs.IsEmpty() {
			if found, err := inBinlog(ctx, p); err != nil || !found {
				return err == nil, err
			}
		}
	}
	return false, nil
}

// describeMove prints both positions and the effect. old may be nil.
func (o *Operator) describeMove(id meta.Identity, old *meta.Record, to event.Position) {
	var from event.Position
	if old != nil {
		from = old.Cursor.Position
	}
	o.printf("%s\n  old position  %s\n  new position  %s\n  effect        %s",
		id, cmp.Or(state.PositionText(from), "none"), state.PositionText(to), moveEffect(from, to))
}

func moveEffect(from, to event.Position) string {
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
