package snapshotter

import (
	"context"
	"errors"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
)

// The functions in this file run on the stream's goroutine.

// maxPart is the size at which a chunk's next event begins.
const maxPart = 64 << 10

// insert commits the unchanged rows of a chunk, once the stream has caught up.
func (t *task) insert(ctx context.Context, s *Stream, w *keyWatch, chunk *tableread.Chunk) error {
	if w.stream == s {
		w.chunk = chunk
	}
	if err := s.awaitTurn(w, chunk.High); err != nil {
		return err
	}
	kept, tombstones, err := w.dropRewritten(t.tombstones())
	if err != nil {
		return err
	}
	t.keptTombstones = tombstones
	if len(t.tombstones()) == 0 {
		w.chunk = kept
		if kept, err = w.unchangedRows(); err != nil {
			return err
		}
	}
	if chunk.Assumed && s.recent == nil {
		s.recent = &recentEvents{since: time.Now()}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.checkCurrent(ctx); err != nil {
		return err
	}
	if chunk.Definition == nil {
		return t.skipTable()
	}
	s.definitions[t.table.name] = chunk.Definition
	if chunk.Restarted {
		t.log.Warn("snapshot table key changed; rescanning", "table", t.table.name.String())
	}
	if chunk.Definition.Key == nil { // the keyless scan follows
		t.table.key, t.table.spans = nil, []*span{t.span}
		return nil
	}
	if len(kept.Ends) < len(chunk.Ends) && w.updates.rows == nil && !t.deleting() {
		t.progress.Superseded = s.Machine.Ordinal()
	}
	return t.commit(s, kept, len(chunk.Ends), t.stateAfter(chunk))
}

// awaitTurn returns nil if a chunk that was read before high can be inserted now.
func (s *Stream) awaitTurn(w *keyWatch, high event.Position) error {
	err := s.await(w, high)
	if err == nil && !s.Reading.Free(s.Machine.Ordinal()) {
		return errLater // a catch-up reader has used these ordinals
	}
	return err
}

func (t *task) checkCurrent(ctx context.Context) error {
	if !t.current() {
		return invalidated("the table is being rescanned")
	}
	return context.Cause(ctx)
}

// stateAfter returns the table's state once the chunk is done.
func (t *task) stateAfter(chunk *tableread.Chunk) tableState {
	next := t.table.tableState
	if repair := t.request.Repair; repair != nil {
		if next.offset += chunk.Scanned; next.offset == repair.Len() {
			next.spans = nil
		}
		return next
	}
	next.key, next.spans = chunk.Definition.Key, nil
	if !chunk.End {
		next.spans = []*span{{Range: chunk.Rest, short: t.span.short && !chunk.Restarted}}
	}
	if !chunk.Restarted {
		next.spans = t.table.replace(t.span, next.spans...)
	}
	return next
}

// commit saves the rows that remain of those read, together with the progress. It
// changes nothing if it fails. Runner.mu is held.
func (t *task) commit(s *Stream, rows *tableread.Chunk, read int, next tableState) error {
	table, count := t.table, len(rows.Ends)
	next.rows += int64(count)
	after := t.progressWith(table, next)
	if count > 0 {
		if err := t.saveChunk(s, rows, after); err != nil {
			return err
		}
	} else if t.unsavedSince.IsZero() {
		t.unsavedSince = time.Now()
	}
	t.log.Debug("snapshot chunk read", "table", table.name.String(), "rows", count, "superseded_rows", read-count, "bytes", len(rows.Raw))
	t.progress.Rows, t.progress.Done, t.progress.Again = after.Rows, after.Done, after.Again
	table.tableState, table.failure, t.connecting = next, failure{}, failure{}
	t.tries.Succeeded()
	table.superseded += int64(read - count)
	table.chunks++
	t.advanced = true
	if len(next.spans) == 0 {
		if table.rows+table.superseded > 0 { // most tables of a young application are empty
			t.logStep("snapshot table finished", "table", table.name.String(), "rows", table.rows, "superseded_rows", table.superseded, "took", table.speed.elapsed())
		}
		t.deactivate(true)
		t.reportDone(table)
		delete(t.vanished, table.name)
		delete(s.definitions, table.name)
		s.keyless.finish(table.name.Fold(s.Caseless))
	}
	return nil
}

// saveChunk saves rows at the stream's position, where every replay finds them
// again (I7: a crash loses and duplicates nothing). Stream.Serve then emits them.
func (t *task) saveChunk(s *Stream, rows *tableread.Chunk, after snapshot.Progress) error {
	ordinal := s.Machine.Ordinal()
	chunk := &snapshot.Chunk{
		Ordinal: ordinal, End: ordinal + int64(len(rows.Ends)) + 1, Counts: t.Numbering,
		Snapshot: &event.Snapshot{ID: t.request.ID, Clients: t.clientsOf(t.table.name)}, ServerID: rows.ServerID, Time: rows.Time,
		Before: t.currentProgress(), After: after, Table: rows.Definition.Table, Parts: splitParts(rows), Delete: t.deleting(),
	}
	if repair := t.request.Repair; repair != nil {
		chunk.Snapshot.Reason = repair.Reason
		chunk.Snapshot.Tombstones = t.keptTombstones
		if chunk.Delete {
			chunk.Snapshot.Computed = repair.Computed
		}
	}
	needed, err := s.NeededColumns(chunk.Snapshot.Clients, chunk.Table)
	if err == nil {
		err = t.table.omitter.Omit(chunk, needed)
	}
	if err != nil {
		return err
	}
	killpoint.Hit("snapshot.append")
	switch err := t.save(func() error { return s.Reading.Append(s.ctx, chunk) }); {
	case errors.Is(err, snapshot.ErrPassed):
		return errLater
	case errors.Is(err, snapshot.ErrEnded):
		return err
	case err != nil:
		s.storeErr = err // emit nothing until the log has removed what it wrote
		return invalidated(err.Error())
	}
	killpoint.Hit("snapshot.appended")
	s.saved = chunk
	return nil
}

// splitParts divides rows into events without copying them.
func splitParts(rows *tableread.Chunk) (parts []snapshot.Part) {
	start, first := 0, 0
	for i, end := range rows.Ends {
		if i+1 == len(rows.Ends) || rows.Ends[i+1]-start > maxPart {
			parts = append(parts, snapshot.Part{Rows: i + 1 - first, Raw: rows.Raw[start:end:end]})
			start, first = end, i+1
		}
	}
	return parts
}

// skipTable drops a table that no longer exists. The final listing finds it again
// if it comes back.
func (t *task) skipTable() error {
	name := t.table.name
	if t.vanished[name]++; t.vanished[name]%3 == 0 { // it keeps being listed
		return tableread.Unreadable(t.Destination, name, errors.New("it is listed, but cannot be opened"))
	}
	t.log.Warn("snapshot table no longer exists; skipping it", "table", name.String())
	t.deactivate(false)
	return nil
}

func (t *task) deactivate(finished bool) {
	t.finished[t.table.name] = finished
	t.active = lists.Delete(t.active, t.table)
}
