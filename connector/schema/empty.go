package schema

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/toolcopy"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// People exclude a template because it is empty, so the tables that are made from it must be published.
// A look at the original when the reader meets the copy would not show that:
//
//	CREATE TABLE cards_2026 LIKE cards
//	INSERT INTO cards_2026 SELECT * FROM cards
//	TRUNCATE cards                               a reader that lags finds cards empty
//
// So the history knows from which position an excluded table is empty: from its CREATE TABLE, or from a
// query. Its next row event ends that, and so does anything that could hide one. The step of a copy
// records the result, and is saved before the copy's rows, so that a replay repeats it (I5).

// maxEmptyTables bounds the tables that are queried and remembered (I9). Others count as having rows.
const maxEmptyTables = 10_000

// emptyTable is stored.
type emptyTable struct {
	tablename.Name
	From *savedPlace `json:"from,omitempty"` // nil: it has been empty since it was created

	asking bool // the query has not answered yet, so this only notices row events
}

// emptyTables is guarded by History.mu.
type emptyTables struct {
	tables map[tablename.Name]*emptyTable
	any    atomic.Bool // spares row events the lock

	exclusions []string // the patterns for which the source has been asked
}

func (e *emptyTables) add(t *emptyTable) {
	if e.tables == nil {
		e.tables = map[tablename.Name]*emptyTable{}
	}
	if len(e.tables) < maxEmptyTables {
		e.tables[t.Name] = t
		e.any.Store(true)
	}
}

func (e *emptyTables) clear() {
	e.tables = nil
	e.any.Store(false)
	e.exclusions = nil
}

func (e *emptyTables) saved() (tables []*emptyTable) {
	for _, n := range slices.SortedFunc(maps.Keys(e.tables), tablename.Compare) {
		if t := e.tables[n]; !t.asking {
			tables = append(tables, t)
		}
	}
	return tables
}

// forgetEmpty makes a table count as having rows. h.mu is held.
func (h *History) forgetEmpty(n tablename.Name) {
	if h.empty.tables[n] != nil {
		delete(h.empty.tables, n)
		h.empty.any.Store(len(h.empty.tables) > 0)
		h.saver.changed()
	}
}

// Wrote must be called for each row event that a reader passes, also of tables that are not captured.
func (h *History) Wrote(schema, table string) {
	if !h.empty.any.Load() {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.forgetEmpty(h.defs.srv.Fold(tablename.Name{Schema: schema, Table: table}))
}

// WroteUnseen is like Wrote for changes without row events. They concern the tables that
// a statement mentions, or for nil any table.
func (h *History) WroteUnseen(sql []byte) {
	if !h.empty.any.Load() {
		return
	}
	text := string(bytes.ToLower(sql))
	h.mu.Lock()
	defer h.mu.Unlock()
	for n := range h.empty.tables {
		if sql == nil || strings.Contains(text, strings.ToLower(n.Table)) {
			h.forgetEmpty(n)
		}
	}
}

// KnowsEmptyTables reports whether a restart should not depend on a scan from the history's position to
// its cursor. Such a scan cannot see into compressed transactions, and would forget those tables.
func (h *History) KnowsEmptyTables() bool { return h.empty.any.Load() }

// EmptyQuery asks the source which of the tables that wanted accepts are empty. It also returns
// the end of the binlog after its last query.
type EmptyQuery func(wanted func(tablename.Name) bool) (empty []tablename.Name, end event.Position, err error)

// FindEmpty looks for excluded tables that are empty, unless it has done so for the same exclusions.
// rules is the history that has those. Readers may be running, because their row events outdate the answer.
func (h *History) FindEmpty(rules *History, query EmptyQuery) error {
	exclusions := rules.lineage.exclusionRules()
	var patterns []string
	for _, f := range exclusions {
		patterns = append(patterns, f.Patterns()...)
	}
	h.mu.Lock()
	done := !h.defs.known || slices.Equal(patterns, h.empty.exclusions)
	if !done {
		h.empty.exclusions = patterns
	}
	h.mu.Unlock()
	if done || len(patterns) == 0 {
		return nil
	}
	asked := map[tablename.Name]*emptyTable{}
	empty, end, err := query(func(n tablename.Name) bool {
		if !exclusions.adds(n, tablename.Name{}) || tablefilter.IsSystem(n.Schema) {
			return false
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.empty.tables[n] == nil {
			asked[n] = &emptyTable{Name: n, asking: true}
			h.empty.add(asked[n])
		}
		return asked[n] != nil && h.empty.tables[n] == asked[n]
	})
	h.mu.Lock()
	defer h.mu.Unlock()
	if err != nil {
		h.empty.exclusions = nil
		empty = nil
	}
	for _, n := range empty {
		asked[n].From = new(saved(&end))
		asked[n].asking = false
		h.saver.changed()
	}
	maps.DeleteFunc(h.empty.tables, func(n tablename.Name, t *emptyTable) bool { return t == asked[n] && t.asking })
	h.empty.any.Store(len(h.empty.tables) > 0)
	return err
}

// followEmpty applies the first read of a statement. created is the result of [View.createdBy].
func (v *View) followEmpty(st *ddl.Statement, about *event.Statement, created ddl.Change) {
	exclusions := v.lineage.lineage.exclusionRules()
	h := v.h
	h.mu.Lock()
	defer h.mu.Unlock()
	movesRows := slices.ContainsFunc(about.Changes, func(c event.Change) bool { return c.Moved })
	for _, c := range about.Changes {
		n := c.Target()
		keepsTable := c.Action == event.ActionAlter || c.Action == event.ActionTruncate
		onlyCreates := c.Action == event.ActionCreate && !c.Replaces
		addsNoRows := keepsTable || onlyCreates
		switch {
		case addsNoRows && !movesRows:
		case c.Object == event.ObjectDatabase:
			for name := range h.empty.tables {
				if name.Schema == c.Schema {
					h.forgetEmpty(name)
				}
			}
		default:
			h.forgetEmpty(n)
			h.forgetEmpty(c.Old)
		}
	}
	first := about.First()
	n := first.Target()
	// A CREATE TABLE ... SELECT that is logged as such lists no columns, and has no row events.
	showsColumns := allColumns(created.Table) != nil || first.Like != tablename.Name{}
	if !showsColumns || !exclusions.adds(n, tablename.Name{}) {
		return
	}
	if state, _ := v.Lookup(n); state == ddl.Absent || !mayKeepTable(st) {
		h.empty.add(&emptyTable{Name: n})
		h.saver.changed()
	}
}

// markEmpty marks the copies whose originals are empty before a statement. A work table is no
// such copy, because its tool repeats the original's later changes in it.
func (v *View) markEmpty(steps []*step, at *version) {
	here := event.Position{ServerUUID: at.Server, File: at.File, Offset: at.Start}
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	for _, s := range steps {
		t := v.h.empty.tables[s.From]
		isPlainCopy := s.Kind == stepCopy && !s.ambiguous && toolcopy.Originals(s.To.Table) == nil
		if isPlainCopy && t != nil && !t.asking {
			s.Empty = t.From == nil || here.Reached(new(t.From.position()))
		}
	}
}

// leaveServer forgets all, because another server may have other rows.
func (h *History) leaveServer() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.empty.clear()
}
