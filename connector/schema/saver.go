package schema

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Store stores a history alongside its destination's cursors.
type Store interface {
	// Load returns the saved data, or nil if there is none.
	Load(ctx context.Context) ([]byte, error)

	// Save replaces the saved data. If it returns nil, the data is durable.
	Save(ctx context.Context, data []byte) error

	// Cursors returns the positions of all saved cursors.
	Cursors(ctx context.Context) ([]event.Position, error)
}

// compactAfter is the least number of new versions that triggers a compaction.
const compactAfter = 256

// ErrTooLarge means that a history exceeds its size limit. A Store's errors
// also use it.
var ErrTooLarge = errors.New("the schema history is too large")

// saver knows where a history is stored, and what is not stored yet.
type saver struct {
	store Store      // nil: nothing outlives the process
	busy  sync.Mutex // held during a load or save; taken before History.mu, which guards the rest

	reuse     bool   // see ReuseSavedData
	buffer    []byte // of the last save
	loaded    bool
	inMemory  bool // definitions are no longer saved
	hasDigest bool // a rule digest was set or removed, which is worth a save of its own
	changes   int64
	saved     int64 // changes at the last save
	added     int   // versions, steps and decisions since the last compaction

	// What a history that is too large may omit, according to the latest reader.
	captured    func(tablename.Name) bool // nil: all tables
	unprotected bool                      // it has no column rules, exclusions or filters

	retained atomic.Int64 // see History.Retain
}

// changed notes a change that must be saved.
func (s *saver) changed() { s.changes++ }

// grew notes a change that adds entries.
func (s *saver) grew(entries int) {
	s.added += entries
	s.changes++
}

func (s *saver) pending() bool { return s.changes != s.saved }

// durable reports whether a later process will have the same definitions.
func (s *saver) durable() bool { return s.store != nil && !s.inMemory }

// ReuseSavedData declares that the Store does not retain the data that it is given,
// so that a save need not allocate memory for the whole history.
func (h *History) ReuseSavedData() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.saver.reuse = true
}

// Load reads the saved history, once.
func (h *History) Load(ctx context.Context) error {
	h.saver.busy.Lock()
	defer h.saver.busy.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.saver.loaded || h.saver.store == nil {
		return nil
	}
	data, err := h.saver.store.Load(ctx)
	if err != nil {
		return err
	}
	if data != nil {
		if err := h.decode(data); err != nil {
			h.clear()
			return &binlog.StopError{
				Code: errcode.SchemaHistoryCorrupt, Problem: "cannot load the saved schema history", Err: err,
				Fix: "restore it from a backup",
			}
		}
	}
	h.saver.loaded = true
	return nil
}

// Save persists changes and records that all statements up to read were
// processed. A zero read keeps the previous position.
func (h *History) Save(ctx context.Context, read event.Position) error {
	h.saver.busy.Lock()
	defer h.saver.busy.Unlock()
	h.mu.Lock()
	if h.saver.store == nil {
		h.mu.Unlock()
		return nil
	}
	if h.defs.known {
		h.advance(&read)
	}
	if !h.saver.pending() {
		h.mu.Unlock()
		return nil
	}
	compact := h.compactionDue()
	h.mu.Unlock()
	err := h.write(ctx, compact, false)
	if errors.Is(err, ErrTooLarge) {
		err = h.write(ctx, true, true)
	}
	return err
}

// write saves the history. With shrink, it first omits the definitions of tables
// that are not captured, and lineage that no rule needs. h.saver.busy is held.
func (h *History) write(ctx context.Context, compact, shrink bool) error {
	var cursors []event.Position
	if compact {
		var err error
		if cursors, err = h.saver.store.Cursors(ctx); err != nil {
			return fmt.Errorf("schema history: %w", err)
		}
	}
	h.mu.Lock()
	if compact && !h.Retained() {
		h.compact(cursors)
	}
	if shrink {
		h.defs.omitUncaptured(h.saver.captured)
		if h.saver.unprotected {
			h.lineage.clear()
		}
	}
	changes := h.saver.changes
	knowsServers := h.servers.roster != nil || !h.servers.deleted.IsEmpty()
	if (h.saver.inMemory || !h.defs.known) && h.lineage.len() == 0 && !h.saver.hasDigest && !knowsServers {
		h.saver.saved = changes
		h.mu.Unlock()
		return nil
	}
	data, err := h.encode(h.saver.buffer[:0])
	if h.saver.reuse {
		h.saver.buffer = data
	}
	h.mu.Unlock()
	if err != nil {
		return err
	}
	killpoint.Hit("history.save")
	if err := h.saver.store.Save(ctx, data); err != nil {
		return fmt.Errorf("schema history: %w", err)
	}
	killpoint.Hit("history.saved")
	h.mu.Lock()
	h.saver.saved = changes
	h.mu.Unlock()
	return nil
}

// Detach keeps all further definitions in memory only. If there is lineage, it
// replaces the saved history.
func (h *History) Detach() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.saver.inMemory, h.saver.buffer, h.defs.encoder = true, nil, nil
}

// Unsaved reports whether a version has been added since the last Save.
func (h *History) Unsaved() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.saver.pending()
}

// Unused reports whether the history is persistent and its destination has
// neither saved definitions nor cursors, as at a first start.
func (h *History) Unused(ctx context.Context) (bool, error) {
	if err := h.Load(ctx); err != nil || h.saver.store == nil {
		return false, err
	}
	cursors, err := h.saver.store.Cursors(ctx)
	h.mu.Lock()
	defer h.mu.Unlock()
	return err == nil && len(cursors) == 0 && !h.defs.known, err
}

// Retain keeps all versions until release is called. It protects a reader that starts
// at another subscription's cursor, which may advance faster than it does.
func (h *History) Retain() (release func()) {
	h.saver.retained.Add(1)
	return sync.OnceFunc(func() { h.saver.retained.Add(-1) })
}

// Retained reports whether [History.Retain] is in effect.
func (h *History) Retained() bool { return h.saver.retained.Load() > 0 }
