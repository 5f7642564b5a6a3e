package schema

import (
	"maps"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// A needless column rule costs little, but a needless exclusion costs a table all its messages. So
// exclusions and filters follow a guess only if no table explains the columns better:
//
//	SELECT * FROM cards              cards has exactly these columns
//	SELECT id, pan, 1 FROM cards     cards has most of them, and no table has more
//	SELECT id FROM orders            cards has it too, but one column proves nothing: no step
//
// A plain CREATE TABLE counts only if its name says so too; see resemblance.go.

// likelySources returns the steps that exclusions and filters follow.
func (s *originalSearch) likelySources(created ddl.Change) (steps []*step, err error) {
	if len(s.rowRuled) == 0 || allColumns(created.Table) == nil {
		return nil, nil
	}
	tables, err := s.possibleSources(created)
	if err != nil {
		return nil, err
	}
	best, shared := s.bestMatches(created, tables)
	for _, rule := range s.rowRuled {
		hidden := slices.DeleteFunc(slices.Clone(best), func(n tablename.Name) bool { return !s.reaches(rule, n) })
		ambiguous := shared == 1 && len(hidden) < len(best)
		if len(hidden) == 0 || ambiguous {
			continue
		}
		// A tenant's copy is most likely of that tenant's table.
		distance := func(n tablename.Name) int {
			if n.Schema == created.Name.Schema {
				return 0
			}
			return 1
		}
		slices.SortStableFunc(hidden, func(a, b tablename.Name) int { return distance(a) - distance(b) })
		// The user may have released a copy, so the rule's own table is the safer origin.
		from := hidden[max(0, slices.IndexFunc(hidden, func(n tablename.Name) bool { return rule.MatchName(n) }))]
		if !slices.ContainsFunc(steps, func(known *step) bool { return known.From == from }) {
			steps = append(steps, &step{Kind: stepCopy, From: from, To: created.Name, Columns: allColumns(tables[from]), Guessed: true, Likely: true, ambiguous: len(hidden) > 1})
		}
	}
	return steps, nil
}

// possibleSources returns enough of the known tables, after a lookup of those that the rules reach.
func (s *originalSearch) possibleSources(created ddl.Change) (tableSet, error) {
	tables := s.v.namesakes(created.Name)
	if !s.selected {
		maps.DeleteFunc(tables, func(n tablename.Name, def *ddl.Table) bool {
			return resemble(ddl.Change{Name: n, Table: def}, created) != namedCopy
		})
		return tables, nil
	}
	x := s.index()
	maps.DeleteFunc(tables, func(n tablename.Name, _ *ddl.Table) bool { return x.tables[n].class == nil })
	s.addUnlisted(tables, x.rowPatterns)
	for _, c := range x.classes {
		if c.rowRule && (!c.proven || overlapOf(c.def, created.Table).explainsSelect()) {
			c.addOriginals(tables, created.Name)
		}
	}
	if len(tables) == 0 {
		return nil, nil
	}
	for _, c := range x.classes { // any table may explain the columns better
		c.addSamples(tables, created.Name)
	}
	delete(tables, created.Name)
	for n := range tables {
		state, def := s.v.def(n)
		tables[n] = def
		if state != ddl.Unknown || strings.ContainsAny(n.String(), "*?") {
			continue
		}
		if !slices.ContainsFunc(s.rowRuled, func(rule *tablefilter.Filter) bool { return s.reaches(rule, n) }) {
			continue
		}
		var err error
		tables[n], _, err = s.v.lookUpOriginal(n)
		if err != nil {
			return nil, err
		}
	}
	return tables, nil
}

// namesakes returns the other names of a database that are within a table's, with their definitions if they are known.
func (v *View) namesakes(of tablename.Name) tableSet {
	tables := tableSet{}
	for _, word := range wordsOf(of.Table) {
		if n := (tablename.Name{Schema: of.Schema, Table: word}); n != of {
			tables[n] = v.probable(n)
		}
	}
	return tables
}

// reaches reports whether a rule matches a table or one of its origins.
func (s *originalSearch) reaches(rule *tablefilter.Filter, n tablename.Name) bool {
	_, inherits := s.v.lineage.lineage.of(n, s.after).Origin(searchFor(rule))
	return inherits || rule.MatchName(n)
}

// bestMatches returns the likeliest originals of a new table, and how many columns they share with it.
func (s *originalSearch) bestMatches(created ddl.Change, tables tableSet) (best []tablename.Name, shared int) {
	namesakes := s.v.namesakes(created.Name)
	var top overlap
	for _, n := range slices.SortedFunc(maps.Keys(tables), tablename.Compare) {
		if allColumns(tables[n]) == nil { // only known columns count
			continue
		}
		o := overlapOf(tables[n], created.Table)
		_, o.namesake = namesakes[n]
		order := slices.Compare(o.rank(), top.rank())
		if order > 0 {
			top = o
			best = nil
		}
		if order >= 0 && o.explainsSelect() {
			best = append(best, n)
		}
	}
	return best, top.shared
}

// overlap compares the visible columns of a possible original with those of a new table.
type overlap struct {
	shared  int
	omitted int // only the original has them
	added   int // only the new table has them

	namesake bool // the new table's name contains the original's
}

func overlapOf(original, created *ddl.Table) (o overlap) {
	for i := range created.Columns {
		c := &created.Columns[i]
		switch {
		case !isVisible(c):
		case hasColumn(original, c):
			o.shared++
		default:
			o.added++
		}
	}
	o.omitted = max(0, visibleColumns(original)-o.shared)
	return o
}

// isExact ignores tables of one column, which are too common.
func (o overlap) isExact() bool { return o.shared > 1 && o.omitted == 0 && o.added == 0 }

func (o overlap) rank() []int {
	rank := []int{o.shared, 0, 0}
	if o.isExact() {
		rank[1] = 1
	}
	if o.namesake {
		rank[2] = 1
	}
	return rank
}

func (o overlap) explainsSelect() bool {
	wholeOriginal := o.shared > 1 && o.omitted == 0
	return wholeOriginal || o.shared > o.added
}
