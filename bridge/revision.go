package bridge

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/internal/errcode"
)

// rolledBack reports whether the marker proves that st lacks a completed save.
// A reset clears Marked, which accepts the loss.
func (b *Bridge) rolledBack(st *State, found marker) bool {
	return b.o.Identity.DetectRollback && st.Marked && found.stateID == st.ID && found.revision > st.Revision
}

func (b *Bridge) rollbackError(st *State, found marker) error {
	if err := b.o.Owner(); err != nil {
		return err // the next owner wrote the marker
	}
	return stop(errcode.StateRolledBack,
		fmt.Errorf("the state went back in time: the broker has seen revision %d, but revision %d is saved", found.revision, st.Revision),
		"restore the newest state, or "+reconcileRemedy)
}

// advanceRevision saves a new revision at the start of a run and after messages
// were published. The marker may show a revision only once it is durable.
func (b *Bridge) advanceRevision(ctx context.Context, found marker) error {
	if !b.o.Identity.DetectRollback {
		return nil
	}
	if progress := 1 + b.stats.messages.Load(); progress != b.revisedAt {
		b.revisedAt = progress
		b.mu.Lock()
		b.saved.Revision = max(b.saved.Revision, found.revision) + 1
		b.version++
		b.mu.Unlock()
	}
	b.ackMu.Lock()
	defer b.ackMu.Unlock()
	return b.saveChanges(ctx)
}

// markFinalRevision covers the messages since the last refresh of the marker.
// No session may be running.
func (b *Bridge) markFinalRevision(ctx context.Context) {
	if b.marker == nil || !b.o.Identity.DetectRollback {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, markerInterval)
	defer cancel()
	if err := b.syncMarker(ctx); err != nil {
		b.markerFailed(ctx, err)
	}
}
