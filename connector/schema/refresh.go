package schema

import (
	"cmp"
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// Refreshed reports whether the table that was last renamed to n, as of the reader's position, stems
// from the one that it has replaced: it was created LIKE that one, or the two take turns.
func (v *View) Refreshed(n tablename.Name) bool {
	l := &v.lineage.lineage
	l.mu.Lock()
	defer l.mu.Unlock()
	n = v.srv.Fold(n)
	var fork *step
	for _, s := range slices.Backward(l.byName[n]) {
		takesName := s.To == n && (s.Kind == stepRename || s.creates())
		if !takesName || s.index > indexOf(v.lastStep) || s.index < indexOf(fork) {
			continue
		}
		own := l.forkOf(s, n)
		if own == nil { // an unrelated table has, or had, the name
			return false
		}
		fork = cmp.Or(fork, own)
	}
	return fork != nil
}

// forkOf returns the step at which the source of s was copied or renamed from n, or nil. l.mu is held.
func (l *lineage) forkOf(s *step, n tablename.Name) *step {
	for _, earlier := range slices.Backward(l.byName[s.From]) {
		switch {
		case earlier.index >= s.index, earlier.Kind == stepColumns:
		case earlier.To != s.From: // its origin was not read
			return nil
		case earlier.From == n:
			return earlier
		case earlier.Kind == stepRename:
			return l.forkOf(earlier, n)
		default:
			return nil
		}
	}
	return nil
}
