package factory

import (
	"fmt"
	"slices"
	"sync"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// CaseMiss is a protective pattern that applies to a table although their letter
// case differs.
type CaseMiss struct {
	Key     string // within the destination
	Line    int    // 0 if unknown
	Pattern string
	Table   string
}

// CaseMissHint goes with a [CaseMiss].
const CaseMissHint = "spell the name as the server does; or write (?i) before the schema to confirm the match, or (?-i) if the pattern means another table"

// maxWatchedTables bounds the names that a CaseWatch keeps for later settings (I9).
const maxWatchedTables = 1 << 16

// CaseWatch compares a destination's protective patterns with the tables that its
// reader meets, and reports each pattern's first miss. It is safe for concurrent use.
type CaseWatch struct {
	report func(CaseMiss)

	mu       sync.Mutex
	line     func(key string) int
	watched  []watchedPatterns
	tables   map[tablename.Name]bool
	reported map[[2]string]bool // by key and pattern
}

// watchedPatterns are the patterns of one configuration key.
type watchedPatterns struct {
	key    string
	filter *tablefilter.Filter
	within []*tablefilter.Filter // they matter only for the tables that all of these take
}

// NewCaseWatch returns a watch whose Table method suits [SourceState.OnTable].
func NewCaseWatch(cfg *config.Config, d *config.Destination, report func(CaseMiss)) *CaseWatch {
	w := &CaseWatch{report: report, tables: map[tablename.Name]bool{}, reported: map[[2]string]bool{}}
	w.Follow(cfg, d)
	return w
}

// Follow switches to new settings, and compares them with the tables met so far.
func (w *CaseWatch) Follow(cfg *config.Config, d *config.Destination) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.line, w.watched = DestinationLines(cfg, d), protectivePatterns(d)
	for name := range w.tables {
		w.compare(name)
	}
}

// Table compares the patterns with a table of a case-sensitive source.
func (w *CaseWatch) Table(schema, table string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	name := tablename.Name{Schema: schema, Table: table}
	if w.tables[name] {
		return
	}
	if len(w.tables) < maxWatchedTables {
		w.tables[name] = true
	}
	w.compare(name)
}

func (w *CaseWatch) compare(name tablename.Name) {
	for _, p := range w.watched {
		pattern := tablefilter.CaseMiss(p.filter, name)
		id := [2]string{p.key, pattern}
		if pattern == "" || w.reported[id] || slices.ContainsFunc(p.within, func(f *tablefilter.Filter) bool { return !f.MatchName(name) }) {
			continue
		}
		w.reported[id] = true
		w.report(CaseMiss{Key: p.key, Line: w.line(p.key), Pattern: pattern, Table: name.String()})
	}
}

// protectivePatterns ignores errors, because the configuration is validated.
func protectivePatterns(d *config.Destination) (all []watchedPatterns) {
	list := func(key string, patterns []string, within ...*tablefilter.Filter) *tablefilter.Filter {
		f, err := tablefilter.New(patterns)
		if err == nil && !slices.Equal(patterns, tablefilter.MapExclusions(patterns, tablefilter.Pin)) {
			all = append(all, watchedPatterns{key, f, within})
		}
		return f
	}
	rule := func(key string, i int, pattern string, within ...*tablefilter.Filter) {
		if f, err := tablefilter.NewProtective(pattern); err == nil {
			all = append(all, watchedPatterns{fmt.Sprintf("%s[%d].table", key, i), f, within})
		}
	}
	captured := list("tables", d.Tables)
	list("snapshot.tables", d.Snapshot.Tables, captured)
	for i, r := range d.Columns {
		rule("columns", i, r.Table, captured)
	}
	for j := range d.Sinks {
		s, key := &d.Sinks[j], fmt.Sprintf("sinks[%d].", j)
		published := list(key+"tables", s.Tables, captured)
		for i, r := range s.Columns {
			rule(key+"columns", i, r.Table, captured, published)
		}
		for i, r := range s.Filters {
			rule(key+"filters", i, r.Table, captured, published)
		}
	}
	return all
}
