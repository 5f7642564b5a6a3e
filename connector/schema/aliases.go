package schema

import (
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// tableLineage implements event.Lineage for the table that has a name after a
// step. Equal values give equal results.
type tableLineage struct {
	l    *lineage
	name tablename.Name
	last *step // nil: before all steps of that name
}

// Aliases implements event.Lineage.
func (t tableLineage) Aliases(column string) []event.Alias {
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	if len(t.l.byName[t.name]) == 0 {
		return nil
	}
	start := trail{table: t.name, column: column}
	w := &walk{l: t.l, seen: map[trail]bool{start: true}, tables: map[tablename.Name]bool{t.name: true}, visited: map[visit]bool{}}
	w.back(start, indexOf(t.last)+1)
	w.forward(start, indexOf(t.last))
	for _, s := range t.l.byName[t.name] {
		// A server may have renamed the table or column long before a comparison found that.
		switch {
		case s.index <= indexOf(t.last), s.At == nil, !s.At.Looked:
		case s.Kind == stepCopy:
			w.back(start.in(s.From), s.index)
		default:
			w.back(w.add(start.before(s)), indexOf(t.last)+1)
		}
	}
	return w.found
}

// isCopy reports whether a table of this name was ever made as a copy.
func (t tableLineage) isCopy() bool {
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	return slices.ContainsFunc(t.l.byName[t.name], func(s *step) bool { return s.Kind == stepCopy })
}

// trail is the name that a column has at some point of a walk.
type trail struct {
	table   tablename.Name
	column  string
	added   bool
	dropped bool
	guessed bool
}

func (t trail) alias() event.Alias {
	return event.Alias{Schema: t.table.Schema, Table: t.table.Table, Column: t.column, Added: t.added, Dropped: t.dropped, Guessed: t.guessed}
}

func (t trail) in(table tablename.Name) trail {
	t.table = table
	return t
}

// inOrigin returns the trail in the table that a step renames or copies.
func (t trail) inOrigin(s *step) trail {
	if t.isMissingFrom(s) {
		t.added = true
	}
	t.guessed = t.guessed || s.Guessed
	return t.in(s.From)
}

func (t trail) isAmong(columns []string) bool {
	return lists.ContainsFold(columns, t.column)
}

// after returns the trail after a statement has renamed columns.
func (t trail) after(s *step) trail {
	if i := slices.IndexFunc(s.Renamed, func(r event.RenamedColumn) bool { return strings.EqualFold(r.Old, t.column) }); i >= 0 {
		t.column = s.Renamed[i].New
	}
	return t
}

// before is the inverse of after.
func (t trail) before(s *step) trail {
	if i := slices.IndexFunc(s.Renamed, func(r event.RenamedColumn) bool { return strings.EqualFold(r.New, t.column) }); i >= 0 {
		t.column = s.Renamed[i].Old
	} else if t.isAmong(s.Added) {
		t.added = true
	}
	return t
}

// inDropped returns the trail in the table that had its name before a drop or recreation.
func (t trail) inDropped(s *step) trail {
	t.dropped = true
	t.added = t.isMissingFrom(s)
	return t
}

// isMissingFrom reports whether the step lists its table's columns, and this is none of them.
func (t trail) isMissingFrom(s *step) bool {
	return s.Columns != nil && t.column != "" && !t.isAmong(s.Columns)
}

// walk collects the aliases of one column. l.mu is held.
type walk struct {
	l       *lineage
	found   []event.Alias
	seen    map[trail]bool
	tables  map[tablename.Name]bool // the names that the walk back has reached
	visited map[visit]bool          // each swap doubles the paths to earlier steps
}

type visit struct {
	trail
	step           *step
	forward, moved bool
}

func (w *walk) add(t trail) trail {
	if !w.seen[t] && !isJunction(t.table) {
		w.seen[t] = true
		w.found = append(w.found, t.alias())
	}
	return t
}

// back follows the steps before an index. A table that is renamed into a name
// replaces the former one, as in a migration, so it inherits from both.
func (w *walk) back(t trail, before int) {
	for _, s := range slices.Backward(w.l.byName[t.table]) {
		if s.index >= before || s.To != t.table {
			continue
		}
		if w.visited[visit{trail: t, step: s}] || s.Kind == stepCreate {
			return
		}
		w.visited[visit{trail: t, step: s}] = true
		if s.leavesEmpty() {
			t = t.inDropped(s)
			continue
		}
		if s.Kind == stepColumns {
			w.backInOlderDump(t, s)
			t = w.add(t.before(s))
			continue
		}
		origin := w.add(t.inOrigin(s))
		// The original's later names count, unless this copy has taken its place.
		if s.Kind == stepCopy && !w.tables[s.From] {
			w.forward(origin, s.index)
		}
		w.tables[s.From] = true
		w.back(origin, s.index)
		if isJunction(s.To) { // unread statements may have given the vanished table its name
			w.back(origin, len(w.l.steps))
		}
	}
}

// backInOlderDump covers a table that was restored from a dump that predates a statement, so
// that its columns have the names that they had before it.
func (w *walk) backInOlderDump(t trail, s *step) {
	if !t.dropped {
		return
	}
	if t.after(s) != t { // the dropped table had this column, under a newer name
		t.added = false
	} else if t.before(s).column == t.column {
		return
	}
	w.back(w.add(t), s.index)
}

// forward follows the renames after an index, and the tables that replace this one.
func (w *walk) forward(t trail, after int) {
	moved := false // no table has this name at the moment
	recreated := false
	for _, s := range w.l.byName[t.table] {
		if s.index <= after {
			continue
		}
		here := visit{t, s, true, moved}
		if w.visited[here] || s.Kind == stepCreate {
			return
		}
		w.visited[here] = true
		switch {
		case s.Kind == stepRecreate && moved, s.Kind == stepCopy && recreated && !s.Guessed: // the name has other data now
			return
		case s.Kind == stepRecreate:
			recreated = true
			t.dropped = true
		case s.Kind == stepColumns:
			t = w.add(t.after(s))
		case s.Kind == stepRename && s.To == t.table:
			t, moved = w.add(w.inReplacement(t, s)), false
		case s.Kind == stepRename && !moved:
			moved = true
			w.forward(w.add(t.in(s.To)), s.index)
		}
	}
}

// inReplacement returns a column's name in the table that a rename puts in the
// place of its own.
func (w *walk) inReplacement(t trail, rename *step) trail {
	renamed := t
	for _, s := range w.l.byName[rename.From] {
		switch {
		case s.index >= rename.index:
		case s.Kind == stepColumns:
			renamed = renamed.after(s)
		default: // another table had that name before
			renamed = t
		}
	}
	return renamed
}
