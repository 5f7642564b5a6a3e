package recovery

import (
	"slices"

	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
)

type subscription = state.Subscription

type planner struct {
	*state.Saved
	settings *Settings
	facts    *Facts
}

// Plan returns the next step for the subscription with that client ID, or nil once
// it may subscribe. For "", it plans the start of the destination, which must be
// complete before any subscription is planned.
func Plan(saved *state.Saved, settings *Settings, facts *Facts, client string) Step {
	p := &planner{saved, settings, facts}
	switch {
	case saved.Err != nil:
		return Stop{saved.Err}
	case client != "":
		return p.subscription(saved.Find(client))
	}
	return first(p.checkGeneration, p.checkLostState, p.askEnd, p.checkPredecessor, p.readerLost, p.translate, p.spreadSkips, p.createCursors, p.renumber, p.joinReady)
}

// first returns the step of the first stage that has one.
func first(stages ...func() Step) Step {
	for _, stage := range stages {
		if step := stage(); step != nil {
			return step
		}
	}
	return nil
}

func (p *planner) all(include func(*subscription) bool) []*subscription {
	return slices.DeleteFunc(slices.Clone(p.Subscriptions), func(s *subscription) bool { return !include(s) })
}

// answer returns an answer, or the step that gets it.
func (p *planner) answer(ask Ask) (Step, error) {
	if err, known := p.facts.Answers[ask.Question]; known {
		return nil, err
	}
	return ask, nil
}

func (p *planner) askEnd() Step {
	if p.facts.End == nil {
		return Ask{Kind: End}
	}
	return nil
}

func (p *planner) askEarliest() Step {
	if p.facts.Earliest == nil {
		return Ask{Kind: Earliest}
	}
	return nil
}

func (p *planner) checkGeneration() Step {
	if r := p.settings.Revision; r != nil {
		if err := p.Generation.Admit(p.Name, *r); err != nil {
			return Stop{err}
		}
	}
	return nil
}

// checkLostState runs before any state is created, so that the operator can still
// restore the old state or configure an earlier start.
func (p *planner) checkLostState() Step {
	if !p.NeverRan() {
		return nil
	}
	step, err := p.answer(Ask{Kind: LostState})
	if err != nil {
		return Stop{err}
	}
	return step
}

// spreadSkips finishes an interrupted skip, so that it outlives any one cursor.
func (p *planner) spreadSkips() Step {
	w := Write{Action: Bookkeeping}
	for _, s := range p.Subscriptions {
		if s.Attached && len(s.Record.Skips) < len(p.Skips) {
			r := s.Record.Clone()
			r.Skips = p.Skips
			w.addCursor(s.ID, r)
		}
	}
	return w.orNil()
}

func (w Write) orNil() Step {
	if len(w.Cursors) == 0 {
		return nil
	}
	return w
}

// createCursors gives each new sink a position, even if it is paused.
func (p *planner) createCursors() Step {
	return p.create(p.all(func(s *subscription) bool { return s.IsNew() && s.Role != state.Removed && s.Role != state.Client }))
}

// create starts subscriptions at the oldest usable cursor, or else where the start
// key says. It requests their snapshot first, so that a crash cannot lose it.
func (p *planner) create(subs []*subscription) Step {
	if len(subs) == 0 {
		return nil
	}
	if why := p.facts.Answers[Question{Kind: Start}]; why != nil {
		return p.answerLoss(subs, why, false) // the source has purged the start time
	}
	start, step := p.firstRecord()
	if step != nil {
		return step
	}
	w := Write{Action: Bookkeeping, InitialSnapshot: true}
	for _, s := range subs {
		r := start.Clone()
		if s.Record != nil { // it was forgotten, and keeps its sequences rising
			r.Cursor.State = raised(s, r.Cursor.Ordinal)
		}
		w.addCursor(s.ID, r)
	}
	return w
}

func (p *planner) firstRecord() (*meta.Record, Step) {
	candidates := p.all(func(s *subscription) bool { return s.Err == nil && s.HasPosition() })
	if len(candidates) > 0 && p.facts.Earliest == nil {
		return nil, p.askEarliest()
	}
	var oldest *meta.Record
	for _, s := range candidates {
		c := p.cursor(s)
		r := &meta.Record{
			Cursor: event.Cursor{Position: c.Position, Ordinal: c.Ordinal}, Skips: p.Skips,
			Numbering: meta.Numbering{ID: s.Record.Numbering.ID, Capture: s.Capture, Detached: !s.Attached},
		}
		if !p.purged(c.Position) && (oldest == nil || startsBefore(r, oldest)) {
			oldest = r
		}
	}
	switch {
	case oldest != nil:
		return oldest, nil
	case p.facts.Start == nil:
		return nil, Ask{Kind: Start}
	}
	return &meta.Record{Cursor: *p.facts.Start, Numbering: meta.Numbering{ID: p.Numbering, Capture: p.settings.Capture, Detached: !p.NeverRan()}}, nil
}

// startsBefore prefers attached cursors, then the newest numbering, then age.
func startsBefore(a, b *meta.Record) bool {
	switch {
	case a.Numbering.Detached != b.Numbering.Detached:
		return b.Numbering.Detached
	case a.Numbering.ID != b.Numbering.ID:
		return a.Numbering.ID > b.Numbering.ID
	}
	return a.Cursor.Ordinal < b.Cursor.Ordinal
}

// cursor returns the acknowledged cursor, which may be ahead of the saved one.
func (p *planner) cursor(s *subscription) event.Cursor {
	if c, ok := p.facts.InUse[s.ID.Client]; ok {
		return c
	}
	return s.Record.Cursor
}

func (p *planner) inUse(s *subscription) bool {
	_, ok := p.facts.InUse[s.ID.Client]
	return ok
}

// checkGenerated stops a sink of release 0.9 or 1.0 that would lose a generated column.
func (p *planner) checkGenerated(s *subscription) Step {
	if s.Err != nil || !s.LastRules().RemovesLess() {
		return nil
	}
	step, err := p.answer(Ask{Question: Question{Generated, s.ID.Client}})
	if err != nil {
		return Stop{err}
	}
	return step
}

func (p *planner) subscription(s *subscription) Step {
	if step := p.checkGenerated(s); step != nil {
		return step
	}
	switch {
	case s.Err != nil:
		return Stop{s.Err}
	case s.IsNew():
		return p.create([]*subscription{s})
	case s.Rewind != nil:
		return p.rewind(s)
	case p.facts.Positions[s.ID.Client] != nil:
		return p.handleLoss(s, p.facts.Positions[s.ID.Client])
	case !s.Attached || p.captureChanged(s):
		return p.join(s)
	case omitsChunk(s) && len(p.Snapshots) == 0 && s.Ordinal() >= p.LastChunk: // it was detached before it got there
		r := s.Record.Clone()
		r.Cursor.Omit = slices.DeleteFunc(slices.Clone(r.Cursor.Omit), isChunk)
		return Write{Action: Bookkeeping, Cursors: []Change{{s.ID, r}}}
	}
	if step := p.replayIfChanged(s); step != nil {
		return step
	}
	return p.checkEpoch(s)
}

func isChunk(t event.TxnID) bool { return t.Chunk != "" }

// omitsChunk reports whether an operator has chosen to skip a snapshot chunk that s has not passed.
func omitsChunk(s *subscription) bool {
	return s.Record != nil && slices.ContainsFunc(s.Record.Cursor.Omit, isChunk)
}
