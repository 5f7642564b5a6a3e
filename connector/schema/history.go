package schema

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/tablepool"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/killpoint"
)

// Keeper stores a history alongside its destination's cursors.
type Keeper interface {
	// Load returns the saved data, or nil if there is none.
	Load(ctx context.Context) ([]byte, error)

	// Save replaces the saved data. If it returns nil, the data is durable.
	Save(ctx context.Context, data []byte) error

	// Cursors returns the positions of all saved cursors.
	Cursors(ctx context.Context) ([]event.Position, error)
}

// compactAfter is the number of new versions that triggers a compaction.
const compactAfter = 256

// ErrTooLarge means that a history exceeds its size limit. A Keeper's errors
// also use it.
var ErrTooLarge = errors.New("the schema history is too large")

// History records a destination's table definitions at each binlog position. It
// consists of a baseline from information_schema and a version for each later
// statement that changed a table. A version is immutable once rows have been
// decoded with it, so every replay decodes identically (I5, I6).
//
// A History is safe for concurrent use. Readers access it through a [View].
type History struct {
	keeper Keeper // nil: nothing outlives the process

	opening sync.Mutex // held while a reader brings it up to its start; taken before the others
	saving  sync.Mutex // held while it is saved; taken before mu

	// rewrites counts the server changes that replaced versions. They outdate all views.
	rewrites atomic.Int64

	mu     sync.Mutex
	loaded bool
	known  bool           // at, read and base are
	srv    ddl.Server     // Version is that of the server that answers now
	at     event.Position // where base was read
	read   event.Position // every statement up to here has been looked at
	base   map[ddl.Name]*ddl.Table
	lists  map[ddl.Name][]*version
	places map[string][]*version // by the statement

	supplier Supplier                  // the server with which the newest definitions agree
	earlier  map[ddl.Name][]*inherited // for readers before at, from a server with other positions

	pool      tablepool.Pool
	databases *databaseList       // nil: not listed yet
	captured  func(ddl.Name) bool // of the latest reader; nil: all tables

	lineage     lineage
	unprotected bool // the latest reader has no column rules

	decisions map[ddl.Name][]*decision // row skips; they outlive all other history so that replays match (I5)

	added   int // versions since the last compaction
	changes int64
	saved   int64
	loose   bool // it is not saved any more
}

// version is what one statement made of one table.
type version struct {
	Schema string     `json:"schema"`
	Table  string     `json:"table,omitempty"`
	GTID   event.GTID `json:"gtid,omitzero"`
	Server string     `json:"server"`
	File   string     `json:"file"`
	Start  uint64     `json:"start"`
	End    uint64     `json:"end"`
	State  ddl.State  `json:"state"`
	Def    *ddl.Table `json:"definition,omitempty"` // if the state is unknown: an unverified lookup, never used for column names

	// Digest identifies the statement on a server with other positions.
	Digest string `json:"digest,omitempty"`

	// Looked means that the version was looked up for a reader at End, not
	// derived from a statement.
	Looked bool          `json:"looked_up,omitempty"`
	GTIDs  event.GTIDSet `json:"gtids,omitzero"` // of that reader

	// Supplier is set if the lookup was a comparison with another server, which
	// has this definition instead of the preceding one.
	Supplier Supplier `json:"supplier,omitzero"`

	// The definitions emitted with a statement must be the same in every replay
	// (I5), regardless of later lookups.
	Before bool `json:"before,omitempty"` // the old definition was known when the statement was first read
	Late   bool `json:"late,omitempty"`   // the new definition was not known then
}

func (v *version) name() ddl.Name { return ddl.Name{Schema: v.Schema, Table: v.Table} }

func (v *version) place() string { return placeOf(v.GTID, v.Server, v.File, v.Start) }

func placeOf(g event.GTID, server, file string, start uint64) string {
	if !g.IsZero() {
		return g.String()
	}
	return fmt.Sprintf("%s %s:%d", server, file, start)
}

// within reports whether a reader at pos has read the statement.
func (v *version) within(pos *event.Position) bool {
	if !v.GTID.IsZero() && !pos.GTIDs.IsEmpty() {
		return pos.GTIDs.Contains(v.GTID)
	}
	end := v.position()
	return pos.Reached(&end)
}

