package ddl

import (
	"cmp"
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

func (a *applier) alter() bool {
	p := &a.p
	for p.oneOf("ONLINE", "OFFLINE", "IGNORE") {
	}
	switch {
	case p.word("TABLE"):
		return a.alterTable()
	case p.oneOf("DATABASE", "SCHEMA"):
		return a.alterDatabase()
	case p.word("SEQUENCE"):
		p.word("IF", "EXISTS")
		n, ok := p.name(a.st.Schema)
		if ok && p.word("AS") {
			a.setUnknown(n)
		}
		return ok
	}
	p.i = 1
	return a.isOtherObject()
}

func (a *applier) alterTable() bool {
	p := &a.p
	p.word("IF", "EXISTS")
	n, ok := p.name(a.st.Schema)
	if !ok {
		return false
	}
	p.wait()
	list := clauses(p.t[p.i:])
	var made, gone tablename.Name // MariaDB converts between partitions and tables
	for i, c := range list {
		q := p.over(c)
		switch {
		case q.word("CONVERT", "PARTITION"):
			if _, named := q.ident(); !named || !q.word("TO", "TABLE") {
				return false
			}
			made, ok = q.name(cmp.Or(a.st.Schema, n.Schema))
		case q.word("CONVERT", "TABLE"):
			gone, ok = q.name(cmp.Or(a.st.Schema, n.Schema))
		}
		if !ok || q.i == 0 && (q.word("CONVERT") && !q.at(0).is("TO") || q.word("ADD", "TABLE")) {
			return false
		}
		if made != (tablename.Name{}) || gone != (tablename.Name{}) {
			list = list[:i]
			break
		}
		q.i = 0
		if q.oneOf(partitions...) && (q.at(0).is("PARTITION") || q.at(0).is("PARTITIONING")) || q.word("PARTITION") || q.word("ORDER", "BY") {
			list = list[:i]
			break
		}
		if at := partitioned(c); at > 0 {
			list = append(slices.Clone(list[:i]), c[:at])
			break
		}
	}
	to := n
	edits := make([][]token, 0, len(list))
	for _, c := range list {
		if q := p.over(c); !q.renames() {
			edits = append(edits, c)
		} else if to, ok = q.name(cmp.Or(a.st.Schema, n.Schema)); !ok { // the session's database, not the table's
			return false
		}
	}
	a.edit(n, edits)
	if made != (tablename.Name{}) {
		s, t := a.lookup(n)
		a.set(made, s, t, tablename.Name{})
	}
	if gone != (tablename.Name{}) {
		a.setAbsent(gone)
	}
	if to != n {
		a.move(n, to)
	}
	return true
}

// edit applies ALTER clauses to a known table. Any other table becomes Unknown.
func (a *applier) edit(n tablename.Name, list [][]token) bool {
	s, t := a.lookup(n)
	if s != Known {
		a.setUnknown(n)
		return true
	}
	if a.record != nil {
		a.record(list)
		return true
	}
	e := &editor{applier: a, table: t.clone(), schema: n.Schema, innoDB: t.InnoDB}
	if t.CharsetAssumed {
		e.table.confirmColumnCharsets()
	}
	if t.Incomplete() && slices.ContainsFunc(list, conditional) || !e.alter(list) || !e.finish() {
		a.setUnknown(n)
		return true
	}
	a.set(n, Known, e.table, tablename.Name{})
	return true
}

// partitions lists the verbs of partition clauses, which come last and change no
// column.
var partitions = []string{"ADD", "DROP", "TRUNCATE", "COALESCE", "REORGANIZE", "EXCHANGE", "ANALYZE", "CHECK", "OPTIMIZE", "REBUILD", "REPAIR", "DISCARD", "IMPORT", "REMOVE", "UPGRADE", "SECONDARY_LOAD"}

// partitioned returns the offset of a partition clause that follows c without a
// comma, or 0.
func partitioned(c []token) int {
	for i, depth := 1, 0; i+1 < len(c); i++ {
		switch {
		case c[i].kind == sign && c[i].s == "(":
			depth++
		case c[i].kind == sign && c[i].s == ")":
			depth--
		case depth == 0 && (c[i].is("PARTITION") && c[i+1].is("BY") || c[i].is("REMOVE") && c[i+1].is("PARTITIONING")):
			return i
		}
	}
	return 0
}

// renames consumes the RENAME [TO] of a clause that renames the table.
func (p *parser) renames() bool {
	if !p.at(0).is("RENAME") || slices.ContainsFunc([]string{"COLUMN", "INDEX", "KEY"}, p.at(1).is) && p.at(2).kind != end && p.at(2).kind != sign {
		return false
	}
	p.i++
	_ = p.oneOf("TO", "AS") || p.sign("=")
	return true
}
