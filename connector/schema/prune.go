package schema

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
)

// Jobs copy, swap and recreate tables every day, so the lineage must forget (I9), but never a
// step that carries a rule (I16). A name that may have inherited a rule is an heir.
// Pruning removes three kinds of steps, once every cursor has passed them:
//
//   - Those that lead only to dropped tables, unless these are heirs.
//   - Renames that a later one has superseded, and that brought no rule.
//   - Those of a table that was made exactly like an earlier and a later one of its name.

// pruneAbove is the number of steps above which obsolete ones are removed.
const pruneAbove = 512

// maxGoneHeirs is the number of statements whose dropped or renamed heirs are remembered.
// Only a job that copies protected tables under ever new names gets there. Tests lower it.
var maxGoneHeirs = 10_000

// prune removes obsolete steps before a position.
func (l *lineage) prune(before *event.Position, gone func(ddl.Name) bool, unprotected bool) {
	ruled := l.knownRules(unprotected)
	if ruled != nil {
		ruled = append(slices.Clip(ruled), l.rowRules()...)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.steps) <= pruneAbove {
		return
	}
	passed := func(s *step) bool { return s.At == nil || s.At.within(before) }
	l.markRepeats(passed)
	l.pruneUnused(passed, func(n ddl.Name) bool { return gone(n) || l.isDroppedBackup(n) }, ruled)
	l.pruneRepeated(passed)
	l.pruneShown(gone)
}

// isDroppedBackup needs no definitions, because guesses also concern the scratch tables of
// databases that are not followed. l.mu is held.
func (l *lineage) isDroppedBackup(n ddl.Name) bool {
	list := l.byName[n]
	return slices.ContainsFunc(list, func(s *step) bool { return s.Guessed }) && list[len(list)-1].Kind == stepDrop
}

// keepIf offers the steps from last to first, and removes the rejected ones. l.mu is held.
func (l *lineage) keepIf(keep func(*step) bool) {
	var kept []*step
	keptAfter := map[*step]int{} // of each removed step
	for _, s := range slices.Backward(l.steps) {
		if keep(s) {
			kept = append(kept, s)
		} else {
			keptAfter[s] = len(kept)
		}
	}
	if len(keptAfter) == 0 {
		return
	}
	for s, n := range keptAfter {
		s.index = len(kept) - n - 1 // a reader may still refer to it
	}
	slices.Reverse(kept)
	l.set(kept)
}

// pruneUnused removes the first two kinds of steps. l.mu is held.
func (l *lineage) pruneUnused(passed func(*step) bool, gone func(ddl.Name) bool, ruled ruledTables) {
	heirs := ruled.heirs(l.steps)
	generating := l.generating()
	endings := map[string]bool{}   // the last statements of the heirs that are gone
	needed := map[ddl.Name]bool{}  // whether the table with that name matters
	next := map[ddl.Name]*step{}   // the rename that replaces it, unless something was made from it first
	renewed := map[ddl.Name]bool{} // some rename replaces it
	// decide is called for each step of a name, and reports whether this is a remembered heir's last.
	decide := func(n ddl.Name, s *step) bool {
		if _, decided := needed[n]; decided {
			return false
		}
		remembered := heirs[n] && gone(n) && len(endings) < maxGoneHeirs
		needed[n] = remembered || !gone(n)
		if remembered {
			endings[cmp.Or(s.At, &version{Start: uint64(s.index)}).place()] = true
		}
		return remembered
	}
	l.keepIf(func(s *step) bool {
		decide(s.To, s)
		vacates := s.Kind == stepRename && decide(s.From, s) // beginsAfresh needs to know that
		superseded := false
		if s.Kind == stepRename && renewed[s.To] && !vacates && !generating[s.From] {
			repeated := next[s.To] != nil && next[s.To].From == s.From && !heirs[s.From]
			bringsNothing := !ruled.adds(s.From, s.To) && l.swapsInPlainCopy(s)
			superseded = repeated || bringsNothing
		}
		if passed(s) && (superseded || !needed[s.To]) {
			return false
		}
		needed[s.From] = true
		next[s.From] = nil
		switch {
		case s.Kind == stepCreate, s.Kind == stepRecreate && !heirs[s.To] && !generating[s.To]:
			needed[s.To] = !passed(s) // a cursor has yet to read the former table's rows
		case s.Kind == stepRename:
			next[s.To] = s
			renewed[s.To] = true
		}
		return true
	})
}

// swapsInPlainCopy reports whether a renamed table has no lineage except the
// table that it replaces. l.mu is held.
func (l *lineage) swapsInPlainCopy(rename *step) bool {
	for _, s := range slices.Backward(l.byName[rename.From]) {
		switch {
		case s.index >= rename.index, s.To != rename.From:
		case s.Kind == stepCreate:
			return true
		case s.leavesEmpty():
		case s.Kind != stepCopy || s.From != rename.To:
			return false
		}
	}
	return true
}

// holder is one of the tables that have had a name.
type holder struct {
	digest [sha256.Size]byte // of its steps, and of those of the tables that it was made from
	needed bool
}

// pruneRepeated keeps the first and the last of equal holders, and those from which a remaining
// table was made. The first explains the column names in later dumps, and the last has all
// that its origins have inherited since. l.mu is held.
func (l *lineage) pruneRepeated(passed func(*step) bool) {
	current := map[ddl.Name]*holder{}
	target := map[*step]*holder{}
	origin := map[*step]*holder{}
	for _, s := range l.steps {
		origin[s] = cmp.Or(current[s.From], &holder{})
		if current[s.To] == nil || s.creates() || s.Kind == stepRename {
			current[s.To] = &holder{}
		}
		h := current[s.To]
		h.digest = sha256.Sum256(fmt.Appendf(nil, "%q", []any{h.digest, origin[s].digest, s.Kind, s.From, s.To, s.Renamed, s.Added, s.Columns, s.Generated, fmt.Sprint(s.Guessed, s.Unsure, s.marks(), s.Repeats, s.OwnDeletes)}))
		h.needed = h.needed || !passed(s)
		target[s] = h
		if s.Kind == stepDrop {
			delete(current, s.To)
		}
	}
	last := map[[sha256.Size]byte]*holder{}
	for _, s := range l.steps {
		if h := target[s]; passed(s) {
			h.needed = h.needed || last[h.digest] == nil
			last[h.digest] = h
		}
	}
	l.keepIf(func(s *step) bool {
		h := target[s]
		if !h.needed && last[h.digest] != h {
			return false
		}
		origin[s].needed = true
		return true
	})
}
