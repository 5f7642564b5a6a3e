package schema

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// resolve finds and records the definition of a table that the history does not
// know at the reader's position. agree checks a candidate against the binlog.
func (v *View) resolve(n tablename.Name, advice string, agree func(*ddl.Table) error, restorers ...restorer) (*ddl.Table, error) {
	here, err := v.src.Here()
	if err != nil {
		return nil, err
	}
	if err := v.pass(); err != nil {
		return nil, err
	}
	if v.behind && v.ahead == nil {
		if err := v.lookAhead(here); err != nil {
			return nil, err
		}
	}
	v.h.mu.Lock()
	v.found(n, &here)
	v.h.mu.Unlock()
	if s, t := v.def(n); s == ddl.Known && !t.CharsetAssumed {
		return t, agree(t)
	}
	t, err := v.fromBase(n, here, restorers)
	if err == nil && t == nil {
		t, err = v.fromSource(n, here, advice, restorers...)
	}
	if err != nil {
		return nil, err
	}
	if err := agree(t); err != nil {
		return nil, err
	}
	v.remember(n, t, ddl.Known, &here)
	return t, nil
}

// fromBase derives a definition from the history's base, for a reader that is
// before it. It returns nil if that is not possible.
func (v *View) fromBase(n tablename.Name, here event.Position, restorers []restorer) (*ddl.Table, error) {
	if !v.behind {
		return nil, nil
	}
	v.h.mu.Lock()
	at := v.h.defs.at
	v.h.mu.Unlock()
	path, err := v.trace(n, here, at)
	if err != nil {
		return nil, err
	}
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	if t := v.h.defs.inheritedBefore(n, path.first); t != nil {
		return t, nil
	}
	// Compaction can move the base, and leaves an outdated entry for an unknown version.
	outdated := !at.Reached(&v.h.defs.at) || slices.ContainsFunc(v.h.defs.lists[path.name], func(x *version) bool { return (x.Late || x.Looked) && x.within(&at) })
	t := v.h.defs.baseDefinition(path.name)
	if outdated || t == nil || t.CharsetAssumed {
		return nil, nil
	}
	return path.undoAll(t, restorers...), nil
}

// maxRenames bounds the lookups for a table that keeps being renamed.
const maxRenames = 10

// fromSource derives a definition from information_schema by undoing the
// statements that follow the reader's position.
func (v *View) fromSource(n tablename.Name, here event.Position, advice string, restorers ...restorer) (*ddl.Table, error) {
	current := n
	for range maxRenames {
		t, upto, missing := v.src.Describe(current)
		if missing != nil && !errors.Is(missing, ErrNoTable) {
			return nil, missing
		}
		path := &tablePath{name: current}
		if comparable(&here, &upto) || missing == nil { // a refused lookup may have no position
			var err error
			if path, err = v.trace(n, here, upto); err != nil {
				return nil, err
			}
		}
		if path.name != current && !path.irreversible {
			current = path.name
			continue
		}
		if missing != nil {
			return nil, stop(errcode.SchemaTableNotFound, "cannot look up the table's column names",
				"grant SELECT on the table; if it was dropped, "+advice, missing)
		}
		if t = path.undoAll(t, restorers...); t == nil {
			return nil, stop(errcode.SchemaAlteredLater,
				"definition unknown: the later statement at "+path.last+" cannot be undone",
				advice, nil)
		}
		v.log.Debug("table definition looked up", "table", n.String(), "undone_statements", len(path.undo))
		return t, nil
	}
	return nil, fmt.Errorf("table %s is renamed faster than it can be looked up", n)
}

// tablePath describes what happens to a table after the reader's position.
type tablePath struct {
	name         tablename.Name // at the end
	first        string         // digest of the first statement
	undo         []func(*ddl.Table) *ddl.Table
	last         string // position of the last statement that loses information, or else of the last one
	lossy        bool   // there is such a statement
	irreversible bool   // it cannot be undone at all
}

// maxUndo bounds the memory of a tablePath.
const maxUndo = 50_000

// trace follows a table through the statements between two positions.
func (v *View) trace(n tablename.Name, here, to event.Position) (*tablePath, error) {
	path := &tablePath{name: n}
	err := v.scanAhead(here, to, func(u *upcoming) {
		switch {
		case u.at.place() == v.said:
			// CREATE TABLE ... SELECT precedes its rows in the open transaction.
			path = &tablePath{name: n}
		case !path.irreversible && (u.wildcard || slices.Contains(u.names, path.name)):
			path.follow(u, v.srv)
		}
	})
	return path, err
}

func (p *tablePath) follow(u *upcoming, srv ddl.Server) {
	p.first = cmp.Or(p.first, u.at.Digest)
	name, undo := ddl.Reverse(u.statement, srv, p.name)
	if undo == nil || !p.lossy {
		p.last = fmt.Sprintf("%s:%d", u.at.File, u.at.Start)
	}
	if undo == nil {
		p.lossy = true
		name, undo = ddl.Unwind(u.statement, srv, p.name)
	}
	p.name, p.undo = name, append(p.undo, undo)
	p.irreversible = undo == nil || len(p.undo) > maxUndo
}

// undoAll turns the definition at the end of the path into that at its start, or nil.
func (p *tablePath) undoAll(t *ddl.Table, restorers ...restorer) *ddl.Table {
	if p.irreversible {
		return nil
	}
	for _, undo := range slices.Backward(p.undo) {
		if t = undo(t); t == nil {
			return nil
		}
	}
	return restored(t, restorers...)
}
