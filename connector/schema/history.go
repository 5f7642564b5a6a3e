package schema

import (
	"slices"
	"sync"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// History records a destination's table definitions at each binlog position. It
// consists of a baseline from information_schema and a version for each later
// statement that changed a table. A version is immutable once rows have been
// decoded with it, so every replay decodes identically (I5, I6).
//
// A History is safe for concurrent use. Readers access it through a [View].
type History struct {
	opening sync.Mutex // held while a reader brings it up to its start; taken before the others

	mu      sync.Mutex // guards the parts below, which change together
	defs    definitions
	skips   skips
	servers serverChanges
	empty   emptyTables
	saver   saver

	lineage lineage // has its own lock
}

// NewHistory returns a History that is loaded from k when it is first used. k may be nil.
func NewHistory(k Store) *History {
	h := &History{defs: newDefinitions(), skips: skips{}, saver: saver{store: k}}
	h.lineage.clear()
	return h
}

// Passed drops obsolete versions once many have accumulated. It applies to a
// history without a Store whose only reader never restarts before pos.
func (h *History) Passed(pos event.Position) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.saver.store == nil && h.compactionDue() {
		h.advance(&pos)
		h.compact([]event.Position{pos})
	}
}

// Advance records that all statements up to read were processed.
func (h *History) Advance(read event.Position) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.advance(&read)
}

func (h *History) advance(read *event.Position) {
	if read.File == "" && read.GTIDs.IsEmpty() || !read.Reached(&h.defs.read) || h.defs.read.Reached(read) {
		return
	}
	h.defs.read = *read
	h.defs.read.GTIDs = read.GTIDs.Clone()
	h.saver.changed()
}

// compactionDue waits longer in a large history, because a compaction visits all of it. h.mu is held.
func (h *History) compactionDue() bool {
	return h.saver.added >= max(compactAfter, (len(h.defs.base)+len(h.defs.places)+h.lineage.len())/32)
}

// compact drops versions before the oldest cursor, moving each table's last one
// into base.
func (h *History) compact(cursors []event.Position) {
	defer h.defs.retain()
	h.saver.added = 0
	h.skips.dropPassed(cursors)
	if len(cursors) > 0 { // the next reader applies the statements after read again
		cursors = append(slices.Clone(cursors), h.defs.read)
	}
	oldest := slices.IndexFunc(cursors, func(p event.Position) bool {
		return !slices.ContainsFunc(cursors, func(q event.Position) bool { return !q.Reached(&p) })
	})
	if oldest < 0 || !cursors[oldest].Reached(&h.defs.at) {
		return // what base holds is not proven for all
	}
	h.defs.moveBase(cursors[oldest])
	h.lineage.prune(&h.defs.at, h.defs.gone, h.saver.unprotected)
}

// clear discards the definitions. h.mu is held.
func (h *History) clear() {
	h.defs = newDefinitions()
	h.saver.added = 0
	h.empty.clear()
}

// span returns the positions of the base and of the last statement processed.
func (h *History) span() (at, read event.Position) {
	h.mu.Lock()
	defer h.mu.Unlock()
	at, read = h.defs.at, h.defs.read
	at.GTIDs, read.GTIDs = at.GTIDs.Clone(), read.GTIDs.Clone()
	return at, read
}

// comparable reports whether the binlog between two positions can be read.
func comparable(a, b *event.Position) bool {
	if !a.GTIDs.IsEmpty() && !b.GTIDs.IsEmpty() {
		return true
	}
	return a.File != "" && b.File != "" && a.ServerUUID == b.ServerUUID
}

// begin starts a history from an information_schema baseline, for a reader at
// pos.
func (h *History) begin(srv ddl.Server, pos, at event.Position, base map[tablename.Name]*ddl.Table) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.defs.known {
		h.lineage.unplace()
	}
	h.clear()
	h.defs.known, h.saver.loaded = true, true
	h.defs.srv, h.defs.at, h.defs.read, h.defs.base = srv, at, pos, base
	h.defs.read.GTIDs = pos.GTIDs.Clone()
	h.saver.changed()
}

// Forget discards a table's definition so that it is looked up again. The zero
// Name selects all tables. Lineage is kept.
func (h *History) Forget(n tablename.Name) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.saver.changed()
	if n == (tablename.Name{}) {
		if h.lineage.savedRules() != nil { // the next server may be another one
			h.servers.roster = newRoster(h.lastTables())
		}
		h.clear()
		clear(h.skips)
		h.servers.deleted = event.GTIDSet{} // the binlog may have been reset
		h.lineage.unplace()
		h.saver.loaded = true // do not reload the saved history
		return true
	}
	there := h.defs.forget(n) || len(h.skips[n]) > 0
	h.skips.end(n, &h.defs.read)
	return there
}
