package snapshotter

import (
	"maps"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/connector/internal/tableread"
	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
	"github.com/binlogmq/binlogmq/internal/value/removal"
)

const (
	maxWatchBytes  = 8 << 20 // for the changed keys of one chunk
	keyOverhead    = 64      // bytes per map entry
	maxRecentBytes = 8 << 20
)

// keyWatch records the keys that the stream changes while a chunk is read.
//
// A snapshot row must match the row's state at the chunk's position (I4: changes
// of a key arrive in order). Changed rows may be older or newer than that, so they
// are dropped; the stream has delivered them. All other rows are constant
// throughout the key watch. See updates for an exception.
type keyWatch struct {
	// The worker may use these fields.
	low        tableread.Watermark
	definition *tableread.Definition // valid at low, or nil
	caseless   bool
	closed     atomic.Bool

	stream   *Stream
	table    tablename.Name
	changed  map[string]bool // by identity; true if the stream has only part of the row
	bytes    int
	updates  updates
	chunk    *tableread.Chunk // set once it is read
	relevant map[string]bool  // the chunk's keys, once changed grew too large
	logged   *event.Table     // of the latest change; nil if there was none
	invalid  string           // why stale rows cannot be identified
	guard    removal.Guard    // of a repair's deletes, or nil
	scanner  keyScanner
}

func (w *keyWatch) close() { w.closed.Store(true) }

func (w *keyWatch) observe(e *event.Event) {
	switch {
	case w.invalid != "" || w.closed.Load():
	case e.Kind == event.DDL:
		if e.Stmt != nil && concerns(e.Stmt, w.table, w.caseless) {
			w.invalid = "a statement may have changed the table"
		}
	case e.Table == nil:
		if concerns(e.Stmt, w.table, w.caseless) {
			w.invalid = "row changes were skipped"
		}
	default:
		if w.guard != nil {
			w.guard.Observe(e)
		}
		if sameTable(w.table, e.Table.TableName(), w.caseless) {
			w.observeRows(e)
		}
	}
}

func (w *keyWatch) observeRows(e *event.Event) {
	if w.logged != nil && w.logged != e.Table && !snapshot.SameKey(w.logged, e.Table) {
		w.invalid = "the table's key changed"
		return
	}
	if w.logged = e.Table; !hasKey(e.Table) {
		return
	}
	for w.scanner.Reset(e); w.invalid == "" && w.scanner.Next(); {
		row := w.scanner.Row()
		if w.updates.rows != nil && updatesInPlace(row) && w.recordUpdate(row) {
			continue
		}
		partial := isPartial(row)
		if row.Before != nil {
			w.record(row.Before, partial)
		}
		if row.After != nil {
			w.record(w.scanner.mergedAfter(), partial)
		}
	}
	if w.scanner.Err() != nil {
		w.invalid = "row changes of the table cannot be read"
	}
}

func (w *keyWatch) record(image []event.Value, partial bool) {
	id, ok := w.scanner.identity(w.logged, image)
	if !ok {
		w.invalid = "a row change lacks key columns"
		return
	}
	if w.relevant != nil && !w.relevant[string(id)] {
		return
	}
	if _, known := w.changed[string(id)]; !known {
		w.bytes += len(id) + keyOverhead
	}
	w.changed[string(id)] = partial
	if w.bytes > maxWatchBytes && w.relevant == nil && !w.narrow() {
		w.invalid = "too many rows changed during the read"
	}
}

// recordUpdate reports whether it has dealt with an update, which it does unless the row is dropped anyway.
func (w *keyWatch) recordUpdate(row *event.Row) bool {
	id, ok := w.scanner.identity(w.logged, row.Before)
	if partial, dropped := w.changed[string(id)]; !ok || dropped {
		return ok && partial // a skipped update does not complete the row
	}
	if w.relevant != nil && !w.relevant[string(id)] {
		return true
	}
	if !w.updates.add(id, row) {
		w.record(row.Before, true)
	}
	if w.updates.bytes > maxUpdateBytes && (w.relevant != nil || !w.narrow()) {
		w.invalid = "too many rows changed during the read"
	}
	return true
}

// narrow limits tracking to the chunk's own keys, if they are known yet.
func (w *keyWatch) narrow() bool {
	if w.chunk == nil || w.chunk.Definition == nil {
		return false
	}
	keys, err := w.chunk.Keys()
	w.relevant = keys
	w.updates.keep(keys)
	maps.DeleteFunc(w.changed, func(id string, _ bool) bool { return !keys[id] })
	return err == nil
}

// unchangedRows returns the chunk without the rows that the stream has delivered.
func (w *keyWatch) unchangedRows() (*tableread.Chunk, error) {
	if w.logged == nil || len(w.chunk.Ends) == 0 {
		return w.chunk, nil
	}
	table := w.chunk.Definition.Table.Shown()
	if !snapshot.SameKey(w.logged, table) {
		return nil, invalidated("the binlog and the table definition have different keys")
	}
	incomplete := false
	kept, err := w.chunk.Filter(func(row []event.Value) bool {
		id, _ := w.scanner.identity(table, row) // the image is complete
		partial, changed := w.changed[string(id)]
		incomplete = incomplete || partial
		return !changed
	})
	if incomplete {
		return nil, invalidated("rows changed during the read and binlog_row_image is not FULL")
	}
	if err != nil {
		return nil, err
	}
	return w.updates.apply(kept)
}

// recentEvents holds the changes of the last tableread.DefaultSettle. A key watch
// that starts with them need not wait for their commits.
type recentEvents struct {
	since  time.Time // all later events are present
	events []timedEvent
	bytes  int
}

type timedEvent struct {
	*event.Event
	at time.Time
}

func (r *recentEvents) add(e *event.Event) {
	r.events = append(r.events, timedEvent{e, time.Now()})
	r.bytes += e.Size
	r.trim()
}

func (r *recentEvents) trim() {
	for len(r.events) > 0 && (r.bytes > maxRecentBytes || time.Since(r.events[0].at) > tableread.DefaultSettle) {
		r.since, r.bytes = r.events[0].at, r.bytes-r.events[0].Size
		r.events[0] = timedEvent{}
		r.events = r.events[1:]
	}
}

// backdate extends a new key watch into the past.
func (r *recentEvents) backdate(w *keyWatch) {
	r.trim()
	for _, e := range r.events {
		w.observe(e.Event)
	}
	w.low.Tracked = time.Since(r.since)
}
