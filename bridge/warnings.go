package bridge

import (
	"maps"
	"slices"
	"sync"
)

// maxWarnings bounds the warnings in a Status (I9).
const maxWarnings = 100

// warnings holds what an operator should know although the sink is healthy. It is
// safe for concurrent use, and is not saved.
type warnings struct {
	mu        sync.Mutex
	bySubject map[string]string
}

// set replaces the warning about a subject, and reports whether it changed. An empty
// text removes it.
func (w *warnings) set(subject, text string) (changed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	old, known := w.bySubject[subject]
	switch {
	case text == "":
		delete(w.bySubject, subject)
	case w.bySubject == nil:
		w.bySubject = map[string]string{subject: text}
	case known || len(w.bySubject) < maxWarnings:
		w.bySubject[subject] = text
	}
	return old != text
}

func (w *warnings) list() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Sorted(maps.Values(w.bySubject))
}

// Warnings returns the problems that do not make the sink unhealthy, each with its fix.
func (b *Bridge) Warnings() []string { return b.warnings.list() }
