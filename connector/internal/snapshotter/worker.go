package snapshotter

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

const (
	// splitChunks is the length of a range that is split off for another worker.
	splitChunks = 16

	splitRetry = 10 * time.Second

	// maxActive bounds the saved progress, which lists every failing table.
	maxActive = 1000

	// tablesAhead bounds the definitions that are loaded before their tables are read.
	tablesAhead = 100
)

// task is a worker's claim on a span, for one chunk, split or keyless scan.
type task struct {
	*job
	table      *table
	span       *span
	query      tableread.Query
	stream     *Stream // of the latest key watch
	offset     int     // see tableState
	split      bool    // divide the span instead of reading it
	retry      bool    // the last attempt failed, so take no shortcuts
	holdsLarge bool

	keptTombstones []event.StoredKey // one for each row to commit
}

// work runs tasks until the job stops.
func (j *job) work(ctx context.Context) {
	var t *task
	for j.waitUntil(ctx, func() bool { t = j.claim(); return t != nil }) == nil {
		var err error
		begin := time.Now()
		if t.split {
			t.splitSpan(ctx)
		} else {
			err = t.read(ctx)
		}
		if errors.Is(err, tableread.ErrBadKeys) || errors.Is(err, errUnguarded) {
			j.log.Warn("repair canceled", "table", t.table.name.String(), "error", err, "hint", "run `binlogmq verify` again")
			if err = j.Store.Cancel(ctx, j.request.ID); err == nil {
				j.stop()
			}
		}
		j.mu.Lock()
		t.span.busy = false
		if err != nil && ctx.Err() == nil && t.current() {
			t.table.failure.took = time.Since(begin)
			t.fail(err)
		}
		j.changed.Broadcast()
		j.mu.Unlock()
	}
}

// claim returns the next task, or nil. It prefers to finish begun tables, and
// splits a table only when workers would otherwise be idle.
func (j *job) claim() *task {
	if !j.listed || !j.connecting.due() || !j.mayRead() {
		return nil
	}
	t, runnable := &task{job: j}, len(j.pending)
	for _, table := range j.active {
		if !table.failure.due() {
			continue
		}
		runnable += len(table.spans)
		// Slow failures, such as lock timeouts, must not take every turn.
		if i := slices.IndexFunc(table.spans, func(s *span) bool { return !s.busy }); i >= 0 && (t.table == nil || table.failure.retryAt.Before(t.table.failure.retryAt)) {
			t.table, t.span = table, table.spans[i]
		}
	}
	if (t.table == nil || t.table.failure.err != nil) && len(j.pending) > 0 && len(j.active) < maxActive {
		t.table = j.activate(j.pending[0], tableState{})
		t.span, j.pending = t.table.spans[0], j.pending[1:]
	}
	table := t.table
	if table == nil {
		return nil
	}
	t.span.busy, t.offset, t.retry = true, table.offset, table.failure.count > 0
	t.query = tableread.Query{Table: table.name, Key: table.key, Range: t.span.Range, Where: j.condition(table.name)}
	table.sizer.Apply(&t.query)
	if t.deleting() && table.chunks == 0 && !t.retry { // their size is known, and each chunk needs a guard
		t.query.Rows = j.ChunkRows
	}
	// The first chunks establish the chunk size.
	t.split = runnable < j.slots() && table.key != nil && table.chunks >= 2 && !t.span.short && j.Limits.RowsPerSecond <= 0 && time.Now().After(table.splitAfter)
	j.charge(t.query.Rows)
	return t
}

// current reports whether the span still counts. A rescan discards it.
func (t *task) current() bool {
	return slices.Contains(t.active, t.table) && slices.Contains(t.table.spans, t.span)
}

func (t *task) fail(err error) {
	if errors.Is(err, tableread.ErrConnect) { // no table is at fault
		t.recordFailure(&t.connecting, err, t.request.ID, t.log)
		return
	}
	if errors.Is(err, tableread.ErrTimeout) {
		t.table.sizer.TimedOut()
	}
	if table := t.table; table.key == nil && table.rows > 0 && t.request.Repair == nil {
		// Each restart of a keyless scan repeats rows, so partial progress is no success.
		table.failure.count, table.failure.minDelay = table.restarts, time.Second<<min(table.restarts, 9)
		table.restarts++
	}
	t.recordFailure(&t.table.failure, err, t.request.ID, t.log.With("table", t.table.name.String()))
}