func (v *version) position() event.Position {
	return event.Position{File: v.File, Offset: v.End, ServerUUID: v.Server, GTIDs: v.GTIDs}
}

// lookedUp returns a version that holds from a transaction end.
func lookedUp(n ddl.Name, at *event.Position, state ddl.State, t *ddl.Table) *version {
	return &version{
		Schema: n.Schema, Table: n.Table, Server: at.ServerUUID, File: at.File, Start: at.Offset, End: at.Offset, GTIDs: at.GTIDs.Clone(),
		State: state, Def: t, Looked: true,
	}
}

// NewHistory returns a History that is loaded from k when it is first used. k may be nil.
func NewHistory(k Keeper) *History {
	h := &History{keeper: k, decisions: map[ddl.Name][]*decision{}}
	h.clear()
	h.lineage.clear()
	return h
}

func (h *History) clear() {
	h.known, h.added = false, 0
	h.pool, h.databases, h.earlier = tablepool.Pool{}, nil, nil
	h.at, h.read = event.Position{}, event.Position{}
	h.base = map[ddl.Name]*ddl.Table{}
	h.lists = map[ddl.Name][]*version{}
	h.places = map[string][]*version{}
}

// Load reads the saved history, once.
func (h *History) Load(ctx context.Context) error {
	h.saving.Lock()
	defer h.saving.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.loaded || h.keeper == nil {
		return nil
	}
	data, err := h.keeper.Load(ctx)
	if err != nil {
		return err
	}
	if data != nil {
		if err := h.decode(data); err != nil {
			h.clear()
			return &binlog.StopError{
				Code: string(errcode.SchemaHistoryCorrupt), What: "cannot load the saved schema history", Err: err,
				Remedy: "restore it from a backup, or rebuild it with: binlogmq schema forget",
			}
		}
	}
	h.loaded = true
	return nil
}

// Save persists changes and records that all statements up to read were
// processed. A zero read keeps the previous position.
func (h *History) Save(ctx context.Context, read event.Position) error {
	h.saving.Lock()
	defer h.saving.Unlock()
	h.mu.Lock()
	if h.keeper == nil {
		h.mu.Unlock()
		return nil
	}
	if h.known {
		h.advance(&read)
	}
	if h.changes == h.saved {
		h.mu.Unlock()
		return nil
	}
	compact := h.added >= compactAfter
	h.mu.Unlock()
	err := h.write(ctx, compact, false)
	if errors.Is(err, ErrTooLarge) {
		err = h.write(ctx, true, true)
	}
	return err
}

// write saves the history. With shrink, it first omits the definitions of tables
// that are not captured, and lineage that no rule needs. h.saving is held.
func (h *History) write(ctx context.Context, compact, shrink bool) error {
	var cursors []event.Position
	if compact {
		var err error
		if cursors, err = h.keeper.Cursors(ctx); err != nil {
			return fmt.Errorf("schema history: %w", err)
		}
	}
	h.mu.Lock()
	if compact {
		h.compact(cursors)
	}
	if shrink {
		h.omitUncaptured()
		if h.unprotected {
			h.lineage.clear()
		}
	}
	changes := h.changes
	if (h.loose || !h.known) && len(h.lineage.saved()) == 0 {
		h.saved = changes
		h.mu.Unlock()
		return nil
	}
	data, err := h.encode()
	h.mu.Unlock()
	if err != nil {
		return err
	}
	killpoint.Hit("history.save")
	if err := h.keeper.Save(ctx, data); err != nil {
		return fmt.Errorf("schema history: %w", err)
	}
	killpoint.Hit("history.saved")
	h.mu.Lock()
	h.saved = changes
	h.mu.Unlock()
	return nil
}

// Detach keeps all further definitions in memory only. If there is lineage, it
// replaces the saved history.
func (h *History) Detach() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.loose = true
}

// Passed drops obsolete versions once many have accumulated. It applies to a
// history without a Keeper whose only reader never restarts before pos.
func (h *History) Passed(pos event.Position) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.keeper == nil && h.added >= compactAfter {
		h.advance(&pos)
		h.compact([]event.Position{pos})
	}
}

// Unsaved reports whether a version has been added since the last Save.
func (h *History) Unsaved() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.changes != h.saved
}

// Advance records that all statements up to read were processed.
func (h *History) Advance(read event.Position) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.advance(&read)
}

