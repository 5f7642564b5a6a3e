package schema

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// The binlog shows that CREATE TABLE ... SELECT filled a table, but not from where. So the table
// counts as a copy of each table with column rules that has all of its columns, or only columns
// that it has too (I16: a protected value is never published in a copy). Such a step is marked as guessed.
//
// Suppose that a rule masks email in tenant_*.users, which have the columns id, name and email:
//
//	Statement in tenant_2                                Step
//	CREATE TABLE bak AS SELECT id, email FROM users      a copy of tenant_2.users, so email is masked
//	CREATE TABLE more AS SELECT *, 1 AS n FROM users     likewise
//	CREATE TABLE mixed AS SELECT email, 1 AS n FROM ...  none: neither table has all columns of the other
//
// The users of every tenant fit the first statement, but one step is enough. The search takes the
// likeliest original first, and notes each protection that it brings: which rule reaches which
// column, and under which name. It skips an original only if that brings no other protection. So the
// new table gets the same rules as with a step from every possible original.
//
// For any other new table, see resemblance.go.

// originalSearch finds the possible originals of one table.
type originalSearch struct {
	v        *View
	after    *step // the last one before the statement
	selected bool  // the statement is CREATE TABLE ... SELECT
	looksUp  bool  // it may ask the source; otherwise, only known definitions are compared
	ruled    ruledTables
	rowRuled ruledTables
}

func (v *View) newSearch(after *step, selected bool) *originalSearch {
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	l := &v.lineage.lineage
	return &originalSearch{v: v, after: after, selected: selected, ruled: l.knownRules(v.h.saver.unprotected), rowRuled: l.rowRules()}
}

// forColumnRules returns the steps that column rules follow.
func (s *originalSearch) forColumnRules(created ddl.Change) (steps []*step, err error) {
	noRules := s.ruled != nil && len(s.ruled) == 0
	if noRules || created.Name.Table == "" {
		return nil, nil
	}
	columns := append(allColumns(created.Table), "") // "" stands for the table itself

	// A step must add protection. Otherwise, each backup would get one for each tenant and each older backup.
	covered := s.protections(created.Name, nil, columns)
	addsProtection := func(found map[protection]bool) bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(found)), func(p protection) bool { return !covered[p] })
	}
	for _, n := range s.candidates(created) {
		lineage := s.v.lineage.lineage.of(n, s.after)
		// Even with all columns it might add nothing, which saves the lookup of its definition.
		if !addsProtection(s.protections(n, lineage, columns)) {
			continue
		}
		def, possible, err := s.definition(lineage)
		if err != nil {
			return nil, err
		}
		if !possible || !s.explains(ddl.Change{Name: n, Table: def}, created) {
			continue
		}
		guess := &step{Kind: stepCopy, From: n, To: created.Name, Columns: allColumns(def), Guessed: true}
		// It protects only the columns that it has, and another original may have the rest.
		shared := slices.DeleteFunc(slices.Clone(columns), func(name string) bool { return trail{column: name}.isMissingFrom(guess) })
		if found := s.protections(n, lineage, shared); addsProtection(found) {
			maps.Copy(covered, found)
			steps = append(steps, guess)
		}
	}
	return steps, nil
}

// explains reports whether a new table takes the column rules of a possible original.
func (s *originalSearch) explains(original, created ddl.Change) bool {
	if s.selected {
		return hasColumnsOf(original.Table, created.Table) || hasColumnsOf(created.Table, original.Table)
	}
	return resemble(original, created) != unrelated
}

