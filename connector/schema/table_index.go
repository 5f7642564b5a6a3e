package schema

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// A search for originals must not cost more with each tenant. So a view sorts its tables into
// classes: those with the same columns, which the same rules reach in the same way. Any member is
// then as good an original as the others, and a search compares only a few of each class.
//
// The index is built at the first search. After that, a statement marks the names that it changes,
// and the next search classifies only those again.

// tableIndex has the tables at a view's position.
type tableIndex struct {
	basis   indexBasis
	tables  map[tablename.Name]indexedTable
	classes map[classKey]*tableClass
	stale   tableSet

	// byColumn has each class with column rules under one of its columns. That suffices
	// to find those whose columns a new table all has.
	byColumn map[string][]*tableClass

	// dependents has, for a name, the tables that have it as an alias. Renaming it can bring them a rule.
	dependents map[tablename.Name]tableSet

	columnPatterns, rowPatterns []*rulePattern
}

// indexBasis is what all classes depend on. If it changes, the index is built again.
type indexBasis struct {
	revision            int // see lineage
	pending             int // see View
	behind, lookedAhead bool
	rulesKnown          bool
}

type indexedTable struct {
	class   *tableClass
	aliases []tablename.Name
}

type classKey struct {
	digest     [sha256.Size]byte // of the columns, and of how the rules reach them
	proven     bool              // otherwise, a lookup may find other columns for each member
	columnRule bool
	rowRule    bool
}

type tableClass struct {
	classKey
	def      *ddl.Table       // of any member; may be nil unless it is proven
	column   string           // see tableIndex.byColumn
	bySchema []tablename.Name // the members, sorted by tablename.Compare
	byTable  []tablename.Name // likewise by compareTables
}

func compareTables(a, b tablename.Name) int {
	return cmp.Or(cmp.Compare(a.Table, b.Table), cmp.Compare(a.Schema, b.Schema))
}

// addSamples adds a few members to a set: some from the database of a new table, and some from anywhere.
// It takes two of each, because the new table itself may be one, and a search must notice an ambiguity.
func (c *tableClass) addSamples(to tableSet, created tablename.Name) {
	near, _ := slices.BinarySearchFunc(c.bySchema, tablename.Name{Schema: created.Schema}, tablename.Compare)
	for _, i := range []int{0, 1, near, near + 1} {
		if i < len(c.bySchema) {
			to[c.bySchema[i]] = nil
		}
	}
}

// addOriginals is addSamples, unless the members may differ.
func (c *tableClass) addOriginals(to tableSet, created tablename.Name) {
	if c.proven {
		c.addSamples(to, created)
	} else {
		maps.Copy(to, setOf(c.bySchema))
	}
}

// addNamesakes adds the members whose names are within a new table's: from its database, and from any one.
func (c *tableClass) addNamesakes(to tableSet, created tablename.Name) {
	for _, word := range wordsOf(created.Table) {
		for _, schema := range []string{created.Schema, ""} {
			i, _ := slices.BinarySearchFunc(c.byTable, tablename.Name{Schema: schema, Table: word}, compareTables)
			if i < len(c.byTable) && c.byTable[i].Table == word {
				to[c.byTable[i]] = nil
			}
		}
	}
}

// changed marks a name whose definition or lineage has changed. x may be nil.
func (x *tableIndex) changed(n tablename.Name) {
	if x != nil && n.Table != "" && !isJunction(n) {
		x.stale[n] = nil
	}
}

// follow marks the names whose lineage a step changes. x may be nil.
func (x *tableIndex) follow(s *step) {
	if x == nil {
		return
	}
	x.changed(s.To)
	if s.Kind == stepRename {
		x.changed(s.From)
		maps.Copy(x.stale, x.dependents[s.From])
	}
	if s.Kind == stepRename || len(s.Renamed)+len(s.Generated) > 0 {
		maps.Copy(x.stale, x.dependents[s.To])
	}
}

// isOutdated reports whether a new index would cost less than an update, which also bounds its memory (I9). x may be nil.
func (x *tableIndex) isOutdated() bool {
	const fewTables = 1000
	return x != nil && len(x.stale) > len(x.tables)+fewTables
}

// index returns the view's index, up to date for this search.
func (s *originalSearch) index() *tableIndex {
	v := s.v
	basis := indexBasis{
		revision: v.lineage.lineage.currentRevision(), pending: len(v.pending),
		behind: v.behind, lookedAhead: v.ahead != nil, rulesKnown: s.ruled != nil,
	}
	if v.index == nil || v.index.basis != basis {
		v.index = &tableIndex{
			basis: basis, tables: map[tablename.Name]indexedTable{}, classes: map[classKey]*tableClass{}, stale: v.tables(),
			byColumn: map[string][]*tableClass{}, dependents: map[tablename.Name]tableSet{},
			columnPatterns: s.ruled.patterns(), rowPatterns: s.rowRuled.patterns(),
		}
		maps.Copy(v.index.stale, v.lineage.rosterAndLineage(s.after))
	}
	x := v.index
	for _, n := range slices.SortedFunc(maps.Keys(x.stale), tablename.Compare) {
		x.remove(n)
		s.classify(x, n)
	}
	x.stale = tableSet{}
	return x
}