func (h *History) advance(read *event.Position) {
	if read.File == "" && read.GTIDs.IsEmpty() || !read.Reached(&h.read) || h.read.Reached(read) {
		return
	}
	h.read = *read
	h.read.GTIDs = read.GTIDs.Clone()
	h.changes++
}

// compact drops versions before the oldest cursor, moving each table's last one
// into base.
func (h *History) compact(cursors []event.Position) {
	defer h.pool.Retain(h.definitions)
	h.added = 0
	h.dropDecisions(cursors)
	if len(cursors) > 0 { // the next reader applies the statements after read again
		cursors = append(slices.Clone(cursors), h.read)
	}
	oldest := slices.IndexFunc(cursors, func(p event.Position) bool {
		return !slices.ContainsFunc(cursors, func(q event.Position) bool { return !q.Reached(&p) })
	})
	if oldest < 0 || !cursors[oldest].Reached(&h.at) {
		return // what base holds is not proven for all
	}
	h.at, h.earlier = cursors[oldest], nil
	defer h.lineage.prune(&h.at, func(n ddl.Name) bool {
		return h.base[ddl.Name{Schema: n.Schema}] != nil && h.base[n] == nil && len(h.lists[n]) == 0
	})
	passed := func(v *version) bool { return v.within(&h.at) }
	for n, list := range h.lists {
		keep := 0
		for i, v := range list {
			if passed(v) {
				keep = i
			}
		}
		if len(list) > 0 && passed(list[keep]) {
			switch v := list[keep]; v.State {
			case ddl.Known:
				h.base[n] = v.Def
				keep++
			case ddl.Absent:
				delete(h.base, n)
				keep++
			}
		}
		h.dropVersions(n, func(i int, _ *version) bool { return i < keep })
	}
}

// dropVersions removes some of a table's versions, and reports whether there
// were any. h.mu is held.
func (h *History) dropVersions(n ddl.Name, drop func(i int, v *version) bool) bool {
	var kept []*version
	for i, v := range h.lists[n] {
		if !drop(i, v) {
			kept = append(kept, v)
			continue
		}
		p := v.place()
		if h.places[p] = slices.DeleteFunc(h.places[p], func(x *version) bool { return x == v }); len(h.places[p]) == 0 {
			delete(h.places, p)
		}
	}
	dropped := len(kept) < len(h.lists[n])
	if h.lists[n] = kept; len(kept) == 0 {
		delete(h.lists, n)
	}
	return dropped
}

// omitUncaptured drops the definitions of tables that are not captured. They are
// looked up if such a table is renamed to a captured name. h.mu is held.
func (h *History) omitUncaptured() {
	for n := range h.base {
		if n.Table != "" && h.captured != nil && !h.captured(n) && len(h.lists[n]) == 0 {
			h.base[n] = tablepool.Omitted
		}
	}
	h.pool.Retain(h.definitions)
}

// definitions yields every reference to a definition. h.mu is held.
func (h *History) definitions(yield func(*ddl.Table) bool) {
	for _, t := range h.base {
		if !yield(t) {
			return
		}
	}
	for _, list := range h.lists {
		for _, v := range list {
			if v.Def != nil && !yield(v.Def) {
				return
			}
		}
	}
	for _, list := range h.earlier {
		for _, x := range list {
			if x.Def != nil && !yield(x.Def) {
				return
			}
		}
	}
}

// baseDefinition returns a definition from base, or nil. h.mu is held.
func (h *History) baseDefinition(n ddl.Name) *ddl.Table {
	if t := h.base[n]; t != tablepool.Omitted {
		return t
	}
	return nil
}

// Unused reports whether the history is persistent and its destination has
// neither saved definitions nor cursors, as at a first start.
func (h *History) Unused(ctx context.Context) (bool, error) {
	if err := h.Load(ctx); err != nil || h.keeper == nil {
		return false, err
	}
	cursors, err := h.keeper.Cursors(ctx)
	h.mu.Lock()
	defer h.mu.Unlock()
	return err == nil && len(cursors) == 0 && !h.known, err
}

// covers returns how a reader that starts at pos can use the history.
func (h *History) covers(pos *event.Position, srv ddl.Server) coverage {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.describes(srv) {
		return coverNothing
	}
	h.srv = srv
	switch {
	case h.read.Reached(pos):
		return coverAll
	case pos.Reached(&h.read), comparable(pos, &h.read):
		return coverGap
	}
	return coverNothing
}

