package bridge

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// rolledBack reports whether the marker proves that st lacks a completed save.
// A reset clears Marked, which accepts the loss.
func (id *identity) rolledBack(st *State, found marker) bool {
	return id.o.Identity.DetectRollback && st.Marked && found.stateID == st.ID && found.revision > st.Revision
}

func (id *identity) rollbackError(st *State, found marker) error {
	if err := id.o.Owner(); err != nil {
		return err // the next owner wrote the marker
	}
	return stop(errcode.StateRolledBack,
		fmt.Errorf("the state went back in time: the broker has seen revision %d, but revision %d is saved", found.revision, st.Revision),
		"restore the newest state")
}

// advanceRevision saves a new revision at the start of a run and after messages
// were published. The marker may show a revision only once it is durable.
func (id *identity) advanceRevision(ctx context.Context, found marker) error {
	if !id.o.Identity.DetectRollback {
		return nil
	}
	if progress := 1 + id.stats.messages.Load(); progress != id.revisedAt {
		id.revisedAt = progress
		id.saved.updateFields(func(st *State) bool { st.Revision = max(st.Revision, found.revision) + 1; return true })
	}
	return id.saved.save(ctx)
}

// markFinalRevision covers the messages since the last refresh of the marker.
// No session may be running.
func (id *identity) markFinalRevision(ctx context.Context) {
	if id == nil || !id.o.Identity.DetectRollback {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, markerInterval)
	defer cancel()
	if err := id.syncMarker(ctx); err != nil {
		id.markerFailed(ctx, err)
	}
}
