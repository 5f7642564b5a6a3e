package schema

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Jobs copy, swap and recreate tables every day, so the lineage must forget steps (I9: memory is
// bounded). But a table that loses a step can lose a mask (I16: a protected value is never
// published under another name). This file guarantees that pruning keeps:
//
//   - Every step that some cursor has not passed, so that a replay finds the same rules.
//   - For every table that exists, a chain of steps to each rule that it inherits.
//   - The same for a dropped or renamed table that may have inherited a rule, because a dump can
//     bring its rows back under its name. Only maxRememberedDrops limits this.
//
// An heir is a name that may have inherited a rule. A name is gone if no table has it now.
// Suppose that a rule masks users.email, and that every cursor has passed these statements:
//
//	Statement                          Step                    Result
//	CREATE TABLE tmp LIKE users        copy users to tmp       kept: the next step needs tmp
//	CREATE TABLE clients LIKE tmp      copy tmp to clients     kept: clients exists
//	CREATE TABLE day1 LIKE logs        copy logs to day1       removed: day1 is gone, and no heir
//	DROP TABLE tmp, day1               a drop of each          kept for the heir tmp, removed for day1
//
// Rules pass only along steps, from From to To. Both passes decide from the last step to the
// first, and each step that they keep makes its From table needed. So when they reach a step, they
// already know whether any kept step depends on it, and no chain is cut in the middle. A step to a
// needed name is removed only if the remaining steps bring the same rules:
//
//   - pruneUnused removes a rename that a later rename supersedes; see isSuperseded.
//   - pruneRepeated removes a table that was made exactly like an earlier and a later one of its name.

// pruneAbove is the number of steps above which obsolete ones are removed.
const pruneAbove = 512

// maxRememberedDrops is the number of statements, counted from the newest, whose dropped or renamed
// heirs keep their steps. Only a job that copies protected tables under ever new names gets there.
// Tests lower it.
var maxRememberedDrops = 10_000

// prune removes obsolete steps. Every cursor has passed the position before. unprotected is as
// for knownRules.
func (l *lineage) prune(before *event.Position, gone func(tablename.Name) bool, unprotected bool) {
	ruled := l.knownRules(unprotected)
	if ruled != nil { // nil means that any table may have a rule
		ruled = append(slices.Clip(ruled), l.rowRules()...)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.steps) <= pruneAbove {
		return
	}
	passed := func(s *step) bool { return s.At == nil || s.At.within(before) }
	l.markRepeats(passed)
	l.pruneUnused(passed, gone, ruled)
	l.pruneRepeated(passed)
	l.pruneShown(gone)
}

// isDroppedBackup reports whether a guessed copy was dropped. It needs no definitions, because
// guesses also concern the scratch tables of databases that are not followed. l.mu is held.
func (l *lineage) isDroppedBackup(n tablename.Name) bool {
	list := l.byName[n]
	return slices.ContainsFunc(list, func(s *step) bool { return s.Guessed }) && list[len(list)-1].Kind == stepDrop
}

// keepIf calls keep for each step, from last to first, and then removes the rejected ones. l.mu is held.
func (l *lineage) keepIf(keep func(*step) bool) {
	removed := map[*step]bool{}
	for _, s := range slices.Backward(l.steps) {
		if !keep(s) {
			removed[s] = true
		}
	}
	if len(removed) == 0 {
		return
	}
	var kept []*step
	for _, s := range l.steps {
		if removed[s] {
			s.index = len(kept) - 1 // a reader that is at s is now at the kept step before it
		} else {
			kept = append(kept, s)
		}
	}
	l.set(kept)
}

// laterUse is what the kept steps after the current one do with a name.
type laterUse struct {
	needed     bool  // the table that has the name here exists, is remembered, or leads to one that does
	replaced   bool  // a later rename gives the name to another table
	nextRename *step // the first such rename; nil if a table was made from this one before that
}

// pruneUnused removes the steps that lead to no needed table, and the superseded renames. l.mu is held.
func (l *lineage) pruneUnused(passed func(*step) bool, gone func(tablename.Name) bool, ruled ruledTables) {
	heirs := ruled.heirs(l.steps)
	generating := l.generating()
	uses := map[tablename.Name]*laterUse{}
	rememberedDrops := map[string]bool{} // by the position of their statements

	// meet starts the laterUse of a name at its last step. It reports whether s is that
	// step, and the name is a gone heir that is remembered.
	meet := func(n tablename.Name, s *step) (remembered bool) {
		if uses[n] != nil {
			return false
		}
		exists := !gone(n) && !l.isDroppedBackup(n)
		remembered = heirs[n] && !exists && len(rememberedDrops) < maxRememberedDrops
		uses[n] = &laterUse{needed: exists || remembered}
		if remembered { // a step without a position counts as a statement of its own
			rememberedDrops[cmp.Or(s.At, &version{Start: uint64(s.index)}).place()] = true
		}
		return remembered
	}

	// isSuperseded reports whether a rename brings its new name no rule that the name lacks without it.
	// A name keeps the rules of its former tables, so a later rename alone is no reason to remove it.
	isSuperseded := func(s *step, to *laterUse) bool {
		if !to.replaced || generating[s.From] {
			return false
		}
		repeatedLater := to.nextRename != nil && to.nextRename.From == s.From && !heirs[s.From]
		bringsNoRule := !ruled.adds(s.From, s.To) && l.swapsInPlainCopy(s)
		return repeatedLater || bringsNoRule
	}

	l.keepIf(func(s *step) bool {
		meet(s.To, s)
		to := uses[s.To]
		obsolete := !to.needed
		if s.Kind == stepRename {
			// Only this rename shows copiesToVacantName that a remembered heir has left its name.
			vacatesHeir := meet(s.From, s)
			if !vacatesHeir && isSuperseded(s, to) {
				obsolete = true
			}
		}
		if obsolete && passed(s) {
			return false
		}

		from := cmp.Or(uses[s.From], &laterUse{})
		uses[s.From] = from
		from.needed = true
		from.nextRename = nil

		// A recreated table may be loaded from a dump of the former one, so it still needs what that one inherited.
		mayInherit := heirs[s.To] || generating[s.To]
		switch {
		case s.Kind == stepCreate, s.Kind == stepRecreate && !mayInherit:
			to.needed = !passed(s) // the former table matters only while a cursor has yet to read its rows
		case s.Kind == stepRename:
			to.nextRename = s
			to.replaced = true
		}
		return true
	})
}

// swapsInPlainCopy reports whether a renamed table has no lineage except the table that it
// replaces, as after CREATE TABLE new LIKE t and RENAME TABLE t TO old, new TO t. l.mu is held.
func (l *lineage) swapsInPlainCopy(rename *step) bool {
	for _, s := range slices.Backward(l.byName[rename.From]) {
		if s.index >= rename.index || s.To != rename.From {
			continue // only the earlier steps to that name made the table
		}
		if s.Kind == stepCreate {
			return true // it ends all earlier lineage
		}
		copiesReplaced := s.Kind == stepCopy && s.From == rename.To
		if !copiesReplaced && !s.leavesEmpty() {
			return false
		}
	}
	return true
}

// tableInstance is one of the tables that have had a name, from the step that gave it the
// name until it is dropped or replaced. Instances with equal digests inherit the same rules.
type tableInstance struct {
	digest [sha256.Size]byte // of its steps, and of those of the tables that it was made from
	needed bool
}

// pruneRepeated serves a job that drops and copies the same table every night. Of instances with
// equal digests, it keeps:
//
//   - The first, which explains the column names in later dumps.
//   - The last, which has all that its origins have inherited since.
//   - Those with a step that some cursor has not passed.
//   - Those from which a kept instance was made.
//
// l.mu is held.
func (l *lineage) pruneRepeated(passed func(*step) bool) {
	// Find the instances that each step connects.
	current := map[tablename.Name]*tableInstance{}
	target := map[*step]*tableInstance{}
	origin := map[*step]*tableInstance{}
	for _, s := range l.steps {
		origin[s] = cmp.Or(current[s.From], &tableInstance{})
		if current[s.To] == nil || s.creates() || s.Kind == stepRename {
			current[s.To] = &tableInstance{}
		}
		t := current[s.To]
		flags := fmt.Sprint(s.Guessed, s.Unsure, s.marks(), s.Repeats, s.OwnDeletes)
		t.digest = sha256.Sum256(fmt.Appendf(nil, "%q", []any{t.digest, origin[s].digest, s.Kind, s.From, s.To, s.Renamed, s.Added, s.Columns, s.Generated, flags}))
		t.needed = t.needed || !passed(s)
		target[s] = t
		if s.Kind == stepDrop {
			delete(current, s.To)
		}
	}

	// The digests are final now. Find the first and the last instance of each.
	last := map[[sha256.Size]byte]*tableInstance{}
	for _, s := range l.steps {
		if t := target[s]; passed(s) {
			t.needed = t.needed || last[t.digest] == nil
			last[t.digest] = t
		}
	}

	l.keepIf(func(s *step) bool {
		t := target[s]
		if !t.needed && last[t.digest] != t {
			return false
		}
		origin[s].needed = true
		return true
	})
}
