package schema

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// A new server may have renamed tables in statements that no reader sees. So each table that
// appears with it counts as a copy of each that vanishes (I16). The steps lead through a junction,
// which is a name without a database, so that their number is the sum and not the product.

func isJunction(n tablename.Name) bool { return n.Schema == "" }

// tableSet has the tables that exist at some position. A definition may be nil.
type tableSet = map[tablename.Name]*ddl.Table

func setOf(names []tablename.Name) tableSet {
	tables := tableSet{}
	for _, n := range names {
		tables[n] = nil
	}
	return tables
}

// roster names a server's tables while a history has no definitions.
type roster struct {
	Supplier Supplier         `json:"supplier"`
	Tables   []tablename.Name `json:"tables"` // sorted
}

func newRoster(s Supplier, tables tableSet) *roster {
	return &roster{s, slices.SortedFunc(maps.Keys(tables), tablename.Compare)}
}

// tablesAt returns the tables that may exist, given the version of each. History.mu is held.
func (d *definitions) tablesAt(at func(tablename.Name) *version) tableSet {
	tables := tableSet{}
	for n := range d.names("") {
		switch v := at(n); {
		case n.Table == "":
		case v == nil && d.base[n] != nil:
			tables[n] = d.baseDefinition(n)
		case v == nil, v.State == ddl.Absent:
		case v.supplied() && v.Def == nil: // it vanished at an earlier change of server
		default:
			tables[n] = v.Def
		}
	}
	return tables
}

func (v *View) tables() tableSet {
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	return v.h.defs.tablesAt(v.at)
}

// lastTables returns the tables as of the newest statement, and their server. h.mu is held.
func (h *History) lastTables() (Supplier, tableSet) {
	if r := h.servers.roster; r != nil {
		return r.Supplier, setOf(r.Tables)
	}
	return h.servers.supplier, h.defs.tablesAt(func(n tablename.Name) *version {
		if list := h.defs.lists[n]; len(list) > 0 {
			return list[len(list)-1]
		}
		return nil
	})
}

// followTables completes a rebuild. It compares the former tables with those of a new server. If the
// definitions are not kept, it keeps the names for the next change of server.
func (x *opener) followTables(former Supplier, before, now tableSet) {
	if former.isOther(x.o.Supplier) {
		x.recordSuccession(tablesWithout(before, now), tablesWithout(now, before))
	}
	kept := x.o.Lineage
	kept.mu.Lock()
	defer kept.mu.Unlock()
	if kept != x.h && !x.o.Unprotected {
		kept.servers.roster = newRoster(x.o.Supplier, now)
		kept.saver.changed()
	}
}

// keepsDropOf reports whether the roster has a table, and an exclusion or a filter could ask for that later.
func (h *History) keepsDropOf(n tablename.Name) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.servers.roster == nil || len(h.lineage.rowRules()) == 0 {
		return false
	}
	_, listed := slices.BinarySearchFunc(h.servers.roster.Tables, n, tablename.Compare)
	return listed
}

// updateRoster follows a statement's effect on a table.
func (h *History) updateRoster(n tablename.Name, exists bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.servers.roster
	if r == nil || n.Table == "" {
		return
	}
	switch i, listed := slices.BinarySearchFunc(r.Tables, n, tablename.Compare); {
	case exists == listed:
		return
	case exists:
		r.Tables = slices.Insert(r.Tables, i, n)
	default:
		r.Tables = slices.Delete(r.Tables, i, i+1)
	}
	h.saver.changed()
}

// recordSuccessors compares the new server's tables with those that its binlog explains.
func (x *handover) recordSuccessors(trial *History) {
	start := x.h.View(x.start, x.o)
	needed := maps.Clone(x.theirs) // at the start, for the unread statements to give these tables
	for _, s := range slices.Backward(x.o.Lineage.lineage.after(start.lastStep)) {
		if s.Kind == stepRename {
			delete(needed, s.To)
			needed[s.From] = nil
		}
	}
	x.recordSuccession(tablesWithout(trial.View(x.last, x.o).tables(), x.theirs), tablesWithout(needed, start.tables()))
}

func tablesWithout(all, others tableSet) tableSet {
	rest := tableSet{}
	for n, t := range all {
		if _, found := others[n]; !found && n.Table != "" {
			rest[n] = t
		}
	}
	return rest
}

func (x *opener) recordSuccession(vanished, appeared tableSet) {
	if len(vanished) == 0 || len(appeared) == 0 {
		return
	}
	junction := tablename.Name{Table: fmt.Sprint(x.o.Supplier.UUID, " ", x.o.Lineage.lineage.len())}
	var steps []*step
	for _, n := range slices.SortedFunc(maps.Keys(vanished), tablename.Compare) {
		steps = append(steps, &step{Kind: stepCopy, From: n, To: junction, Columns: allColumns(vanished[n])})
	}
	x.appeared = slices.SortedFunc(maps.Keys(appeared), tablename.Compare)
	for _, n := range x.appeared {
		steps = append(steps, &step{Kind: stepCopy, From: junction, To: n})
	}
	x.recordUnseen(steps)
}

// allColumns returns nil unless it knows the names of all columns.
func allColumns(t *ddl.Table) (names []string) {
	if t == nil {
		return nil
	}
	for _, c := range t.Columns {
		if c.Unreadable() {
			return nil
		}
		names = append(names, c.Name)
	}
	return names
}

// recordUnseen adds steps that only a comparison of servers shows. They precede the reader, because
// no statement will take it past them.
func (x *opener) recordUnseen(steps []*step) {
	at := lookedUp(tablename.Name{}, &x.start, ddl.Unknown, nil)
	at.Start = math.MaxUint64 - uint64(x.o.Lineage.lineage.len()) // the place of no statement or other comparison
	v := x.h.View(x.start, x.o)
	v.record(v.lastStep, at, steps)
}