// describes reports whether the history can apply to this kind of server. h.mu is held.
func (h *History) describes(srv ddl.Server) bool {
	return h.known && h.srv.MariaDB == srv.MariaDB && h.srv.Caseless == srv.Caseless
}

// span returns the positions of the base and of the last statement processed.
func (h *History) span() (at, read event.Position) {
	h.mu.Lock()
	defer h.mu.Unlock()
	at, read = h.at, h.read
	at.GTIDs, read.GTIDs = at.GTIDs.Clone(), read.GTIDs.Clone()
	return at, read
}

// reach returns the positions that identify the history's binlog.
func (h *History) reach() []event.Position {
	at, read := h.span()
	if at.File == read.File && at.Offset == read.Offset && at.ServerUUID == read.ServerUUID && at.GTIDs.Equal(read.GTIDs) {
		return []event.Position{read}
	}
	return []event.Position{at, read}
}

// comparable reports whether the binlog between two positions can be read.
func comparable(a, b *event.Position) bool {
	if !a.GTIDs.IsEmpty() && !b.GTIDs.IsEmpty() {
		return true
	}
	return a.File != "" && b.File != "" && a.ServerUUID == b.ServerUUID
}

type coverage uint8

const (
	coverNothing coverage = iota // the history must be rebuilt
	coverGap                     // the statements between its end and the reader must be looked at
	coverAll
)

// begin starts a history from an information_schema baseline, for a reader at
// pos.
func (h *History) begin(srv ddl.Server, pos, at event.Position, base map[ddl.Name]*ddl.Table) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.known {
		h.lineage.unplace()
	}
	h.clear()
	h.known, h.loaded = true, true
	h.srv, h.at, h.read, h.base = srv, at, pos, base
	h.read.GTIDs = pos.GTIDs.Clone()
	h.changes++
}

// Forget discards a table's definition so that it is looked up again. The zero
// Name selects all tables. Lineage is kept.
func (h *History) Forget(n ddl.Name) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.changes++
	if n == (ddl.Name{}) {
		h.clear()
		clear(h.decisions)
		h.lineage.unplace()
		h.loaded = true // do not reload the saved history
		return true
	}
	there := h.forget(n) || len(h.decisions[n]) > 0
	h.endDecisions(n)
	return there
}

// forget forces a new lookup of a table. h.mu is held.
func (h *History) forget(n ddl.Name) bool {
	_, there := h.base[n]
	there = there || len(h.lists[n]) > 0
	delete(h.base, n)
	delete(h.earlier, n)
	for _, v := range h.lists[n] {
		v.State, v.Def, v.Late = ddl.Unknown, nil, true
	}
	return there
}

func compareNames(a, b ddl.Name) int {
	return cmp.Or(cmp.Compare(a.Schema, b.Schema), cmp.Compare(a.Table, b.Table))
}

// Summary describes a table's history for display.
type Summary struct {
	Name     ddl.Name
	Versions int       // in addition to the information_schema baseline
	State    ddl.State // of the newest
	Columns  int
	Passed   bool // rows are skipped because they could not be decoded
}

// Tables returns the known tables sorted by name, and the position up to which
// statements were processed.
func (h *History) Tables() (list []Summary, at, read event.Position) {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := map[ddl.Name]*Summary{}
	for n, t := range h.base {
		all[n] = &Summary{Name: n, State: ddl.Known, Columns: len(t.Columns)}
		if t == tablepool.Omitted {
			all[n].State = ddl.Unknown
		}
	}
	for n, l := range h.lists {
		s := &Summary{Name: n, Versions: len(l), State: l[len(l)-1].State}
		if d := l[len(l)-1].Def; d != nil {
			s.Columns = len(d.Columns)
		}
		all[n] = s
	}
	for n, l := range h.decisions {
		if all[n] == nil {
			all[n] = &Summary{Name: n, State: ddl.Unknown}
		}
		all[n].Passed = slices.ContainsFunc(l, (*decision).open)
	}
	for _, n := range slices.SortedFunc(maps.Keys(all), compareNames) {
		if n.Table != "" {
			list = append(list, *all[n])
		}
	}
	return list, h.at, h.read
}
