// Package failover moves a destination's cursors after the source server has
// changed or has lost their position.
//
// Ordinals count events in one server's binlog. Another server may hold the same
// transactions in a different order, so before reading from it, all cursors move
// to the position that every one has passed. Each remembers what it acknowledged
// after that position and does not receive it again.
//
// Records are saved one at a time. After a crash, any mixture of old and new
// records leads to the same result.
package failover

import (
	"context"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/internal/factory"
	"github.com/binlogmq/binlogmq/internal/state"
)

// Aligner aligns the cursors of one destination with its source.
type Aligner struct {
	*state.Destination

	Source factory.Source
	Sinks  []*factory.Publisher
}

// PositionLost reports whether err means that the source lacks a cursor's position.
func PositionLost(err error) bool {
	return errors.Is(err, event.ErrPurged) || errors.Is(err, event.ErrNoPosition)
}

// Align makes the saved cursors valid on the current server. lost is the error
// of a reader that lost its position, or nil. Align reports whether it applied
// on_lost_position. No subscription may be connected.
func (a *Aligner) Align(ctx context.Context, lost error) (relocated bool, err error) {
	end, err := a.Source.End(ctx)
	if err != nil {
		return false, err
	}
	all, err := a.subscriptions(ctx)
	if err != nil {
		return false, err
	}
	if lost == nil && serverChanged(all, end.ServerUUID) {
		first, err := a.Source.Earliest(ctx)
		if err != nil {
			return false, err
		}
		all = a.withoutPurgedClients(all, first)
		if needsRealignment(all, end.ServerUUID) {
			if lost, err = a.realign(ctx, end, all); err != nil {
				return false, err
			}
		}
		if lost != nil { // realign waited for missing transactions, so end is stale
			uuid := end.ServerUUID
			if end, err = a.Source.End(ctx); err != nil {
				return false, err
			}
			if end.ServerUUID != uuid {
				return false, fmt.Errorf("destination %s: %w: from %s to %s", a.Config.Name, event.ErrAnotherServer, uuid, end.ServerUUID)
			}
		}
	}
	if lost != nil {
		return true, a.relocate(ctx, end, all, lost)
	}
	return false, a.checkChunks(ctx, all)
}

// Check runs the checks of Align that need neither the source nor a write.
func (a *Aligner) Check(ctx context.Context) error {
	all, err := a.subscriptions(ctx)
	if err != nil {
		return err
	}
	return a.checkChunks(ctx, all)
}

// checkChunks rejects a cursor that precedes deleted snapshot chunks, because
// a replay from it would assign different ordinals. Only a cursor restored by
// hand can.
func (a *Aligner) checkChunks(ctx context.Context, all []*subscription) error {
	if err := a.Snapshots.Load(ctx); err != nil {
		return err
	}
	for _, v := range all {
		if a.Snapshots.Lacks(v.record.Cursor.Ordinal) {
			return &connector.StopError{Destination: a.Config.Name, Code: string(errcode.StateInconsistent),
				What:   fmt.Sprintf("the cursor of %s is before snapshot chunks that were already deleted", v.id),
				Remedy: "restore the whole state from the same backup, or start a new epoch with binlogmq cursor set"}
		}
	}
	return nil
}
