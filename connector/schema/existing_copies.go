package schema

import (
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/toolcopy"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// At a first start, the source may already have copies of protected tables, and no statement shows
// that. This file guarantees that a captured table inherits if both its name and its columns say that
// it is a copy (I16: a protected value is never published in a copy). Suppose that shop.users has rules:
//
//	Table           Columns            Inherits
//	shop.users_bak  those of users     column rules, exclusions and filters
//	old.users_2024  those of users     column rules, because it is in another database
//	shop._users_gho any                as a work table of users
//	shop.users_log  more than users    nothing
//	shop.admins     those of users     nothing: it is more likely a sibling than a copy
//
// Names are compared first, so that only the databases with a possible copy are described. The steps
// have no position, so they precede every reader, and a replay finds the same ones.

// Catalog describes the tables that exist now.
type Catalog struct {
	Tables   func() ([]tablename.Name, error) // all that the account can see
	Captured func(tablename.Name) bool

	// Definitions returns those of the selected databases.
	Definitions func(selected func(schema string) bool) (map[tablename.Name]*ddl.Table, error)
}

// HasRules reports whether [History.SetRules] was given any rule.
func (h *History) HasRules() bool { return len(h.lineage.knownRules(true)) > 0 || h.HasRowRules() }

// FindCopies serves a first start. It links each captured table to a protected original if it is
// named like that one's work table, or has exactly its columns and contains its name.
// The history must be loaded. A second call adds nothing twice.
func (h *History) FindCopies(c Catalog) error {
	names, err := c.Tables()
	if err != nil {
		return err
	}
	steps, guesses := h.lineage.linksByName(names, c.Captured)
	databases := map[string]bool{}
	for _, s := range guesses {
		databases[s.From.Schema] = true
		databases[s.To.Schema] = true
	}
	var defs tableSet
	if len(databases) > 0 {
		defs, err = c.Definitions(func(schema string) bool { return databases[schema] })
		if err != nil {
			return err
		}
	}
	for _, s := range guesses {
		r := resemble(ddl.Change{Name: s.From, Table: defs[s.From]}, ddl.Change{Name: s.To, Table: defs[s.To]})
		if r != unrelated && overlapOf(defs[s.From], defs[s.To]).added == 0 {
			s.Columns = allColumns(defs[s.From])
			s.Likely = r == namedCopy
			steps = append(steps, s)
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	added, err := h.lineage.adopt(steps)
	if added {
		h.saver.changed()
	}
	return err
}

// linksByName returns the steps for work tables, and the guesses that the columns have yet to confirm.
func (l *lineage) linksByName(names []tablename.Name, captured func(tablename.Name) bool) (work, guesses []step) {
	columnRules := l.knownRules(true)
	rowRules := l.rowRules()
	exclusions := l.exclusionRules()
	tables := setOf(names)
	names = slices.SortedFunc(maps.Keys(tables), tablename.Compare)

	// Column rules also reach other databases. One tenant stands for all that have a table of that name.
	ruledByTable := map[string][]tablename.Name{}
	for _, rule := range columnRules {
		seen := map[string]bool{}
		for _, n := range names {
			if !seen[n.Table] && rule.MatchName(n) {
				seen[n.Table] = true
				ruledByTable[n.Table] = append(ruledByTable[n.Table], n)
			}
		}
	}
	for _, n := range names {
		if !captured(n) {
			continue
		}
		if originals := toolcopy.Originals(n.Table); originals != nil { // other rules know these names themselves
			for _, table := range originals {
				if from := (tablename.Name{Schema: n.Schema, Table: table}); exclusions.adds(from, n) {
					work = append(work, step{Kind: stepCopy, From: from, To: n})
				}
			}
			continue
		}
		originals := tableSet{}
		for _, word := range wordsOf(n.Table) {
			// The original may be in the same database, or for column rules in any.
			local := tablename.Name{Schema: n.Schema, Table: word}
			_, exists := tables[local]
			if exists && (columnRules.adds(local, n) || rowRules.adds(local, n)) {
				originals[local] = nil
			}
			for _, remote := range ruledByTable[word] {
				localHasItsRules := exists && !columnRules.adds(remote, local) && local != n
				if !localHasItsRules && columnRules.adds(remote, n) {
					originals[remote] = nil
				}
			}
		}
		for _, from := range slices.SortedFunc(maps.Keys(originals), tablename.Compare) {
			guesses = append(guesses, step{Kind: stepCopy, From: from, To: n, Guessed: true, OwnDeletes: true})
		}
	}
	return work, guesses
}
