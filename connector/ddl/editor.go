package ddl

import (
	"cmp"
	"slices"
	"strings"
)

// editor collects the clauses of one statement and applies them to a table.
type editor struct {
	*applier
	table    *Table // without hidden columns while open is set
	schema   string
	rowTimes bool     // the statement declares its own system-versioning columns
	period   []string // columns of MariaDB's PERIOD FOR
	assumes  bool     // the statement creates a table whose character set is assumed
	innoDB   bool     // the engine before the statement

	open        bool
	gipk        bool // the first column looks like a generated invisible primary key
	hidden      []Column
	fresh       []definition // new and changed columns, in clause order
	old         []string     // the column that each of fresh replaces; "" if it is new
	conditional bool         // a column or primary key is added with IF NOT EXISTS
	drop        map[string]bool
	rename      map[string]string
	pk          []string // the new primary key
	dropPK      bool
	setsDefault bool
	indexes     indexEdits
	items       int // clauses and key parts; see charge
}

// charge spends the budget for comparing n more clauses or key parts with all the others.
func (e *editor) charge(n int) {
	e.items += n
	e.p.budget.spend(n * e.items)
}

// split is like clauses, and charges for the result.
func (e *editor) split(t []token) [][]token {
	list := clauses(t)
	e.charge(len(list))
	return list
}

func (e *editor) reader(t []token) *reader {
	return &reader{p: e.p.over(t), srv: e.srv, mode: e.st.SQLMode, charset: e.table.Charset, connection: e.st.Connection, assumes: e.assumes}
}

// setAsideHidden removes the hidden columns during an edit, because they always come last.
func (e *editor) setAsideHidden() {
	if e.open {
		return
	}
	e.open = true
	e.hidden = nil
	kept := e.table.Columns[:0:0]
	for _, c := range e.table.Columns {
		if c.Hidden != "" {
			e.hidden = append(e.hidden, c)
		} else {
			kept = append(kept, c)
		}
	}
	e.table.Columns = kept
	e.gipk = !e.srv.MariaDB && e.srv.Version >= 80030 && len(kept) > 0 && generatedKey(&kept[0]) && len(e.oldPrimaryKey()) == 1
}

// generatedKey reports whether a first column is the generated invisible primary key of a table that has no other.
func generatedKey(c *Column) bool {
	return strings.EqualFold(c.Name, "my_row_id") && c.SQLType == "bigint unsigned" && c.Invisible && c.Key == 1
}

// addKeys records the keys that a column's attributes declare.
func (e *editor) addKeys(d *definition) {
	if d.primary {
		e.pk = append(e.pk, d.Name)
	}
	if d.unique {
		e.addIndex("", []token{{quoted, d.Name}}, true)
	}
	if d.foreign {
		e.indexes.others = append(e.indexes.others, d.Name)
	}
}

func (e *editor) add(d definition, old string) {
	e.setAsideHidden()
	e.addKeys(&d)
	if d.rowStart {
		e.rowTimes, e.table.RowTimes = true, false
	}
	d.CharsetAssumed = (e.assumes || e.table.MayCopySystemTable) && d.text && !d.fixed
	e.fresh = append(e.fresh, d)
	e.old = append(e.old, old)
}

func (e *editor) exists(column string) bool {
	if e.table.find(column) >= 0 {
		return true
	}
	return slices.ContainsFunc(e.fresh, func(d definition) bool { return strings.EqualFold(d.Name, column) })
}

// versioning adds the columns of MariaDB's system versioning.
func (e *editor) versioning() {
	e.setAsideHidden()
	e.table.Versioned, e.table.RowTimes = true, !e.rowTimes
}

// AddRowTimes adds MariaDB's implicit system-versioning columns, which appear in
// the binlog but not in information_schema.
func (t *Table) AddRowTimes() {
	for _, name := range []string{"row_start", "row_end"} {
		t.Columns = append(t.Columns, Column{Name: name, DataType: "timestamp", SQLType: "timestamp(6)", Fraction: 6, Invisible: true, RowEnd: name == "row_end"})
	}
}

// finish applies the collected clauses. It returns false if the result is uncertain.
func (e *editor) finish() bool {
	e.setAsideHidden()
	key, ok := e.newPrimaryKey()
	if !ok {
		return false
	}
	list, ok := e.orderColumns()
	if !ok || len(list) == 0 || len(list) > 4096 || !e.applyConstraints(list, key) {
		return false
	}
	e.table.Columns = append(list, e.hidden...)
	e.table.Keys, e.table.Defaults = e.newKeys(), e.defaultsAfterEdit()
	e.open = false
	return !e.srv.MariaDB || e.hashLongKeys()
}

// replacement returns the index in fresh of a column's new definition, or -1.
func (e *editor) replacement(column string) int {
	return slices.IndexFunc(e.old, func(o string) bool { return o != "" && strings.EqualFold(o, column) })
}

// newName returns the name of an existing column after the statement, or "" if
// the column is dropped.
func (e *editor) newName(column string) string {
	if e.drop[strings.ToLower(column)] {
		return ""
	}
	if i := e.replacement(column); i >= 0 {
		return e.fresh[i].Name
	}
	return cmp.Or(e.rename[strings.ToLower(column)], column)
}