// startKeyWatch starts a key watch and prepares the query for it. setup, if not nil, runs
// on the stream's goroutine.
func (t *task) startKeyWatch(ctx context.Context, setup func(*Stream, *keyWatch)) (*keyWatch, error) {
	var w *keyWatch
	err := t.calls.do(ctx, func(s *Stream) error {
		w = s.startKeyWatch(t.table.name)
		if setup != nil {
			setup(s, w)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	t.stream, t.query.After, t.query.Definition = w.stream, w.low, w.definition
	return w, nil
}

// splitSpan divides the span in two. A failure only delays the next attempt.
func (t *task) splitSpan(ctx context.Context) {
	var middle []string
	err := t.withReader(ctx, func(reader Reader) error {
		w, err := t.startKeyWatch(ctx, nil)
		if err != nil {
			return err
		}
		w.close()
		t.query.Rows *= splitChunks
		middle, err = reader.Split(ctx, t.query)
		return err
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case err != nil:
		t.log.Debug("snapshot range not split", "table", t.table.name.String(), "error", err)
		t.table.splitAfter = time.Now().Add(splitRetry)
	case middle == nil:
		t.span.short = true
	case t.current():
		t.table.spans = t.table.replace(t.span,
			&span{Last: t.span.Last, Most: middle, short: true},
			&span{Last: middle, Most: t.span.Most})
	}
}

// read reads one chunk and waits until it is part of the stream.
func (t *task) read(ctx context.Context) error {
	defer t.releaseLarge()
	t.query.OnLarge = func(size int) error { return t.acquireLarge(ctx, size) }
	var w *keyWatch
	var chunk *tableread.Chunk
	err := t.withReader(ctx, func(reader Reader) (err error) {
		w, err = t.startKeyWatch(ctx, func(s *Stream, w *keyWatch) {
			if t.SkipsUpdates != nil && !t.deleting() && t.SkipsUpdates(t.request.Recipients()) {
				w.updates.start()
			}
			if t.retry {
				w.definition = nil
				return
			}
			if w.definition == nil {
				w.definition = t.expectTables(s)
			}
			if s.recent != nil {
				s.recent.backdate(w)
			}
		})
		if err == nil {
			chunk, err = t.fetch(ctx, reader, w.caseless)
		}
		return err
	})
	if w != nil {
		defer w.close()
	}
	if err != nil {
		return err
	}
	t.mu.Lock()
	t.table.sizer.Observe(chunk)
	t.charge(chunk.Scanned - t.query.Rows)
	t.mu.Unlock()
	if err := t.guardRemovals(ctx, w, chunk); err != nil {
		return err
	}
	err = t.calls.do(ctx, func(s *Stream) error { return t.insert(ctx, s, w, chunk) })
	if err != nil || chunk.Definition == nil || chunk.Definition.Key != nil {
		return err
	}
	w.close()
	return t.withReader(ctx, func(reader Reader) error { return t.scanKeyless(ctx, reader) })
}

// expectTables lets a table's first chunk also load the definitions of the next tables in its
// database. It returns the value for that chunk's query.
func (t *task) expectTables(s *Stream) *tableread.Definition {
	t.mu.Lock()
	defer t.mu.Unlock()
	names := []tablename.Name{t.table.name}
	for _, next := range t.pending[:min(len(t.pending), tablesAhead)] {
		if next.Schema == t.table.name.Schema && s.definitions.Of(next) == nil {
			names = append(names, next)
		}
	}
	if len(names) > 1 && t.table.chunks == 0 {
		s.definitions.Expect(names)
	}
	return s.definitions.Of(t.table.name)
}

func (t *task) fetch(ctx context.Context, reader Reader, caseless bool) (*tableread.Chunk, error) {
	repair := t.request.Repair
	if repair == nil {
		return reader.Read(ctx, t.query)
	}
	t.query.Former = repair.Former
	images := slices.Concat(repair.Deletes, repair.Keys)
	if t.deleting() {
		images = repair.Deletes
	}
	if t.offset >= repair.Len() || !t.Captured.For(caseless).MatchName(tablename.Name(repair.Table)) {
		return nil, fmt.Errorf("%w: there are none, or it is not captured", tableread.ErrBadKeys)
	}
	if len(repair.Tombstones) > 0 {
		return t.fetchPlaceholders(ctx, reader)
	}
	chunk, err := reader.Lookup(ctx, t.query, repair.Layout, images[t.offset:], t.deleting())
	if err == nil && chunk.Definition == nil {
		err = fmt.Errorf("%w: it does not exist", tableread.ErrBadKeys)
	}
	return chunk, err
}

// tombstones returns the stored keys that the task's request removes.
func (t *task) tombstones() []event.StoredKey {
	if t.request.Repair == nil {
		return nil
	}
	return t.request.Repair.Tombstones
}

// fetchPlaceholders returns a row of NULLs for each tombstone. They give the tombstones
// ordinals, and the table's current definition.
func (t *task) fetchPlaceholders(ctx context.Context, reader Reader) (*tableread.Chunk, error) {
	q := t.query
	q.Rows = 1
	chunk, err := reader.Read(ctx, q)
	if err != nil {
		return nil, err
	}
	d := chunk.Definition
	if d == nil || d.Key == nil || snapshot.Layout(d.Table) != t.request.Repair.Layout {
		return nil, fmt.Errorf("%w: it was dropped or altered", tableread.ErrBadKeys)
	}
	chunk.Raw, chunk.Ends, chunk.Scanned = nil, nil, len(t.tombstones())
	for range chunk.Scanned {
		chunk.Raw = append(chunk.Raw, d.Table.AllColumns()...)
		chunk.Ends = append(chunk.Ends, len(chunk.Raw))
	}
	return chunk, nil
}

// deleting reports whether the task emits a repair's deletes. They come first,
// because a consumer's collation may equate a deleted key with a republished one.
func (t *task) deleting() bool {
	return t.request.Repair != nil && t.offset < len(t.request.Repair.Deletes)+len(t.tombstones())
}

// acquireLarge admits one chunk with a large row at a time, because the memory
// bound allows for one such row per destination.
func (t *task) acquireLarge(ctx context.Context, size int) error {
	if !t.holdsLarge {
		// The unfinished SELECT holds the table's metadata lock, and the other chunk
		// may be waiting for a stalled sink.
		var expired <-chan time.Time
		if t.query.Timeout > 0 {
			expired = time.After(t.query.Timeout)
		}
		select {
		case t.large <- struct{}{}:
			t.holdsLarge = true
		case <-expired:
			return invalidated("another large row is still waiting for the stream")
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	t.OnLarge(size)
	return nil
}

func (t *task) releaseLarge() {
	if t.holdsLarge {
		<-t.large
		t.holdsLarge = false
	}
}
