package connector

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
)

// Limits of one call to put.
const (
	maxBatchEvents = 256
	maxBatchBytes  = 128 << 10
)

// emit adds an event to the batch and flushes a full batch.
func (r *reader) emit(ctx context.Context, e *event.Event) error {
	if err := r.trackLineage(ctx, e); err != nil {
		return err
	}
	if e.Kind == event.DDL && e.Stmt != nil {
		r.c.defs.observeStatement(e, r.history, r.view)
		if r.c.opt.OnStatement != nil {
			r.c.opt.OnStatement(e.Stmt)
		}
	}
	if r.c.opt.Columns != nil {
		if err := r.narrow(e); err != nil {
			return err
		}
	}
	if e.Kind == event.Begin && e.Txn.Snapshot == nil {
		if r.chunks.log != nil {
			r.chunks.log.Beyond()
		}
		if err := r.rejectDuplicateGTID(e.Txn); err != nil {
			return err
		}
	}
	if r.replay {
		skip, err := r.skipReplayed(e)
		if err != nil || skip {
			return err
		}
	}
	if r.chunks.live != nil {
		if err := r.chunks.live.Observe(e); err != nil {
			return err
		}
	}
	r.batch = append(r.batch, e)
	r.size += e.Size
	if r.lookedUp && e.Kind == event.End {
		// The next transactions may need lookups too, and the batch would wait for all of them.
		r.lookedUp = false
		return r.flush(ctx)
	}
	if len(r.batch) >= maxBatchEvents || r.size >= maxBatchBytes {
		return r.flush(ctx)
	}
	return nil
}

// flush delivers the batch and records the progress.
func (r *reader) flush(ctx context.Context) error {
	if len(r.batch) == 0 {
		return nil
	}
	if err := r.saveHistoryForBatch(ctx); err != nil {
		return err
	}
	if drift := r.c.opt.Drift; drift != nil {
		if err := drift.Save(ctx); err != nil {
			return &stateError{r.c.diag.StopOf(err)}
		}
	}
	begin := time.Now()
	if err := r.put(ctx, r.batch); err != nil {
		return &putError{err}
	}
	r.progress = true
	r.tries.Succeeded()
	r.stalled = time.Since(begin) > time.Second
	killpoint.Hit("connector.put")
	rows := int64(0)
	var end *event.Event
	for _, e := range r.batch {
		switch e.Kind {
		case event.Begin:
			r.open = e.Txn
		case event.End:
			r.done, r.ordinal, r.open = e.Ordinal, e.Ordinal, nil
			r.last.Advance(e)
			end = e
		case event.Rows:
			rows += int64(e.Rows)
			r.done = e.Ordinal + int64(e.Rows) - 1
		default:
			r.done = e.Ordinal
		}
	}
	if end != nil && r.main {
		r.c.state.update(func(s *Status) { s.LastCommit = time.UnixMicro(end.Txn.Time) })
		r.c.watcher.Delivered(&r.last, r.byFile())
	}
	r.saves.rowsSince = r.saves.rowsSince || rows > 0
	if end != nil && begin.Sub(r.saves.at) > historySaveInterval {
		r.history.Advance(r.last) // saved with the next batch
		r.history.Passed(r.last)
		r.saves.at = begin
	}
	r.c.state.events.Add(int64(len(r.batch)))
	r.c.state.rows.Add(rows)
	clear(r.batch)
	r.batch, r.size = r.batch[:0], 0
	return nil
}