// candidates returns the tables that have or inherit rules, the likeliest originals first. Of tables
// that are alike, it returns only a few; see table_index.go.
func (s *originalSearch) candidates(created ddl.Change) []tablename.Name {
	name := created.Name
	x := s.index()
	tables := tableSet{}
	if s.selected {
		s.addUnlisted(tables, x.columnPatterns)
		for _, c := range x.classes {
			if c.columnRule && (!c.proven || s.explains(ddl.Change{Table: c.def}, created)) {
				c.addOriginals(tables, name)
			}
		}
	} else {
		for _, column := range allColumns(created.Table) {
			for _, c := range x.byColumn[strings.ToLower(column)] {
				if hasColumnsOf(created.Table, c.def) {
					c.addSamples(tables, name)
					c.addNamesakes(tables, name)
				}
			}
		}
	}
	// A table with a rule of its own precedes one that only inherits. Among equals, the same database comes first.
	rank := map[tablename.Name]int{}
	for n := range tables {
		if n == name || len(s.protections(n, s.v.lineage.lineage.of(n, s.after), []string{""})) == 0 {
			continue // no rule reaches it
		}
		rank[n] = 0
		if n.Schema != name.Schema {
			rank[n]++
		}
		if !s.ruled.adds(n, tablename.Name{}) {
			rank[n] += 2
		}
	}
	return slices.SortedFunc(maps.Keys(rank), func(a, b tablename.Name) int { return cmp.Or(rank[a]-rank[b], tablename.Compare(a, b)) })
}

// addUnlisted adds the names or patterns of the tables that only the rules mention.
func (s *originalSearch) addUnlisted(to tableSet, patterns []*rulePattern) {
	for _, p := range patterns {
		// A history with definitions lists all tables of the captured databases.
		allListed := s.v.lineage == s.v.h && s.v.scope(p.name.Schema) && strings.ContainsAny(p.name.Schema, "*?")
		if p.tables == 0 && !allListed {
			to[s.v.srv.Fold(p.name)] = nil
		}
	}
}

func (v *View) probable(n tablename.Name) *ddl.Table {
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	return v.probableDefinition(n)
}

// probableDefinition returns nil if it knows none. For a reader that starts before the base, that is
// the base's: it cannot decode rows, but it suffices for a guess. h.mu is held.
func (v *View) probableDefinition(n tablename.Name) *ddl.Table {
	if x := v.at(n); x != nil {
		return x.Def
	}
	return v.h.defs.baseDefinition(n)
}

// rosterAndLineage returns the tables that a history knows without definitions, after a step.
func (h *History) rosterAndLineage(after *step) tableSet {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lineage.mu.Lock()
	defer h.lineage.mu.Unlock()
	names := slices.DeleteFunc(slices.Collect(maps.Keys(h.lineage.byName)), func(n tablename.Name) bool {
		return isJunction(n) || h.lineage.lastOf(n, after).vacates(n)
	})
	if h.servers.roster != nil {
		names = append(names, h.servers.roster.Tables...)
	}
	return setOf(names)
}

// vacates reports whether no table has a name after its step, which may be nil.
func (s *step) vacates(n tablename.Name) bool { return s != nil && (s.To != n || s.Kind == stepDrop) }

// definition returns a candidate's definition at the statement, and whether it can be an original.
// One whose definition is lost or not granted can, unless it is only a copy itself.
func (s *originalSearch) definition(t tableLineage) (def *ddl.Table, possible bool, err error) {
	if !s.selected {
		def = s.v.probable(t.name)
		return def, def != nil, nil
	}
	state, def := s.v.def(t.name)
	if state != ddl.Unknown || !s.looksUp || s.ruled == nil {
		return def, state == ddl.Known, nil
	}
	def, mayExist, err := s.v.lookUpOriginal(t.name)
	if def != nil || err != nil {
		return def, def != nil, err
	}
	onlyCopy := t.isCopy() && !s.ruled.adds(t.name, tablename.Name{})
	return nil, mayExist && !onlyCopy && !t.last.vacates(t.name), nil
}

