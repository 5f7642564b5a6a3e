package ddl

import (
	"cmp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Describe returns the objects that a statement changes, in textual order.
// Unlike [Apply], it needs no prior definitions. On unknown syntax it returns
// the changes parsed so far, with Whole set to false.
func Describe(st *Statement, srv Server) *event.Statement {
	d := describer{st: st, srv: srv}
	return d.run()
}

func (d *describer) run() *event.Statement {
	t, whole := tokens(d.st.Text, d.st.SQLMode, d.srv)
	d.p = newParser(t)
	understood := d.p.budget.within(d.statement)
	return &event.Statement{Changes: d.changes, Whole: whole && understood, Caseless: d.srv.Caseless, RenamedColumns: d.columns, Repaired: d.repaired}
}

type describer struct {
	st      *Statement
	srv     Server
	p       parser
	changes []event.Change
	columns []event.RenamedColumn

	repaired []tablename.Name
}

// name consumes the name of an object.
func (d *describer) name() (tablename.Name, bool) {
	n, ok := d.p.name(d.st.Schema)
	return d.srv.Fold(n), ok
}

func (d *describer) add(a event.Action, o event.Object, n tablename.Name) *event.Change {
	d.changes = append(d.changes, event.Change{Action: a, Object: o, Schema: n.Schema, Name: n.Table})
	return &d.changes[len(d.changes)-1]
}

// addNext reads a name and records the change of that object.
func (d *describer) addNext(a event.Action, o event.Object) bool {
	n, ok := d.name()
	if ok {
		d.add(a, o, n)
	}
	return ok
}

func (d *describer) statement() bool {
	p := &d.p
	if !p.setStatement() {
		return false
	}
	switch {
	case p.done():
		return true
	case p.word("CREATE"):
		return d.create()
	case p.word("ALTER"):
		return d.alter()
	case p.word("DROP"):
		return d.drop()
	case p.word("RENAME"):
		return p.oneOf("TABLE", "TABLES") && d.rename()
	case p.word("TRUNCATE"):
		p.word("TABLE")
		ok := d.addNext(event.ActionTruncate, event.ObjectTable)
		p.wait()
		return ok && p.done()
	case p.at(0).is("DELETE"): // as servers log it that find a MEMORY table empty after a restart
		return d.emptied()
	case p.word("REPAIR"):
		d.repair()
		return true
	}
	return p.oneOf(harmless...)
}

// repair reads the tables of REPAIR TABLE.
func (d *describer) repair() {
	for more := d.p.oneOf("TABLE", "TABLES"); more; more = d.p.sign(",") {
		if n, ok := d.name(); ok {
			d.repaired = append(d.repaired, n)
		}
	}
}

// emptied reads DELETE FROM of a whole table.
func (d *describer) emptied() bool {
	p := &d.p
	if !p.word("DELETE", "FROM") {
		return false
	}
	n, ok := d.name()
	if ok = ok && p.done(); ok {
		d.add(event.ActionTruncate, event.ObjectTable, n)
	}
	return ok
}

// routines lists the object keywords for which only the name is reported.
var routines = map[string]event.Object{
	"VIEW": event.ObjectView, "PROCEDURE": event.ObjectProcedure, "FUNCTION": event.ObjectFunction, "EVENT": event.ObjectEvent,
	"PACKAGE": event.ObjectPackage, "LIBRARY": event.ObjectLibrary, "TRIGGER": event.ObjectTrigger,
}

// ifExists skips IF EXISTS and IF NOT EXISTS.
func (p *parser) ifExists() {
	if !p.word("IF", "NOT", "EXISTS") {
		p.word("IF", "EXISTS")
	}
}

// routine consumes any modifiers, a keyword from routines and the object's
// name.
func (d *describer) routine(a event.Action) bool {
	p := &d.p
	for range 32 {
		t := p.next()
		o, found := routines[strings.ToUpper(t.s)]
		if t.kind != word || !found {
			continue
		}
		p.word("BODY")
		p.ifExists()
		n, ok := d.name()
		if !ok {
			return false
		}
		c := d.add(a, o, n)
		if o == event.ObjectTrigger && a == event.ActionCreate {
			p.skipPast("ON")
			c.On, ok = d.name()
		}
		return ok
	}
	return false
}

// unnamed are the kinds of things whose name is no concern of tables.
var unnamed = []string{"TABLESPACE", "LOGFILE", "UNDO", "RESOURCE", "INSTANCE", "USER", "ROLE", "SERVER", "MASKING"}

func (d *describer) create() bool {
	p := &d.p
	replace := p.word("OR", "REPLACE")
	table := event.ObjectTable
	if p.word("TEMPORARY") {
		table = event.ObjectTemporary
	}
	switch {
	case p.word("TABLE"):
		p.ifExists()
		n, ok := d.name()
		if !ok {
			return false
		}
		c := d.add(event.ActionCreate, table, n)
		c.Replaces = replace
		if p.word("LIKE") || p.sign("(") && p.word("LIKE") {
			c.Like, ok = d.name()
		}
		return ok
	case p.oneOf("DATABASE", "SCHEMA"):
		ok := d.database(event.ActionCreate)
		if ok {
			d.changes[0].Replaces = replace
		}
		return ok
	case p.word("SEQUENCE"):
		p.ifExists()
		n, ok := d.name()
		if table == event.ObjectTable && ok {
			d.add(event.ActionCreate, event.ObjectSequence, n)
		}
		return ok
	}
	if p.oneOf(unnamed...) || p.word("SPATIAL", "REFERENCE") {
		return true
	}
	at, impact := p.i, event.ImpactNone
	for p.oneOf("ONLINE", "OFFLINE", "UNIQUE", "FULLTEXT", "SPATIAL", "VECTOR") {
	}
	if replace || slices.ContainsFunc(p.t[at:p.i], func(t token) bool { return t.is("UNIQUE") }) {
		impact = event.ImpactDefinition
	}
	if p.word("INDEX") {
		return d.index(event.ActionCreate, impact)
	}
	p.i = at
	return d.routine(event.ActionCreate)
}

// index consumes an index's name and that of its table.
func (d *describer) index(a event.Action, impact event.Impact) bool {
	p := &d.p
	p.ifExists()
	if _, ok := p.ident(); !ok {
		return false
	}
	if p.word("USING") || p.word("TYPE") {
		p.next()
	}
	if !p.word("ON") {
		return false
	}
	n, ok := d.name()
	if ok {
		c := d.add(event.ActionAlter, event.ObjectTable, n)
		c.Index, c.Impact = a, impact
	}
	return ok
}

func (d *describer) database(a event.Action) bool {
	p := &d.p
	p.ifExists()
	name, ok := p.ident()
	if ok {
		d.add(a, event.ObjectDatabase, d.srv.Fold(tablename.Name{Schema: name}))
	}
	return ok
}

func (d *describer) drop() bool {
	p := &d.p
	table := event.ObjectTable
	if p.word("TEMPORARY") {
		table = event.ObjectTemporary
	}
	switch {
	case p.oneOf("TABLE", "TABLES"):
		return d.dropList(table)
	case p.word("SEQUENCE"):
		if table == event.ObjectTable {
			table = event.ObjectSequence
		}
		return d.dropList(table)
	case p.word("VIEW"):
		return d.dropList(event.ObjectView)
	case p.oneOf("DATABASE", "SCHEMA"):
		return d.database(event.ActionDrop)
	}
	if p.oneOf(unnamed...) || p.word("SPATIAL", "REFERENCE") || p.word("PREPARE") {
		return true
	}
	p.oneOf("ONLINE", "OFFLINE")
	if p.word("INDEX") {
		return d.index(event.ActionDrop, event.ImpactDefinition)
	}
	return d.routine(event.ActionDrop)
}

func (d *describer) dropList(o event.Object) bool {
	p := &d.p
	p.ifExists()
	for more := true; more; more = p.sign(",") {
		if !d.addNext(event.ActionDrop, o) {
			return false
		}
	}
	p.wait()
	p.oneOf("RESTRICT", "CASCADE")
	return p.done()
}

func (d *describer) rename() bool {
	p := &d.p
	p.ifExists()
	for {
		from, ok := d.name()
		if !ok {
			return false
		}
		p.wait()
		if !p.word("TO") {
			return false
		}
		to, ok := d.name()
		if !ok {
			return false
		}
		d.add(event.ActionRename, event.ObjectTable, to).Old = from
		if !p.sign(",") {
			return p.done()
		}
	}
}

func (d *describer) alter() bool {
	p := &d.p
	ignore := false
	for p.oneOf("ONLINE", "OFFLINE", "IGNORE") {
		ignore = ignore || p.t[p.i-1].is("IGNORE")
	}
	switch {
	case p.word("TABLE"):
		return d.alterTable(ignore)
	case p.oneOf("DATABASE", "SCHEMA"):
		if p.databaseOption() {
			d.add(event.ActionAlter, event.ObjectDatabase, d.srv.Fold(tablename.Name{Schema: d.st.Schema}))
			return true
		}
		return d.database(event.ActionAlter)
	case p.word("SEQUENCE"):
		p.ifExists()
		return d.addNext(event.ActionAlter, event.ObjectSequence)
	case p.oneOf(unnamed...):
		return true
	}
	return d.routine(event.ActionAlter)
}

func (d *describer) alterTable(ignore bool) bool {
	p := &d.p
	p.ifExists()
	n, ok := d.name()
	if !ok {
		return false
	}
	p.wait()
	st := *d.st
	st.Schema = cmp.Or(st.Schema, n.Schema) // the session's database, not the table's
	var to, other tablename.Name
	purged := false
	first, others, dropped, created, altered, renamed, moved := event.Action(""), 0, false, false, false, false, false
	for i, c := range clauses(p.t[p.i:]) {
		q := &describer{st: &st, srv: d.srv, p: p.over(c)}
		if q.p.renames() {
			if to, ok = q.name(); !ok {
				return false
			}
			renamed = renamed || i == 0
			continue
		}
		others++
		d.columnRename(p.over(c))
		purged = purged || (q.p.at(0).is("DROP") || q.p.at(0).is("TRUNCATE")) && q.p.at(1).is("PARTITION")
		if i == 0 {
			first = q.p.indexed()
		}
		moved = moved || q.p.at(0).is("IMPORT") // a tablespace
		// Partition clauses come last and may name a second table.
		for ; !q.p.done(); q.p.next() {
			switch {
			case altered || dropped || created:
			case q.p.word("EXCHANGE", "PARTITION"):
				q.p.skipPast("WITH", "TABLE")
				if other, altered = q.name(); !altered {
					return false
				}
			case q.p.word("CONVERT", "PARTITION"): // MariaDB
				q.p.skipPast("TO", "TABLE")
				if other, created = q.name(); !created {
					return false
				}
			case q.p.word("CONVERT", "TABLE"): // MariaDB
				if other, dropped = q.name(); !dropped {
					return false
				}
			}
		}
	}
	rename := func() { d.add(event.ActionRename, event.ObjectTable, to).Old = n }
	called := n
	if renamed { // Canal goes by the first
		rename()
		called = to
	}
	if others > 0 {
		c := d.add(event.ActionAlter, event.ObjectTable, called)
		c.Index, c.Moved, c.Purged = first, moved || altered || dropped, purged
		if !ignore { // IGNORE deletes the rows that do not fit
			c.Impact = d.impact(clauses(p.t[p.i:]))
		}
	}
	switch {
	case altered:
		d.add(event.ActionAlter, event.ObjectTable, other).Moved = true
	case created:
		d.add(event.ActionCreate, event.ObjectTable, other).Moved = true
	case dropped:
		d.add(event.ActionDrop, event.ObjectTable, other)
	}
	if to != (tablename.Name{}) && !renamed {
		rename()
	}
	return true
}

// indexed reports the effect of an ALTER TABLE clause on an index.
func (p *parser) indexed() event.Action {
	switch {
	case p.word("ADD"):
		p.sign("(")
		if p.word("CONSTRAINT") && !p.at(0).is("PRIMARY") && !p.at(0).is("UNIQUE") && !p.at(0).is("FOREIGN") {
			p.next()
		}
		// VECTOR alone may be a column's name.
		if p.oneOf("INDEX", "KEY", "UNIQUE", "FULLTEXT", "SPATIAL") || p.word("PRIMARY", "KEY") || p.word("VECTOR", "INDEX") || p.word("VECTOR", "KEY") {
			return event.ActionCreate
		}
	case p.word("DROP"):
		if p.oneOf("INDEX", "KEY", "CONSTRAINT") {
			return event.ActionDrop
		}
	}
	return ""
}

// columnRename records a clause of ALTER TABLE that renames a column.
func (d *describer) columnRename(p parser) {
	if !p.word("CHANGE", "COLUMN") && !p.word("CHANGE") && !p.word("RENAME", "COLUMN") {
		return
	}
	p.ifExists()
	old, _ := p.column()
	p.word("TO")
	if renamed, _ := p.column(); renamed != old {
		d.columns = append(d.columns, event.RenamedColumn{Old: old, New: renamed})
	}
}
