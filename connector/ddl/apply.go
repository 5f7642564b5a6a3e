package ddl

import (
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Apply returns the changes that st makes to the known tables, in order and at
// most one per name. A table becomes [Unknown] if the statement changes it in a
// way that cannot be followed, or if an unrecognized statement mentions it.
func Apply(st *Statement, srv Server, known Tables) []Change {
	a := &applier{st: st, srv: srv, known: known}
	a.run()
	return a.changes
}

func (a *applier) run() {
	if a.st.Version > 0 {
		// Versioned comments must read the same after a server upgrade.
		a.srv.Version = a.st.Version
	}
	t, whole := tokens(a.st.Text, a.st.SQLMode, a.srv)
	a.made, a.p = map[tablename.Name]int{}, newParser(t)
	if !whole || !a.p.budget.within(a.statement) {
		a.changes, a.made = a.changes[:0], map[tablename.Name]int{}
		a.invalidateMentioned(t)
	}
	if slices.ContainsFunc(t, token.damaged) {
		a.invalidateUndecodable(t)
	}
	if a.st.Error != 0 && a.st.Error != unknownTable {
		// A failed statement is logged only if part of it took effect.
		for i := range a.changes {
			a.changes[i].State, a.changes[i].Table = Unknown, nil
		}
	}
}

// invalidateUndecodable handles a statement with an identifier in an unsupported
// character set. The identifier could name any non-ASCII table, so all of those
// become Unknown.
func (a *applier) invalidateUndecodable(t []token) {
	for i := range a.changes {
		if c := &a.changes[i]; c.State == Known {
			c.State, c.Table = Unknown, nil
		}
	}
	for _, n := range a.known.Names("") {
		if !isASCII(n.Schema + n.Table) {
			a.setUnknown(n)
		}
	}
	a.invalidateMentioned(t)
}

// Touched returns the tables that the statement may change, under their old and
// new names, and the databases whose defaults it may change.
func Touched(st *Statement, srv Server, known Tables) []tablename.Name {
	changes := Apply(st, srv, known)
	out := make([]tablename.Name, len(changes))
	for i := range changes {
		out[i] = changes[i].Name
	}
	return out
}

type applier struct {
	st      *Statement
	srv     Server
	known   Tables
	p       parser
	changes []Change
	made    map[tablename.Name]int // index into changes

	// record, if set, receives ALTER clauses instead of having them applied.
	record func(clauses [][]token)
}

// lookup includes the changes that the statement has made so far.
func (a *applier) lookup(n tablename.Name) (State, *Table) {
	n = a.srv.Fold(n)
	if i, ok := a.made[n]; ok {
		return a.changes[i].State, a.changes[i].Table
	}
	return a.known.Lookup(n)
}

func (a *applier) set(n tablename.Name, s State, t *Table, from tablename.Name) {
	n, from = a.srv.Fold(n), a.srv.Fold(from)
	c := Change{Name: n, State: s, Table: t, From: from}
	if i, ok := a.made[n]; ok {
		a.changes[i] = c
		return
	}
	a.made[n] = len(a.changes)
	a.changes = append(a.changes, c)
}

func (a *applier) setUnknown(n tablename.Name) { a.set(n, Unknown, nil, tablename.Name{}) }

func (a *applier) setAbsent(n tablename.Name) { a.set(n, Absent, nil, tablename.Name{}) }

// invalidateMentioned marks every table that the tokens mention as Unknown.
func (a *applier) invalidateMentioned(t []token) {
	words := map[string]bool{}
	for _, x := range t {
		if x.kind != sign {
			words[strings.ToLower(x.s)] = true
		}
	}
	for _, n := range a.known.Names("") {
		if words[strings.ToLower(n.Table)] && (words[strings.ToLower(n.Schema)] || strings.EqualFold(n.Schema, a.st.Schema)) {
			a.setUnknown(n)
		}
	}
}

// harmless lists the verbs of statements that change no table definition.
var harmless = []string{"ANALYZE", "OPTIMIZE", "REPAIR", "CHECK", "CHECKSUM", "FLUSH", "RESET", "PURGE", "SET", "INSTALL", "UNINSTALL", "GRANT", "REVOKE", "CALL", "LOCK",
	"UNLOCK", "KILL", "USE", "TRUNCATE", "CACHE", "LOAD", "INSERT", "UPDATE", "DELETE", "REPLACE", "COMMIT", "BEGIN", "ROLLBACK", "XA", "SAVEPOINT", "RELEASE", "DO",
	"BINLOG", "SHUTDOWN", "CLONE", "HELP", "SHOW", "SELECT", "WITH", "HANDLER", "SIGNAL", "CHANGE", "START", "STOP", "COMMENT"}

// others lists the non-table objects of CREATE, ALTER and DROP.
var others = []string{"VIEW", "TRIGGER", "PROCEDURE", "FUNCTION", "EVENT", "USER", "ROLE", "SERVER", "LOGFILE", "TABLESPACE", "SPATIAL", "RESOURCE", "INSTANCE", "PACKAGE",
	"LIBRARY", "JSON", "MASKING"}

// statement applies the whole statement; it returns false when it does not understand it.
func (a *applier) statement() bool {
	p := &a.p
	if !p.setStatement() {
		return false
	}
	verb := p.next()
	switch {
	case verb.kind == end:
		return true
	case verb.is("CREATE"):
		return a.create()
	case verb.is("ALTER"):
		return a.alter()
	case verb.is("DROP"):
		return a.drop()
	case verb.is("RENAME"):
		return a.rename()
	}
	return verb.kind == word && slices.ContainsFunc(harmless, verb.is)
}

// setStatement skips MariaDB's SET STATEMENT ... FOR. It returns false if FOR is
// missing.
func (p *parser) setStatement() bool {
	for p.word("SET", "STATEMENT") {
		if !p.skipPast("FOR") {
			return false
		}
	}
	return true
}

// isOtherObject reports whether the statement's object is not a table.
func (a *applier) isOtherObject() bool {
	p := &a.p
	for i := range 32 {
		t := p.at(i)
		switch {
		case t.kind == word && slices.ContainsFunc(others, t.is):
			return true
		case t.kind == end, t.is("TABLE"), t.is("TABLES"), t.is("INDEX"), t.is("DATABASE"), t.is("SCHEMA"), t.is("SEQUENCE"):
			return false
		}
	}
	return false
}

func (a *applier) drop() bool {
	p := &a.p
	temporary := p.word("TEMPORARY")
	switch {
	case p.oneOf("TABLE", "TABLES", "SEQUENCE"):
		p.word("IF", "EXISTS")
		for {
			n, ok := p.name(a.st.Schema)
			if !ok {
				return false
			}
			if !temporary {
				a.setAbsent(n)
			}
			if !p.sign(",") {
				return true
			}
		}
	case p.oneOf("DATABASE", "SCHEMA"):
		p.word("IF", "EXISTS")
		name, ok := p.ident()
		if !ok {
			return false
		}
		a.dropAll(name)
		a.setAbsent(tablename.Name{Schema: name})
		return true
	}
	p.oneOf("ONLINE", "OFFLINE")
	if p.word("INDEX") {
		p.word("IF", "EXISTS")
		index, ok := p.ident()
		if !ok || !p.word("ON") {
			return false
		}
		n, ok := p.name(a.st.Schema)
		return ok && a.edit(n, [][]token{dropIndexClause(index)})
	}
	p.i = 1
	return a.isOtherObject()
}

func (a *applier) rename() bool {
	p := &a.p
	if p.word("USER") {
		return true
	}
	if !p.oneOf("TABLE", "TABLES") || a.st.Temporary { // some names may refer to temporary tables
		return false
	}
	p.word("IF", "EXISTS")
	for {
		from, ok := p.name(a.st.Schema)
		if !ok {
			return false
		}
		p.wait()
		if !p.word("TO") {
			return false
		}
		to, ok := p.name(a.st.Schema)
		if !ok {
			return false
		}
		a.move(from, to)
		if !p.sign(",") {
			return p.done()
		}
	}
}

// wait skips MariaDB's WAIT n and NOWAIT.
func (p *parser) wait() {
	if p.word("WAIT") {
		p.next()
	}
	p.word("NOWAIT")
}

// move renames a table.
func (a *applier) move(from, to tablename.Name) {
	from, to = a.srv.Fold(from), a.srv.Fold(to)
	s, t := a.lookup(from)
	if s == Absent {
		s = Unknown // it existed, but was unlogged or invisible to the account
	}
	if there, _ := a.lookup(to); there == Known && from != to {
		// Only a temporary table can take a name in use, and MariaDB does not flag that.
		a.setUnknown(from)
		a.setUnknown(to)
		return
	}
	origin := from
	if i, ok := a.made[from]; ok && a.changes[i].From != (tablename.Name{}) {
		origin = a.changes[i].From
	}
	if from != to {
		a.setAbsent(from)
	}
	a.set(to, s, t, origin)
}
