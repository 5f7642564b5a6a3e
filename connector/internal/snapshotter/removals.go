package snapshotter

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/event"
)

// guardPatience is how long a repair whose sink is down may hold up the requests after it.
const guardPatience = time.Minute

var errUnguarded = errors.New("cannot find out whether its keys have newer messages")

// guardRemovals lets the key watch know which keys of a repair's deletes get a message before their insertion.
func (t *task) guardRemovals(ctx context.Context, w *keyWatch, chunk *tableread.Chunk) error {
	if !t.deleting() || len(chunk.Ends) == 0 || len(t.request.Repair.Compared) == 0 || t.NewGuard == nil {
		return nil
	}
	err := t.startGuard(ctx, w, chunk)
	switch {
	case err == nil || ctx.Err() != nil:
		return err
	case t.retry && time.Since(t.request.At) > guardPatience:
		return fmt.Errorf("%w: %w", errUnguarded, err)
	}
	return invalidated(err.Error())
}

func (t *task) startGuard(ctx context.Context, w *keyWatch, chunk *tableread.Chunk) error {
	deletes := chunk.Event()
	deletes.Op = event.Delete
	deletes.Images = event.Images{Before: deletes.Images.After}
	deletes.Txn.Snapshot.Tombstones = t.tombstones()
	guard, err := t.NewGuard(ctx, t.request.Clients[0], deletes, t.request.Repair.Compared)
	if err != nil {
		return err
	}
	var ordinal int64
	err = t.calls.do(ctx, func(s *Stream) error {
		if w.stream != s {
			return errDisconnected
		}
		w.chunk = chunk
		w.guard = guard
		ordinal = s.Machine.Ordinal()
		return nil
	})
	if err != nil {
		return err
	}
	return guard.CatchUp(ctx, ordinal)
}

// dropRewritten removes the rows whose keys have got a message, and their tombstones. The saved chunk
// lacks them, so a replay need not decide again (I5: it gives the same messages).
func (w *keyWatch) dropRewritten(tombstones []event.StoredKey) (_ *tableread.Chunk, kept []event.StoredKey, err error) {
	if w.guard == nil {
		return w.chunk, tombstones, nil
	}
	for i, stored := range tombstones {
		if !w.guard.Rewritten(i) {
			kept = append(kept, stored)
		}
	}
	row := -1
	chunk, err := w.chunk.Filter(func([]event.Value) bool {
		row++
		return !w.guard.Rewritten(row)
	})
	return chunk, kept, err
}
