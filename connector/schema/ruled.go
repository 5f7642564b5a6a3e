package schema

import (
	"cmp"
	"slices"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// ruledTables has the tables of each column rule. It is nil if the rules are unknown, so that
// any table may have its own.
type ruledTables []*tablefilter.Filter

// SetRuledTables gives the history the table patterns of all column rules, so that it can forget
// the lineage that none of them follows. Until then, it assumes that every table has a rule.
func (h *History) SetRuledTables(patterns []string) {
	ruled := ruledTables{}
	for _, pattern := range patterns {
		if f, err := tablefilter.New([]string{cmp.Or(pattern, "*.*")}); err == nil { // an invalid rule stops its sink
			ruled = append(ruled, f.For(true))
		}
	}
	h.lineage.mu.Lock()
	defer h.lineage.mu.Unlock()
	h.lineage.ruled = ruled
}

// adds reports whether a rule may match one name but not another. No rule matches the zero Name.
func (r ruledTables) adds(from, to ddl.Name) bool {
	if from.Table == "" {
		return false
	}
	return r == nil || slices.ContainsFunc(r, func(f *tablefilter.Filter) bool {
		return f.Match(from.Schema, from.Table) && (to.Table == "" || !f.Match(to.Schema, to.Table))
	})
}

// heirs returns the names that may owe protection to the steps.
func (r ruledTables) heirs(steps []*step) map[ddl.Name]bool {
	heirs := map[ddl.Name]bool{}
	for _, s := range slices.Backward(steps) { // a rule may have the later name
		switch {
		case len(s.Renamed) > 0 && r.adds(s.To, ddl.Name{}):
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