// assignsName reports whether a new or renamed column gets this name.
func (e *editor) assignsName(name string) bool {
	for _, to := range e.rename {
		if strings.EqualFold(to, name) {
			return true
		}
	}
	return slices.ContainsFunc(e.fresh, func(d definition) bool { return strings.EqualFold(d.Name, name) })
}

// oldPrimaryKey returns the primary key's columns before the statement.
func (e *editor) oldPrimaryKey() []string {
	var parts []Column
	for _, c := range e.table.Columns {
		if c.Key > 0 {
			parts = append(parts, c)
		}
	}
	slices.SortFunc(parts, func(x, y Column) int { return cmp.Compare(x.Key, y.Key) })
	names := make([]string, len(parts))
	for i := range parts {
		names[i] = parts[i].Name
	}
	return names
}

// newPrimaryKey returns the primary key's columns after the statement.
func (e *editor) newPrimaryKey() (key []string, ok bool) {
	if e.dropPK || len(e.pk) > 0 {
		return e.pk, true
	}
	for _, column := range e.oldPrimaryKey() {
		switch name := e.newName(column); {
		case name != "":
			key = append(key, name)
		case e.adds(column): // a new column inherits the key part of a dropped one with its name
			key = append(key, column)
		case e.assignsName(column):
			return nil, false
		}
	}
	return key, true
}

// adds reports whether the statement adds a column.
func (e *editor) adds(name string) bool {
	i := slices.IndexFunc(e.fresh, func(d definition) bool { return strings.EqualFold(d.Name, name) })
	return i >= 0 && e.old[i] == ""
}

// orderColumns places columns as the server does: first those that stay or
// change in place, then those that move or are new, in clause order.
func (e *editor) orderColumns() ([]Column, bool) {
	t := e.table
	var tail []Column // implicit system-versioning columns stay last
	list := make([]Column, 0, len(t.Columns)+len(e.fresh))
	placed := make([]bool, len(e.fresh))
	for _, c := range t.Columns {
		i := e.replacement(c.Name)
		switch c.Name = e.newName(c.Name); {
		case c.Name == "":
		case i >= 0:
			// A column that moves holds its position until its clause is applied.
			d := &e.fresh[i]
			placed[i] = !d.first && d.after == ""
			list = append(list, d.Column)
		case t.RowTimes && c.Invisible && (c.Name == "row_start" || c.Name == "row_end") && c.DataType == "timestamp":
			tail = append(tail, c)
		default:
			list = append(list, c)
		}
	}
	for i := range e.fresh {
		d := &e.fresh[i]
		if e.old[i] != "" && !placed[i] {
			list = slices.DeleteFunc(list, func(c Column) bool { return strings.EqualFold(c.Name, d.Name) })
		}
		switch {
		case placed[i]:
		case d.first:
			list = slices.Insert(list, 0, d.Column)
		case d.after != "":
			at := slices.IndexFunc(list, func(c Column) bool { return strings.EqualFold(c.Name, d.after) })
			if at < 0 {
				return nil, false
			}
			list = slices.Insert(list, at+1, d.Column)
		default:
			list = append(list, d.Column)
		}
	}
	if e.gipk && !e.keepGeneratedKeyFirst(list) {
		return nil, false
	}
	if t.RowTimes && len(tail) == 0 && !slices.ContainsFunc(list, func(c Column) bool { return c.Name == "row_start" }) {
		var implicit Table
		implicit.AddRowTimes()
		tail = implicit.Columns
	}
	return append(list, tail...), true
}

// keepGeneratedKeyFirst moves a generated invisible primary key back to the
// front, as the server does. It returns false if the column may be an ordinary one.
func (e *editor) keepGeneratedKeyFirst(list []Column) bool {
	key := e.table.Columns[0]
	at := slices.IndexFunc(list, func(c Column) bool { return strings.EqualFold(c.Name, key.Name) })
	if at <= 0 {
		return true
	}
	partitions := slices.ContainsFunc(e.p.t, func(t token) bool { return t.is("PARTITION") || t.is("PARTITIONING") })
	if !key.AutoIncrement || !e.innoDB || !e.table.InnoDB || partitions || e.dropPK || e.assignsName(key.Name) {
		return false
	}
	key = list[at]
	copy(list[1:], list[:at])
	list[0] = key
	return true
}

// applyConstraints marks key and period columns. It returns false if the server
// would have rejected the result, which means that the statement was misread.
func (e *editor) applyConstraints(list []Column, key []string) bool {
	seen := map[string]bool{}
	for i := range list {
		c := &list[i]
		name := strings.ToLower(c.Name)
		if seen[name] || name == "" {
			return false
		}
		seen[name] = true
		same := func(other string) bool { return strings.EqualFold(other, c.Name) }
		if c.Key = 1 + slices.IndexFunc(key, same); c.Key > 0 || slices.ContainsFunc(e.period, same) {
			c.Nullable, c.AsLogged = false, false
		}
	}
	return !slices.ContainsFunc(key, func(k string) bool { return !seen[strings.ToLower(k)] })
}
