package schema

import (
	"slices"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// maxDefined bounds the columns in the definitions attached to one statement
// (I9). Each takes about 150 bytes.
const maxDefined = 1 << 14

// defined returns the definitions to attach to the statement that created these
// versions. Tables that are only dropped need none. h.mu is held.
func (v *View) defined(made []*version) (all []event.Defined) {
	if !v.h.saver.durable() || !slices.ContainsFunc(made, func(x *version) bool { return x.Table != "" && x.State != ddl.Absent }) {
		return nil // I5: a history that is not kept knows another time what it does not know now
	}
	columns := 0
	for _, x := range made {
		if x.Table == "" {
			continue
		}
		d := event.Defined{Name: x.name(), Before: v.h.defs.before(x), After: x.after()}
		for _, t := range []*event.Definition{d.Before, d.After} {
			if t != nil {
				columns += len(t.Columns)
			}
		}
		if columns > maxDefined {
			return nil // all, as their order is not saved
		}
		all = append(all, d)
	}
	return all
}

// before returns what a table was before the statement of a version; nil: there was none, or it was not known when the statement was
// first read.
func (d *definitions) before(x *version) *event.Definition {
	if !x.Before {
		return nil
	}
	n := x.name()
	list := d.lists[n]
	for i := slices.Index(list, x) - 1; i >= 0; i-- {
		// Skip looked-up versions, because they are no newer than the DDL before them.
		if !list[i].Looked {
			return definition(list[i].Def)
		}
	}
	return definition(d.baseDefinition(n))
}

// after returns what the statement made of the table; nil: there is none any more, or it was not known when the statement was first read.
func (v *version) after() *event.Definition {
	if v.State != ddl.Known || v.Late {
		return nil
	}
	return definition(v.Def)
}

// definition returns a table with the columns that statements know.
func definition(t *ddl.Table) *event.Definition {
	if t == nil {
		return nil
	}
	d := &event.Definition{Charset: t.Charset, Columns: make([]event.DefinedColumn, 0, len(t.Columns))}
	for i := range t.Columns {
		c := &t.Columns[i]
		if c.Hidden != "" || c.Unreadable() {
			continue
		}
		out := event.DefinedColumn{
			Name: c.Name, Type: c.DataType, SQLType: c.SQLType, Charset: c.Charset, Fraction: c.Fraction, Members: c.Members,
			Nullable: c.Nullable, Unsure: c.AsLogged, Key: c.Key,
		}
		if c.JSON {
			out.Type, out.SQLType, out.Charset = "json", "json", ""
		}
		d.Columns = append(d.Columns, out)
	}
	if len(d.PrimaryKey()) == 0 {
		key, known := t.PromotedKey()
		for _, i := range key {
			if i < 0 || t.Columns[i].Hidden != "" || t.Columns[i].Unreadable() {
				d.UniqueKey, known = nil, false
				break
			}
			d.UniqueKey = append(d.UniqueKey, t.Columns[i].Name)
		}
		d.UniqueKeyUnknown = !known
	}
	return d
}

// Former returns what a table was before the latest statement that removed it, or
// nil if that is not known.
func (h *History) Former(n tablename.Name) *ddl.Table {
	h.mu.Lock()
	defer h.mu.Unlock()
	list := h.defs.lists[n]
	for i, x := range slices.Backward(list) {
		switch {
		case x.State != ddl.Absent || x.Looked:
		case i == 0:
			return h.defs.baseDefinition(n)
		case list[i-1].State == ddl.Known:
			return list[i-1].Def
		case list[i-1].State != ddl.Absent: // otherwise, DROP TABLE IF EXISTS was repeated
			return nil
		}
	}
	return nil
}

// FormerTables lists the tables that the latest DROP or CREATE OR REPLACE of a database removed. It
// returns nil if they are not known, and an empty list if a saved history has never seen any,
// as after DROP DATABASE IF EXISTS.
func (h *History) FormerTables(schema string) (names []tablename.Name) {
	database := tablename.Name{Schema: schema}
	known := h.Former(database) != nil // only a known database has a complete list of tables
	h.mu.Lock()
	defer h.mu.Unlock()
	names = []tablename.Name{}
	for _, drop := range slices.Backward(h.defs.lists[database]) {
		replaces := drop.State == ddl.Known && len(h.defs.places[drop.place()]) > 1
		if drop.State != ddl.Absent && !replaces || drop.Looked {
			continue
		}
		known = known || replaces && drop.Before
		for _, x := range h.defs.places[drop.place()] {
			if x.Table != "" {
				names = append(names, x.name())
			}
		}
		break
	}
	if !known && (h.saver.store == nil || len(names) > 0) {
		return nil
	}
	return names
}