// lookUpOriginal asks the source for a table's definition at the reader's position. The result stays
// out of the history, where it would change what later statements report.
func (v *View) lookUpOriginal(n tablename.Name) (def *ddl.Table, mayExist bool, err error) {
	if _, scanning := v.src.(looking); scanning || v.originals[n] != nil {
		return v.originals[n], true, nil
	}
	here, err := v.src.Here()
	if err != nil {
		return nil, false, err
	}
	def, err = v.fromSource(n, here, "")
	if isTableError(err) {
		return nil, v.mayExist(n, &here), nil
	}
	if err != nil {
		return nil, false, err
	}
	v.h.mu.Lock()
	defer v.h.mu.Unlock()
	v.originals[n] = v.h.defs.pool.Intern(def)
	v.index.changed(n)
	return def, true, nil
}

// mayExist judges a table whose lookup has failed, by the statements that this lookup has scanned.
func (v *View) mayExist(n tablename.Name, here *event.Position) bool {
	name := n
	for _, u := range v.scanned.list {
		touches := u.wildcard || slices.Contains(u.names, n)
		if u.at.within(here) || !touches {
			continue
		}
		for _, c := range ddl.Describe(u.statement, v.srv).Changes {
			if c.Old == name {
				return true
			}
			if c.Target() == n {
				creates := c.Action == event.ActionCreate && !c.Replaces && !ifNotExists.MatchString(u.statement.Text)
				return !creates && c.Action != event.ActionRename
			}
		}
		return true
	}
	// The account sees the tables of the captured databases. A pattern stands for unknown names.
	return !v.scanned.valid || !v.scope(n.Schema) || strings.ContainsAny(n.String(), "*?")
}

// protection is one way in which a rule can reach a column. The column "" stands for the table.
type protection struct {
	rule   int
	column string
	alias  event.Alias // it names a table only if the rules are unknown
}

// protections returns how rules reach some columns of a table. lineage may be nil.
func (s *originalSearch) protections(n tablename.Name, lineage event.Lineage, columns []string) map[protection]bool {
	found := map[protection]bool{}
	table := event.Table{Lineage: lineage}
	for _, column := range columns {
		var inputs []string
		if t, known := lineage.(tableLineage); known {
			inputs = t.Inputs(column, false)
		}
		for _, a := range append(table.Aliases(column), trail{table: n, column: column}.alias()) {
			if s.ruled == nil {
				found[protection{0, column, a}] = true
			}
			for i, f := range s.ruled {
				if f.MatchName(a.TableName()) {
					found[protection{i, column, event.Alias{Column: a.Column, Added: a.Added}}] = true
					for _, input := range inputs { // the rule may hide one, although it matches the backup too
						found[protection{i, column, event.Alias{Table: "input", Column: input}}] = true
					}
				}
			}
		}
	}
	return found
}

// hasColumnsOf reports whether t may have all columns of another table, by name and type. It ignores
// the other's invisible columns, which SELECT * omits or the server adds.
func hasColumnsOf(t, other *ddl.Table) bool {
	if t == nil || slices.ContainsFunc(t.Columns, func(c ddl.Column) bool { return c.Unreadable() }) || len(t.Columns) == 0 {
		return true
	}
	return other != nil && !slices.ContainsFunc(other.Columns, func(c ddl.Column) bool {
		return isVisible(&c) && !hasColumn(t, &c)
	})
}

func hasColumn(t *ddl.Table, c *ddl.Column) bool {
	return slices.ContainsFunc(t.Columns, func(o ddl.Column) bool { return o.DataType == c.DataType && strings.EqualFold(o.Name, c.Name) })
}

func isVisible(c *ddl.Column) bool { return !c.Invisible && c.Hidden == "" }

func visibleColumns(t *ddl.Table) (count int) {
	for i := range t.Columns {
		if isVisible(&t.Columns[i]) {
			count++
		}
	}
	return count
}

// emptyDatabases is the ddl.Tables in which every CREATE TABLE succeeds.
type emptyDatabases struct{}

func (emptyDatabases) Lookup(n tablename.Name) (ddl.State, *ddl.Table) {
	if n.Table == "" {
		return ddl.Known, &ddl.Table{Charset: "utf8mb4"}
	}
	return ddl.Absent, nil
}

func (emptyDatabases) Names(string) []tablename.Name { return nil }
