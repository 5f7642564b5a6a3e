package schema

import (
	"cmp"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// ruledTables has the tables of each rule. It is nil if the rules are unknown, so that
// any table may have its own.
type ruledTables []*tablefilter.Filter

// Rules has the table patterns of the rules that follow renames and copies.
type Rules struct {
	Columns []string   // one for each column rule
	Filters []string   // one for each filter
	Lists   [][]string // the lists of tables, for their exclusions
}

// SetRules says with which tables the history compares a new one, and lets it forget the lineage that
// no rule follows. Until then, it assumes that every table has a column rule.
func (h *History) SetRules(rules Rules) {
	columns, rows := tablesOfRules(rules.Columns), tablesOfRules(rules.Filters)
	exclusions := ruledTables{}
	for _, patterns := range rules.Lists {
		if f := tablefilter.Exclusions(patterns); len(f.Patterns()) > 0 {
			exclusions = append(exclusions, f.For(true))
		}
	}
	h.lineage.mu.Lock()
	defer h.lineage.mu.Unlock()
	h.lineage.ruled = columns
	h.lineage.rowRuled = append(rows, exclusions...)
	h.lineage.exclusions = exclusions
	h.lineage.revision++
}

func tablesOfRules(patterns []string) ruledTables {
	ruled := ruledTables{}
	for _, pattern := range patterns {
		if f, err := tablefilter.New([]string{cmp.Or(pattern, "*.*")}); err == nil { // an invalid rule stops its sink
			ruled = append(ruled, f.For(true))
		}
	}
	return ruled
}

// HasRowRules reports whether [History.SetRules] was given any exclusion or filter.
func (h *History) HasRowRules() bool { return len(h.lineage.rowRules()) > 0 }

func (l *lineage) rowRules() ruledTables {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.rowRuled
}

// exclusionRules is never nil.
func (l *lineage) exclusionRules() ruledTables {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append(ruledTables{}, l.exclusions...)
}

func (l *lineage) currentRevision() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.revision
}

// knownRules returns the tables of the column rules. unprotected means that a reader has no rules.
func (l *lineage) knownRules(unprotected bool) ruledTables {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ruled == nil && unprotected {
		return ruledTables{}
	}
	return l.ruled
}

// rulePattern is one pattern of a rule. If it matches no known table, it may stand for one that the account cannot see.
type rulePattern struct {
	name   tablename.Name // with the wildcards
	filter *tablefilter.Filter
	tables int // that it matches in a tableIndex
}

func (r ruledTables) patterns() (all []*rulePattern) {
	for _, rule := range r {
		for _, f := range tablesOfRules(rule.Patterns()) {
			schema, table, _ := strings.Cut(tablefilter.WithoutFlag(f.Patterns()[0]), ".")
			all = append(all, &rulePattern{name: tablename.Name{Schema: schema, Table: table}, filter: f})
		}
	}
	return all
}

// adds reports whether a rule may match one name but not another. No rule matches the zero Name.
func (r ruledTables) adds(from, to tablename.Name) bool {
	if from.Table == "" {
		return false
	}
	return r == nil || slices.ContainsFunc(r, func(f *tablefilter.Filter) bool {
		return f.MatchName(from) && (to.Table == "" || !f.MatchName(to))
	})
}

// heirs returns the names that may owe protection to the steps.
func (r ruledTables) heirs(steps []*step) map[tablename.Name]bool {
	heirs := map[tablename.Name]bool{}
	for _, s := range slices.Backward(steps) { // a rule may have the later name
		switch {
		case len(s.Renamed) > 0 && r.adds(s.To, tablename.Name{}):
			heirs[s.To] = true
		case s.Kind == stepRename && (heirs[s.To] || r.adds(s.To, s.From)):
			heirs[s.From] = true
		}
	}
	for _, s := range steps {
		if heirs[s.From] || r.adds(s.From, s.To) {
			heirs[s.To] = true
		}
	}
	return heirs
}
