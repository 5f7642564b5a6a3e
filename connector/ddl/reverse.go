package ddl

import (
	"cmp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Reverse prepares to undo a statement for a table that was called n before it.
// It returns the table's name after the statement, and a function that derives
// the earlier definition from the later one or returns nil if they do not fit.
//
// undo is nil if the statement destroys information that decoding needs: it
// drops the table, a column or the primary key, or it redefines a column.
//
// Dropped indexes are not restored. The earlier definition may therefore lack a
// unique key, but every key that it has did exist.
func Reverse(st *Statement, srv Server, n tablename.Name) (after tablename.Name, undo func(*Table) *Table) {
	return reverse(st, srv, n, false)
}

// Unwind is like [Reverse], but also accepts statements that redefine columns
// without moving them. It marks those columns as Redefined.
func Unwind(st *Statement, srv Server, n tablename.Name) (after tablename.Name, undo func(*Table) *Table) {
	return reverse(st, srv, n, true)
}

func reverse(st *Statement, srv Server, n tablename.Name, partial bool) (after tablename.Name, undo func(*Table) *Table) {
	var list [][]token
	a := &applier{st: st, srv: srv, known: onlyTable(n), record: func(c [][]token) { list = c }}
	a.run()
	after = n
	if _, t := a.lookup(n); t != tracked {
		i := slices.IndexFunc(a.changes, func(c Change) bool { return c.Table == tracked })
		if i < 0 {
			return n, nil
		}
		after = a.changes[i].Name
	}
	if st.Temporary && list != nil {
		return n, nil // the statement may have altered a temporary table instead
	}
	r := &reversal{applier: a, table: &Table{Charset: "binary"}}
	reversible := a.p.budget.within(func() bool {
		r.charge(len(list))
		return !slices.ContainsFunc(list, func(c []token) bool { return !r.read(c) && !(partial && r.readRedefinition(c)) })
	})
	if !reversible || r.dropPK || r.conditional || r.table.Versioned || r.rowTimes || len(r.period) > 0 {
		return n, nil
	}
	return after, r.undo
}

// AddedColumns returns the columns that an ALTER TABLE certainly adds.
func AddedColumns(st *Statement, srv Server) (names []string) {
	c := Describe(st, srv).First()
	n := tablename.Name{Schema: cmp.Or(c.Old.Schema, c.Schema), Table: cmp.Or(c.Old.Table, c.Name)}
	a := &applier{st: st, srv: srv, known: onlyTable(n)}
	a.record = func(list [][]token) {
		for _, clause := range list {
			e := &editor{applier: a, table: &Table{Charset: "binary"}}
			if len(clause) > 0 && clause[0].is("ADD") && !conditional(clause) && e.clause(clause) {
				for i := range e.fresh {
					names = append(names, e.fresh[i].Name)
				}
			}
		}
	}
	a.run()
	return names
}

// tracked stands for the table that Reverse follows through a statement.
var tracked = &Table{}

// onlyTable is a Tables in which a single table is known.
type onlyTable tablename.Name

func (o onlyTable) Lookup(n tablename.Name) (State, *Table) {
	if n == tablename.Name(o) {
		return Known, tracked
	}
	return Unknown, nil
}

func (o onlyTable) Names(schema string) []tablename.Name {
	if schema == "" || schema == o.Schema {
		return []tablename.Name{tablename.Name(o)}
	}
	return nil
}

// reversal holds the clauses of a reversible statement. Its editor has an empty
// table and only parses them.
type reversal struct {
	editor
	columns                 []renaming
	setsCharset, setsEngine bool
	redefined               []string // by their new names
	converts                bool     // all character columns are redefined
}

// read records a clause and reports whether it is reversible.
func (r *reversal) read(c []token) bool {
	p := r.p.over(c)
	switch {
	case p.done():
		return true
	case p.word("ADD"), p.word("RENAME", "INDEX"), p.word("RENAME", "KEY"):
		return r.clause(c)
	case p.oneOf("CHANGE", "MODIFY", "CONVERT"):
		return false
	case p.word("DROP"):
		return p.oneOf("INDEX", "KEY", "CONSTRAINT", "FOREIGN", "CHECK") && r.clause(c)
	case p.word("RENAME", "COLUMN"):
		from, _ := p.column()
		if !p.word("TO") {
			return false
		}
		to, ok := p.column()
		r.columns = append(r.columns, renaming{from, to})
		return ok && p.done()
	case p.word("ALTER"):
		if p.oneOf("INDEX", "KEY", "CHECK", "CONSTRAINT") {
			return true
		}
		p.word("COLUMN")
		p.word("IF", "EXISTS")
		p.column()
		return p.word("SET", "DEFAULT") || p.word("DROP", "DEFAULT")
	}
	_, found := r.charsetOption(&p, "", "")
	r.setsCharset, r.setsEngine = r.setsCharset || found, r.setsEngine || r.engine(c) != ""
	return option(c) && !slices.ContainsFunc(c, func(t token) bool { return t.is("VERSIONING") }) && r.clause(c)
}

// readRedefinition records a clause, and reports whether it only redefines
// columns in place.
func (r *reversal) readRedefinition(c []token) bool {
	p := r.p.over(c)
	if p.word("CONVERT", "TO") {
		r.converts, r.setsCharset = true, true
		return true
	}
	if !p.oneOf("CHANGE", "MODIFY") || conditional(c) {
		return false
	}
	p.word("COLUMN")
	old := ""
	if c[0].is("CHANGE") {
		old, _ = p.column()
	}
	d, ok := r.reader(p.t[p.i:]).definition()
	if !ok || d.first || d.after != "" || d.rowStart || d.RowEnd {
		return false
	}
	r.columns, r.redefined = append(r.columns, renaming{cmp.Or(old, d.Name), d.Name}), append(r.redefined, d.Name)
	r.addKeys(&d)
	return true
}

func (r *reversal) undo(after *Table) *Table {
	t := after.clone()
	for i := range r.fresh {
		at := t.find(r.fresh[i].Name)
		if at < 0 {
			return nil
		}
		t.Columns = slices.Delete(t.Columns, at, at+1)
	}
	if slices.ContainsFunc(r.columns, func(c renaming) bool { return t.find(c.to) < 0 }) {
		return nil
	}
	t.Columns = slices.DeleteFunc(t.Columns, func(c Column) bool { return c.Hidden != "" && r.addsIndex(c.Hidden) })
	for i := range t.Columns {
		c := &t.Columns[i]
		named := func(name string) bool { return strings.EqualFold(name, c.Name) }
		if slices.ContainsFunc(r.redefined, named) || r.converts && (c.Charset != "" || c.isBinary()) {
			c.Redefined = true
		}
		c.Name, c.Hidden = oldName(r.columns, c.Name), oldName(r.indexes.renamed, c.Hidden)
		if c.Key > 0 && len(r.pk) > 0 {
			c.Key, c.AsLogged = 0, true // the new primary key made it NOT NULL
		}
	}
	if r.setsCharset {
		t.Charset = ""
	}
	t.InnoDB = t.InnoDB && !r.setsEngine
	t.Keys = r.oldKeys(after)
	return t
}

func (r *reversal) addsIndex(name string) bool {
	return slices.Contains(r.indexes.others, name) || slices.ContainsFunc(r.indexes.added, func(k UniqueKey) bool { return k.Name == name })
}

func (r *reversal) oldKeys(after *Table) *Keys {
	if after.Keys == nil || after.Keys.Unproven || r.indexes.conditional {
		return nil
	}
	keys := &Keys{Unique: slices.Clone(after.Keys.Unique), Unordered: after.Keys.Unordered, Others: slices.Concat(after.Keys.Others, r.indexes.dropped)}
	// The server orders keys by the nullability of their columns.
	keys.Unordered = keys.Unordered || len(r.redefined) > 0 && len(keys.Unique) > 1
	for _, added := range r.indexes.added {
		if !after.normalize(added.Parts) {
			return nil
		}
		// Among equal keys the newest is last. A key that was dropped since is not found.
		for i, k := range slices.Backward(keys.Unique) {
			if strings.EqualFold(k.Name, added.Name) || added.Name == "" && slices.Equal(k.Parts, added.Parts) {
				keys.Unique = slices.Delete(keys.Unique, i, i+1)
				break
			}
		}
	}
	for _, renamed := range r.indexes.renamed {
		keys.Others = append(keys.Others, renamed.from)
	}
	for i := range keys.Unique {
		k := &keys.Unique[i]
		k.Name, k.Parts = oldName(r.indexes.renamed, k.Name), slices.Clone(k.Parts)
		for j := range k.Parts {
			k.Parts[j].Column = oldName(r.columns, k.Parts[j].Column)
		}
	}
	return keys
}

func oldName(renamed []renaming, name string) string {
	for _, r := range renamed {
		if strings.EqualFold(r.to, name) {
			return r.from
		}
	}
	return name
}
