package schema

import (
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/connector/internal/tablepool"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// definitions holds what each table was at each position. History.mu guards it. Only its
// methods change tables and versions, because each change must call touch.
type definitions struct {
	known  bool           // at, read and base are set
	srv    ddl.Server     // Version is that of the current server
	at     event.Position // where base was read
	read   event.Position // every statement up to here has been processed
	base   map[tablename.Name]*ddl.Table
	lists  map[tablename.Name][]*version
	places map[string][]*version // by the statement

	earlier   map[tablename.Name][]*inherited // for readers before at, from a server with other positions
	databases *databaseList                   // nil: not listed yet
	pool      tablepool.Pool

	// Built at their first use.
	encoder  *encoder
	bySchema map[string]map[string]bool // the keys of base and lists
}

func newDefinitions() definitions {
	return definitions{base: map[tablename.Name]*ddl.Table{}, lists: map[tablename.Name][]*version{}, places: map[string][]*version{}}
}

// touch updates the encoder and the index after a name's entries have changed.
func (d *definitions) touch(n tablename.Name) {
	if d.encoder != nil {
		d.encoder.changed[n] = true
	}
	if d.bySchema != nil {
		d.index(n)
	}
}

func (d *definitions) index(n tablename.Name) {
	switch tables := d.bySchema[n.Schema]; {
	case d.base[n] == nil && len(d.lists[n]) == 0:
		if delete(tables, n.Table); len(tables) == 0 {
			delete(d.bySchema, n.Schema)
		}
	case tables == nil:
		d.bySchema[n.Schema] = map[string]bool{n.Table: true}
	default:
		tables[n.Table] = true
	}
}

// names returns the names in a database that have an entry, including its own. "" selects all databases.
func (d *definitions) names(schema string) map[tablename.Name]bool {
	names := map[tablename.Name]bool{}
	if schema == "" {
		for n := range d.base {
			names[n] = true
		}
		for n := range d.lists {
			names[n] = true
		}
		return names
	}
	if d.bySchema == nil {
		d.bySchema = map[string]map[string]bool{}
		for n := range d.names("") {
			d.index(n)
		}
	}
	for table := range d.bySchema[schema] {
		names[tablename.Name{Schema: schema, Table: table}] = true
	}
	return names
}

// setBase sets a table's definition in base. nil removes it.
func (d *definitions) setBase(n tablename.Name, t *ddl.Table) {
	if d.base[n] = t; t == nil {
		delete(d.base, n)
	}
	d.touch(n)
}

// redefine replaces what a version knows.
func (d *definitions) redefine(v *version, state ddl.State, t *ddl.Table) {
	v.State, v.Def = state, t
	d.touch(v.name())
}

// append adds a table's newest version.
func (d *definitions) append(v *version) { d.insert(len(d.lists[v.name()]), v) }

// insert adds a version at an index of its table's list.
func (d *definitions) insert(i int, v *version) {
	d.lists[v.name()] = slices.Insert(d.lists[v.name()], i, v)
	d.touch(v.name())
	if !v.Looked {
		d.places[v.place()] = append(d.places[v.place()], v)
	}
}

// baseDefinition returns a definition from base, or nil.
func (d *definitions) baseDefinition(n tablename.Name) *ddl.Table {
	if t := d.base[n]; t != tablepool.Omitted {
		return t
	}
	return nil
}

// tracks reports whether the history has an entry for a database.
func (d *definitions) tracks(schema string) bool {
	n := tablename.Name{Schema: schema}
	return d.base[n] != nil || len(d.lists[n]) > 0
}

// describes reports whether the history can apply to this kind of server.
func (d *definitions) describes(srv ddl.Server) bool {
	return d.known && d.srv.MariaDB == srv.MariaDB && d.srv.Caseless == srv.Caseless
}

// dropVersions removes some of a table's versions, and reports whether there
// were any.
func (d *definitions) dropVersions(n tablename.Name, drop func(i int, v *version) bool) bool {
	var kept []*version
	for i, v := range d.lists[n] {
		if !drop(i, v) {
			kept = append(kept, v)
			continue
		}
		p := v.place()
		d.places[p] = lists.Delete(d.places[p], v)
		if len(d.places[p]) == 0 {
			delete(d.places, p)
		}
	}
	dropped := len(kept) < len(d.lists[n])
	if d.lists[n] = kept; len(kept) == 0 {
		delete(d.lists, n)
	}
	if dropped {
		d.touch(n)
	}
	return dropped
}

// forget forces a new lookup of a table.
func (d *definitions) forget(n tablename.Name) bool {
	_, there := d.base[n]
	there = there || len(d.lists[n]) > 0
	delete(d.base, n)
	delete(d.earlier, n)
	for _, v := range d.lists[n] {
		v.State, v.Def, v.Late = ddl.Unknown, nil, true
	}
	d.touch(n)
	return there
}

// omitUncaptured drops the definitions of tables that are not captured. They are
// looked up if such a table is renamed to a captured name.
func (d *definitions) omitUncaptured(captured func(tablename.Name) bool) {
	for n := range d.base {
		if n.Table != "" && captured != nil && !captured(n) && len(d.lists[n]) == 0 {
			d.setBase(n, tablepool.Omitted)
		}
	}
	d.retain()
}

// all yields every reference to a definition.
func (d *definitions) all(yield func(*ddl.Table) bool) {
	for _, t := range d.base {
		if !yield(t) {
			return
		}
	}
	for _, list := range d.lists {
		for _, v := range list {
			if v.Def != nil && !yield(v.Def) {
				return
			}
		}
	}
	for _, list := range d.earlier {
		for _, x := range list {
			if x.Def != nil && !yield(x.Def) {
				return
			}
		}
	}
}

// retain drops the pooled definitions that nothing refers to.
func (d *definitions) retain() { d.pool.Retain(d.all) }

// gone reports whether a table is known not to exist.
func (d *definitions) gone(n tablename.Name) bool {
	return d.base[tablename.Name{Schema: n.Schema}] != nil && d.base[n] == nil && len(d.lists[n]) == 0
}

// moveBase folds the versions before a position into base.
func (d *definitions) moveBase(to event.Position) {
	for n := range d.earlier {
		d.touch(n)
	}
	d.at, d.earlier = to, nil
	passed := func(v *version) bool { return v.within(&d.at) }
	for n, list := range d.lists {
		keep := 0
		for i, v := range list {
			if passed(v) {
				keep = i
			}
		}
		if len(list) > 0 && passed(list[keep]) {
			switch v := list[keep]; v.State {
			case ddl.Known:
				d.setBase(n, v.Def)
				keep++
			case ddl.Absent:
				d.setBase(n, nil)
				keep++
			}
		}
		d.dropVersions(n, func(i int, _ *version) bool { return i < keep })
	}
}

// truncate drops the versions after both pos and read, and reports whether there were any.
func (d *definitions) truncate(pos *event.Position) (dropped bool) {
	for n, list := range d.lists {
		// Lookups in formats 1 and 2 have no GTIDs, so other servers cannot place them.
		last := len(list) - 1
		for last >= 0 && !list[last].within(pos) && !list[last].within(&d.read) {
			last--
		}
		if d.dropVersions(n, func(i int, _ *version) bool { return i > last }) {
			dropped = true
		}
	}
	return dropped
}

// clone returns a copy that shares only the tables with d.
func (d *definitions) clone() definitions {
	c := newDefinitions()
	c.known, c.srv, c.at, c.read, c.base = true, d.srv, d.at, d.read, maps.Clone(d.base)
	for _, list := range d.lists {
		for _, v := range list {
			c.append(new(*v))
		}
	}
	if d.databases != nil {
		list := *d.databases
		list.Untracked = slices.Clone(list.Untracked)
		c.databases = &list
	}
	return c
}
