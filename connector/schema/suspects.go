package schema

import (
	"maps"
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/lists"
	"github.com/binlogmq/binlogmq/internal/lib/tablename"
)

// A rule or exclusion that matches no table may have been meant for a new one, which is then held
// back. That finding cannot be repeated once the rule's own table exists, so the lineage keeps it.
// Package transform decides what a mark means.

type savedSuspect struct {
	tablename.Name
	Marks []string `json:"marks"`
}

// Suspect adds the mark of a protection to a table. The history must be loaded.
func (h *History) Suspect(n tablename.Name, mark string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	l := &h.lineage
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(l.suspects[n], mark) {
		l.suspect(n, mark)
		h.saver.hasDigest = true // it is worth a save without definitions
		h.saver.changed()
	}
}

// suspect replaces the list, because readers keep it. l.mu is held.
func (l *lineage) suspect(n tablename.Name, marks ...string) {
	if l.suspects == nil {
		l.suspects = map[tablename.Name][]string{}
	}
	l.suspects[n] = union(l.suspects[n], marks)
}

// SuspectedBy returns the table's marks from [History.Suspect].
func (t tableLineage) SuspectedBy() []string {
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	return t.l.suspects[t.name]
}

// withSuspects adds the marked tables to a list of names. l.mu is held.
func (l *lineage) withSuspects(names []tablename.Name) []tablename.Name {
	for n := range l.suspects {
		names = lists.AppendNew(names, n)
	}
	return names
}

func (l *lineage) savedSuspects() (saved []savedSuspect) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, n := range slices.SortedFunc(maps.Keys(l.suspects), tablename.Compare) {
		saved = append(saved, savedSuspect{n, l.suspects[n]})
	}
	return saved
}

func (l *lineage) loadSuspects(saved []savedSuspect) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range saved {
		l.suspect(s.Name, s.Marks...)
	}
}
