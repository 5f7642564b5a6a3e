package schema

import (
	"github.com/binlogmq/binlogmq/connector/ddl"
	"github.com/binlogmq/binlogmq/event"
)

// tracedRules says for which column rules a scan for later names has completed. A reader
// with these rules that starts at or after From knows all that an uninterrupted one would.
type tracedRules struct {
	Digest string     `json:"digest"`
	From   savedPlace `json:"from"`
}

// TraceLaterNames records the renames between the view's start and a later
// position, so that a rule for a new name protects the rows before the rename.
// After an error, the next call continues where this one ended.
func (v *View) TraceLaterNames(to event.Position) error {
	l := &v.lineage.lineage
	l.mu.Lock()
	begin, from := l.tracedFrom, l.tracedTo
	l.mu.Unlock()
	if !v.start.Reached(&begin) || !from.Reached(&v.start) {
		begin, from = v.start, v.start
	}
	last := l.reached(&from)
	v.index = nil // it describes the reader's position
	err := v.scanAhead(from, to, func(u *upcoming) {
		var guesses []*step
		if u.selected && !v.wasRead(&u.at) {
			search := v.newSearch(last, true)
			guesses, _ = search.forColumnRules(v.createdBy(u.statement, ddl.Describe(u.statement, v.srv))) // only a lookup can fail
		}
		last = v.record(last, u.at.end(), append(stepsOf(u.statement, v.srv), guesses...))
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	l.revision++
	l.tracedFrom, l.tracedTo = begin, scannedUpTo(from, to, err)
	return err
}

// TracedFor reports whether a reader at start needs no [View.TraceLaterNames] for the
// column rules with this digest. The history must be loaded.
func (h *History) TracedFor(digest string, start event.Position) bool {
	h.lineage.mu.Lock()
	defer h.lineage.mu.Unlock()
	traced := &h.lineage.rules
	return digest != "" && traced.Digest == digest && start.Reached(new(traced.From.position()))
}

// SetTraced records that [View.TraceLaterNames] has completed for the column rules with this
// digest. An empty digest makes the next reader scan again. The history must be loaded.
// It reports whether there is anything to save.
func (h *History) SetTraced(digest string, start event.Position) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lineage.mu.Lock()
	defer h.lineage.mu.Unlock()
	if digest == "" && h.lineage.rules.Digest == "" {
		return false
	}
	h.lineage.rules = tracedRules{digest, saved(&start)}
	h.saver.hasDigest = true
	h.saver.changed()
	return true
}

// savedRules returns savedHistory.Traced.
func (l *lineage) savedRules() *tracedRules {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rules.Digest == "" {
		return nil
	}
	return new(l.rules)
}

func (l *lineage) loadRules(saved *tracedRules) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if saved != nil {
		l.rules = *saved
	}
}
