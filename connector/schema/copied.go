package schema

import (
	"slices"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// original is the table that CREATE TABLE ... LIKE copies.
type original struct {
	name tablename.Name
	def  *ddl.Table
}

// findOriginal looks up the definition that a statement copies from an unknown
// table, such as a template in a database that is not captured. It asks for the
// copy first, and for the original if the copy was altered or dropped since.
// The result has no definition if both fail or none is needed.
func (v *View) findOriginal(st *binlog.Statement) (original, error) {
	from, to, needed := v.copiesUnknown(st)
	if !needed {
		return original{}, nil
	}
	here, err := v.src.Here()
	if err != nil {
		return original{}, err
	}
	for _, n := range []tablename.Name{to, from} {
		if def, err := v.fromSource(n, here, ""); !isTableError(err) {
			return original{from, def}, err
		}
	}
	return original{}, nil
}

// copiesUnknown reports whether st is a new CREATE TABLE ... LIKE that would
// leave a table unknown although its rows need a definition.
func (v *View) copiesUnknown(st *binlog.Statement) (from, to tablename.Name, ok bool) {
	if !v.nameless || st.Temporary || st.Error != 0 {
		return from, to, false
	}
	parsed := v.statement(st)
	c := ddl.Describe(parsed, v.srv).First()
	if c.Object != event.ObjectTable || c.Like == (tablename.Name{}) {
		return from, to, false
	}
	from, to = c.Like, c.Target()
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	if !v.h.defs.known || !v.follows(to.Schema) || len(v.h.defs.places[v.said]) > 0 {
		return from, to, false
	}
	known := func(o original) bool {
		changes := ddl.Apply(parsed, v.srv, beforeStatement{v, st, o})
		return slices.ContainsFunc(changes, func(c ddl.Change) bool { return c.State == ddl.Known })
	}
	return from, to, !known(original{}) && known(original{from, &ddl.Table{}})
}

// followsTable reports whether statements about a name are kept. A table that is
// copied or moved out of the followed databases is followed while it exists,
// because a migration may swap it back in. h.mu is held.
func (v *View) followsTable(n tablename.Name) bool {
	switch {
	case v.follows(n.Schema):
		return true
	case len(v.h.defs.lists[n]) > 0 && v.at(n) != nil:
		return v.at(n).State != ddl.Absent
	}
	return v.h.defs.base[n] != nil
}

// exportedBy returns the tables that a statement makes from followed ones. It returns
// none in a replay, because the statements after it were skipped. h.mu is held.
func (v *View) exportedBy(st *binlog.Statement) (names []tablename.Name) {
	if at := (version{GTID: st.GTID, Server: st.ServerUUID, File: st.File, End: st.Next}); at.within(&v.h.defs.read) {
		return nil
	}
	for _, s := range stepsOf(v.statement(st), v.srv) {
		if s.From.Table != "" && (v.followsTable(s.From) || slices.Contains(names, s.From)) {
			names = append(names, s.To)
		}
	}
	return names
}
