package schema

import (
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/toolcopy"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Exclusions and filters decide about whole rows, so a wrong guess would cost an ordinary table
// its messages. They therefore follow fewer steps than column rules do: only those by which the
// table that now has a name got its rows, and only backward.
//
// A table that replaces another keeps the name published. Suppose that tmp_* is excluded:
//
//	RENAME TABLE tmp_report TO report                    report has the origin tmp_report
//	RENAME TABLE orders TO old, tmp_orders TO orders     orders has none, because the former had none

// Origin implements event.Lineage. For a name that is vacant, it describes the last table.
func (t tableLineage) Origin(search event.OriginSearch) (tablename.Name, bool) {
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	if t.last == nil {
		return tablename.Name{}, false
	}
	found := t.l.walk(search).of(t.name, indexOf(t.last)+1)
	return found, found != tablename.Name{}
}

// originWalk is one search. Its methods return the zero Name if they find nothing. l.mu is held.
type originWalk struct {
	l         *lineage
	search    event.OriginSearch
	fruitless map[*step]bool          // each swap doubles the paths to earlier steps
	names     map[tablename.Name]bool // that the search has passed
}

func (l *lineage) walk(search event.OriginSearch) *originWalk {
	return &originWalk{l: l, search: search, fruitless: map[*step]bool{}, names: map[tablename.Name]bool{}}
}

// of searches the origins of the last table that had a name before an index.
func (w *originWalk) of(n tablename.Name, before int) tablename.Name {
	w.names[n] = true
	b := w.l.beginningOf(n, before)
	if len(b.sources) == 0 && b.restored {
		return w.of(n, b.index)
	}
	for _, s := range b.sources {
		if w.fruitless[s] {
			continue
		}
		found := w.through(s)
		takesOver := found != tablename.Name{} && !w.search.PastTakeovers && w.l.takesOver(s, b.index)
		if takesOver && w.of(n, b.index) == (tablename.Name{}) {
			found = tablename.Name{}
		}
		if found != (tablename.Name{}) {
			return found
		}
		w.fruitless[s] = true
	}
	return tablename.Name{}
}

// through searches the table that a step copies or renames, and then its origins.
func (w *originWalk) through(s *step) tablename.Name {
	from := s.From
	tookItsPlace := w.names[s.From] // as in a migration, so the copy is the same table
	hidesNothing := s.Empty && w.search.SkipsEmpty
	switch {
	case w.search.OnlyRenames && s.OwnDeletes && !tookItsPlace:
		return tablename.Name{}
	case w.search.Wanted(from) && !hidesNothing:
		return s.From
	case w.search.EndsAt != nil && w.search.EndsAt(from):
		return tablename.Name{}
	}
	return w.of(s.From, s.index)
}

// beginning says how a table came to have its name and its rows.
type beginning struct {
	sources  []*step // the copies and the rename, latest first
	index    int     // of the first step, or -1
	restored bool    // it was created with the columns of the former one, as by a dump
}

// beginningOf describes the last table that had a name before an index. l.mu is held.
func (l *lineage) beginningOf(n tablename.Name, before int) beginning {
	b := beginning{index: -1}
	for _, s := range slices.Backward(l.byName[n]) {
		if s.index >= before {
			continue
		}
		if s.vacates(n) && len(b.sources) > 0 { // CREATE TABLE IF NOT EXISTS has no step of its own
			break
		}
		begins := s.creates() || s.bringsRows()
		if s.To != n || !begins {
			continue
		}
		b.index = s.index
		b.restored = s.creates() && s.Replaces
		if s.bringsRows() {
			b.sources = append(b.sources, s)
		}
		if s.Kind != stepCopy {
			break
		}
	}
	return b
}

// bringsRows reports whether exclusions and filters follow a step.
func (s *step) bringsRows() bool {
	if s.Kind != stepCopy {
		return s.Kind == stepRename
	}
	certain := s.Likely || !s.Guessed
	return certain && !s.Existing && !isJunction(s.From)
}

// takesOver reports whether a source of a table makes it the successor of the last one of its name. A
// migration tool's work table has none, whatever became of the last one. l.mu is held.
func (l *lineage) takesOver(s *step, begins int) bool {
	if s.Repeats || toolcopy.Originals(s.To.Table) != nil {
		return false
	}
	return s.Replaces || l.stemsFromFormer(s, begins)
}

// markRepeats precedes pruning. A job that makes cards_new LIKE cards every night replaces a table
// that had an origin, but once its steps are pruned, that would look like a published one. l.mu is held.
func (l *lineage) markRepeats(passed func(*step) bool) {
	for _, s := range l.steps {
		if s.Repeats || !s.bringsRows() {
			continue
		}
		begins := l.beginningOf(s.To, s.index+1).index
		former := l.beginningOf(s.To, begins)
		s.Repeats = slices.ContainsFunc(former.sources, func(earlier *step) bool {
			sameRules := s.Kind == stepCopy && l.haveSameRules(earlier, s)
			sameOrigin := (earlier.From == s.From || sameRules) && earlier.Empty == s.Empty
			return sameOrigin && passed(earlier) && !l.takesOver(earlier, former.index)
		})
		if s.Repeats {
			l.forgetText()
		}
	}
}

// haveSameRules reports whether two steps bring the same exclusions and filters, and at least one. l.mu is held.
func (l *lineage) haveSameRules(a, b *step) (same bool) {
	for _, rule := range l.rowRuled {
		brings := func(s *step) bool { return l.walk(searchFor(rule)).through(s) != tablename.Name{} }
		if brings(a) != brings(b) {
			return false
		}
		same = same || brings(a)
	}
	return same
}

func searchFor(rule *tablefilter.Filter) event.OriginSearch {
	return event.OriginSearch{Wanted: func(n tablename.Name) bool { return rule.MatchName(n) }}
}

// stemsFromFormer reports whether the source of a step was made from the table that had the step's
// name before an index. That shows a takeover where the step does not. l.mu is held.
func (l *lineage) stemsFromFormer(s *step, before int) bool {
	n := s.To
	for s.From != n {
		sources := l.beginningOf(s.From, s.index).sources
		if len(sources) == 0 {
			return false
		}
		s = sources[len(sources)-1]
	}
	return l.beginningOf(n, s.index).index == l.beginningOf(n, before).index
}

// Copies returns the tables that were copied or renamed from others, and are not known to be
// gone, and those of [History.Suspect]. The history must be loaded.
func (h *History) Copies() (names []tablename.Name) {
	l := &h.lineage
	l.mu.Lock()
	defer l.mu.Unlock()
	for n, list := range l.byName {
		if !isJunction(n) && !list[len(list)-1].vacates(n) {
			names = append(names, n)
		}
	}
	names = l.withSuspects(names)
	slices.SortFunc(names, tablename.Compare)
	return names
}

// Latest returns what the newest known statement has left of a table: whether it is gone, and the
// names of its columns if they are known. The history must be loaded.
func (h *History) Latest(n tablename.Name) (columns []string, gone bool) {
	gone = h.Lineage(n).(tableLineage).last.vacates(n)
	h.mu.Lock()
	defer h.mu.Unlock()
	list := h.defs.lists[n]
	if len(list) == 0 {
		return allColumns(h.defs.baseDefinition(n)), gone
	}
	return allColumns(list[len(list)-1].Def), gone
}

// Dropped reports whether the newest known statement about a name has dropped its table, as
// opposed to renaming it. The history must be loaded.
func (h *History) Dropped(n tablename.Name) bool {
	last := h.Lineage(n).(tableLineage).last
	return last != nil && last.Kind == stepDrop
}
