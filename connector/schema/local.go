package schema

import (
	"regexp"
	"slices"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// maxLocalStatements bounds the statements whose lineage a LocalDDL holds (I9).
const maxLocalStatements = 1 << 16

// LocalDDL reviews the statements that a new server ran by itself while it was a replica. Without
// GTIDs, a reader that moves there never reads them. It is not safe for concurrent use.
type LocalDDL struct {
	opt     ViewOptions
	tables  alteredTables
	steps   [][]*step               // of each statement
	moved   map[tablename.Name]bool // the tables that these create, rename or copy, or whose columns they rename
	unclear bool
}

// LocalDDL begins a review. Of the options, it uses Server, Scope and Charsets. The history must be loaded.
func (h *History) LocalDDL(o ViewOptions) *LocalDDL {
	return &LocalDDL{opt: o, tables: alteredTables{h, map[tablename.Name]*ddl.Table{}}, moved: map[tablename.Name]bool{}}
}

// Add takes the server's next statement, which is local unless it was read on the former server.
// It reports whether the statement leaves the rows, keys and lineage of both servers equal.
func (l *LocalDDL) Add(logged *binlog.Statement, local bool) (harmless bool) {
	st := StatementOf(logged, l.opt.Charsets)
	steps := stepsOf(st, l.opt.Server)
	for _, s := range steps {
		s.At = &version{Server: logged.ServerUUID, File: logged.File, Start: logged.Start, End: logged.Next}
		switch {
		case s.Kind == stepColumns && len(s.Renamed) == 0:
		case !local: // the lineage has this step already, so local ones could only be put after it
			l.unclear = l.unclear || l.moved[s.From] || l.moved[s.To]
		case !l.unclear:
			l.moved[s.To] = true
			l.moved[s.From] = s.From != tablename.Name{}
		}
	}
	if !local {
		return true
	}
	about := ddl.Describe(st, l.opt.Server)
	if len(l.steps) == maxLocalStatements || !about.Whole {
		l.unclear = true
	} else if len(steps) > 0 {
		l.steps = append(l.steps, steps)
	}
	inherits := slices.ContainsFunc(steps, func(s *step) bool { return !s.creates() })
	return about.Whole && !inherits && !slices.ContainsFunc(about.Changes, func(c event.Change) bool { return !l.keepsRows(st, c) })
}

// A replica runs its own cascades, so other foreign keys give it other rows.
var changesForeignKeys = regexp.MustCompile(`(?i)\bFOREIGN\s+KEY\b|\bDROP\s+CONSTRAINT\b`)

func (l *LocalDDL) keepsRows(st *ddl.Statement, c event.Change) bool {
	switch {
	case c.Object == event.ObjectDatabase:
		return c.Action != event.ActionDrop
	case c.Object != event.ObjectTable, c.Action == event.ActionCreate:
		return true
	case c.Impact == event.ImpactUnknown, changesForeignKeys.MatchString(st.Text):
		return false
	}
	name := c.Target()
	before := definition(l.tables.get(name))
	for _, change := range ddl.Apply(st, l.opt.Server, l.tables) {
		l.tables.altered[change.Name] = change.Table
	}
	after := definition(l.tables.get(name))
	return c.Impact == event.ImpactNone || before.SameRows(after)
}

// Traceable reports whether [LocalDDL.RecordLineage] would record all renames and copies, in their order.
func (l *LocalDDL) Traceable() bool { return !l.unclear }

// RecordLineage adds the local renames and copies to the history, before a position of the new server.
func (l *LocalDDL) RecordLineage(before event.Position) {
	h := l.tables.h
	h.mu.Lock()
	defer h.mu.Unlock()
	last := h.lineage.reached(&before)
	for _, steps := range l.steps {
		var added int
		last, added = h.lineage.record(last, steps[0].At, steps, l.opt.Scope)
		h.saver.grew(added)
	}
}

// alteredTables implements ddl.Tables for the newest definitions of a history, after local statements.
type alteredTables struct {
	h       *History
	altered map[tablename.Name]*ddl.Table
}

// get returns nil for an unknown table.
func (a alteredTables) get(n tablename.Name) *ddl.Table {
	if t, ok := a.altered[n]; ok {
		return t
	}
	a.h.mu.Lock()
	defer a.h.mu.Unlock()
	switch list := a.h.defs.lists[n]; {
	case len(list) == 0:
		return a.h.defs.baseDefinition(n)
	case list[len(list)-1].State == ddl.Known:
		return list[len(list)-1].Def
	}
	return nil
}

func (a alteredTables) Lookup(n tablename.Name) (ddl.State, *ddl.Table) {
	if t := a.get(n); t != nil {
		return ddl.Known, t
	}
	return ddl.Unknown, nil
}

func (alteredTables) Names(string) []tablename.Name { return nil }