// classify adds a table to the index, unless it is known not to exist.
func (s *originalSearch) classify(x *tableIndex, n tablename.Name) {
	lineage := s.v.lineage.lineage.of(n, s.after)
	state, _ := s.v.def(n)
	lookedUp := s.v.originals[n]
	def := cmp.Or(lookedUp, s.v.probable(n))
	followed := lineage.last != nil || s.v.scope(n.Schema)
	undefined := followed && !lineage.last.vacates(n)
	mayExist := def != nil || undefined
	if state == ddl.Absent || !mayExist {
		return
	}
	columns := allColumns(def)
	key := classKey{proven: columns != nil && (state == ddl.Known || lookedUp != nil)}
	key.columnRule = len(s.protections(n, lineage, []string{""})) > 0
	var traits []string
	for i := range columns {
		traits = append(traits, fmt.Sprint(strings.ToLower(columns[i]), " ", def.Columns[i].DataType, " ", isVisible(&def.Columns[i])))
	}
	if key.columnRule {
		traits = append(traits, fmt.Sprint(s.ruled.adds(n, tablename.Name{})))
		for p := range s.protections(n, lineage, append(columns, "")) {
			traits = append(traits, fmt.Sprint(p))
		}
	}
	for i, rule := range s.rowRuled {
		if s.reaches(rule, n) {
			key.rowRule = true
			traits = append(traits, fmt.Sprint(i, rule.MatchName(n)))
		}
	}
	slices.Sort(traits)
	key.digest = sha256.Sum256([]byte(strings.Join(traits, "\x00")))

	t := indexedTable{class: x.classOf(key, def)}
	for _, a := range lineage.Aliases("") {
		t.aliases = append(t.aliases, a.TableName())
	}
	x.add(n, t)
}

// classOf returns the class with a key, which it adds if necessary.
func (x *tableIndex) classOf(key classKey, def *ddl.Table) *tableClass {
	if c := x.classes[key]; c != nil {
		return c
	}
	c := &tableClass{classKey: key, def: def}
	x.classes[key] = c
	if !key.columnRule || allColumns(def) == nil {
		return c
	}
	for i := range def.Columns {
		name := strings.ToLower(def.Columns[i].Name)
		rarer := c.column == "" || len(x.byColumn[name]) < len(x.byColumn[c.column])
		if rarer && isVisible(&def.Columns[i]) {
			c.column = name
		}
	}
	x.byColumn[c.column] = append(x.byColumn[c.column], c)
	return c
}

func (x *tableIndex) add(n tablename.Name, t indexedTable) {
	x.tables[n] = t
	c := t.class
	i, _ := slices.BinarySearchFunc(c.bySchema, n, tablename.Compare)
	c.bySchema = slices.Insert(c.bySchema, i, n)
	i, _ = slices.BinarySearchFunc(c.byTable, n, compareTables)
	c.byTable = slices.Insert(c.byTable, i, n)
	for _, alias := range t.aliases {
		if x.dependents[alias] == nil {
			x.dependents[alias] = tableSet{}
		}
		x.dependents[alias][n] = nil
	}
	x.count(n, 1)
}

func (x *tableIndex) remove(n tablename.Name) {
	t, found := x.tables[n]
	if !found {
		return
	}
	delete(x.tables, n)
	c := t.class
	i, _ := slices.BinarySearchFunc(c.bySchema, n, tablename.Compare)
	c.bySchema = slices.Delete(c.bySchema, i, i+1)
	i, _ = slices.BinarySearchFunc(c.byTable, n, compareTables)
	c.byTable = slices.Delete(c.byTable, i, i+1)
	if len(c.bySchema) == 0 {
		delete(x.classes, c.classKey)
		x.byColumn[c.column] = lists.Delete(x.byColumn[c.column], c)
		if len(x.byColumn[c.column]) == 0 {
			delete(x.byColumn, c.column)
		}
	}
	for _, alias := range t.aliases {
		delete(x.dependents[alias], n)
		if len(x.dependents[alias]) == 0 {
			delete(x.dependents, alias)
		}
	}
	x.count(n, -1)
}

func (x *tableIndex) count(n tablename.Name, change int) {
	for _, p := range slices.Concat(x.columnPatterns, x.rowPatterns) {
		if p.filter.MatchName(n) {
			p.tables += change
		}
	}
}
