package recovery

import (
	"slices"

	"github.com/binlogmq/binlogmq/connector/snapshot"

	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// Editor plans the changes that an operator asks for.
type Editor struct{ p *planner }

// Edit returns an editor. Of the facts, it needs Now.
func Edit(saved *state.Saved, settings *Settings, facts *Facts) Editor {
	return Editor{&planner{saved, settings, facts}}
}

// Move moves subscriptions to a position, each in a new epoch. All others stay where
// they are. It also replaces corrupt cursors.
func (e Editor) Move(subs []*subscription, to event.Position, reconcile Reconcile) (Write, error) {
	w := newMove(subs)
	for _, s := range subs {
		e.p.move(&w, s, to, reconcile)
	}
	w.ForgetSkips = len(e.p.Skips) > 0 && e.p.everyone(subs)
	return w, reconcile.possibleAt(to)
}

// newMove begins a write that moves subs.
func newMove(subs []*subscription) Write {
	// Moving back also causes drift: it repeats rows that cascades have deleted since.
	w := Write{Drift: driftOf(subs, event.DriftLostPosition, "the cursor was moved"), DiscardParentKeys: true}
	for _, s := range subs {
		if s.Err != nil && s.Role != state.Client { // its rewind may be what is corrupt
			w.DropRewinds = append(w.DropRewinds, s.ID)
		}
	}
	return w
}

// move adds to w the cursor of s at another position, and ends its rewind.
func (p *planner) move(w *Write, s *subscription, to event.Position, reconcile Reconcile) {
	if reconcile.Since.IsZero() {
		reconcile.Since = TopicStart // the old state says nothing about the new position
	}
	r := p.movedTo(s, to, reconcile)
	if s.Rewind != nil { // it has the newer sequences
		r.Cursor.Ordinal = max(r.Cursor.Ordinal, s.Rewind.Cursor.Last())
		r.Cursor.State = newEpoch(s.Rewind.Cursor.State, p.facts.Now, reconcile)
		w.DropRewinds = append(w.DropRewinds, s.ID)
	}
	w.addCursor(s.ID, r)
}

func (r Reconcile) possibleAt(at event.Position) error {
	if r.Enabled && at.GTIDs.IsEmpty() {
		return errcode.SinkReconcileImpossible.Errorf("--reconcile needs GTIDs, and position %s has none", state.PositionText(at)).
			WithFix("omit --reconcile, which may publish duplicates")
	}
	return nil
}

// Reset starts a new epoch at each sink's position.
func (e Editor) Reset(subs []*subscription, reconcile Reconcile) (w Write, err error) {
	w.DiscardParentKeys = true
	for _, s := range subs {
		if err := reconcile.possibleAt(s.Record.Cursor.Position); err != nil && !identifiable(s) {
			return w, err
		}
		e.p.change(&w, s, func(r *meta.Record) {
			if errcode.Of(s.Err) == errcode.StateInconsistent {
				*r = *e.p.detached(s)
			}
			if r.Numbering.Unrepeatable = false; s.Role != state.Client {
				r.Cursor.State = newEpoch(r.Cursor.State, e.p.facts.Now, reconcile)
			}
			if e.p.facts.End != nil && e.p.onOtherServer(s) && r.Cursor.Open.IsZero() && !byFile(s) {
				r.Cursor.Progress = 0
			}
		})
	}
	return w, nil
}

// change edits the cursor that s publishes from.
func (p *planner) change(w *Write, s *subscription, edit func(*meta.Record)) {
	list, r := &w.Cursors, s.Record.Clone()
	if s.Rewind != nil {
		list, r = &w.Rewinds, s.Rewind.Clone()
	}
	edit(r)
	*list = append(*list, Change{s.ID, r})
}

// Forget deletes a cursor. A configured sink then starts like a new one, but keeps
// the state that its broker knows it by.
func (e Editor) Forget(s *subscription) Write {
	if s.Role == state.Client || s.Role == state.Removed {
		return Write{Cursors: []Change{{ID: s.ID}}}
	}
	w, _ := e.Move([]*subscription{s}, event.Position{}, Reconcile{})
	return w
}

// omit makes one sink skip a transaction that it cannot publish.
func (p *planner) omit(s *subscription, t event.TxnID) (w Write) {
	w.Drift = driftOf([]*subscription{s}, event.DriftSkipped, t.String())
	p.change(&w, s, func(r *meta.Record) {
		r.Cursor.Omit = append(slices.Clone(r.Cursor.Omit), t)
		// The broker may hold a part of it, which a replay would no longer match.
		if s.Rewind != nil || unclean(s) {
			r.Cursor.State = newEpoch(r.Cursor.State, p.facts.Now, Reconcile{Enabled: s.Rewind == nil && p.canReconcile(s)})
		}
	})
	return w
}

// canReconcile is false after a change of tables, because a message names its row by
// its index among the captured ones.
func (p *planner) canReconcile(s *subscription) bool {
	return p.output(s).Exact && p.output(s).Readable && s.HasPosition() && identifiable(s) && !p.captureChanged(s)
}

// Before returns the subscriptions that have yet to pass a transaction, oldest
// attached one first.
func (e Editor) Before(t event.TxnID) []*subscription {
	before := e.p.all(func(s *subscription) bool {
		return s.Err == nil && s.HasPosition() && (!Passed(s.Record.Cursor.Position, t) || s.Rewind != nil && !Passed(s.Rewind.Cursor.Position, t))
	})
	slices.SortStableFunc(before, func(a, b *subscription) int {
		if startsBefore(a.Record, b.Record) {
			return -1
		}
		return 0
	})
	return before
}

// Passed reports whether a position is after a transaction.
func Passed(at event.Position, t event.TxnID) bool {
	if !t.GTID.IsZero() && !at.GTIDs.IsEmpty() {
		return at.GTIDs.Contains(t.GTID)
	}
	order, ok := compare(at, event.Position{File: t.File, Offset: t.Start, ServerUUID: t.ServerUUID})
	return !ok || order > 0
}

// Extent is what a scan has found out about a transaction.
type Extent struct {
	Start    event.Position // the end of the transaction before it
	Ordinals int64          // that it takes when it is skipped
	Partly   bool           // some of its changes can be read, and may be published
}

// Skip makes every reader skip a transaction. It keeps its ordinals, so that each
// replay gives later messages the same sequence (I5).
func (e Editor) Skip(t event.TxnID, extent Extent) Write {
	p := e.p
	skips := slices.DeleteFunc(slices.Clone(p.Skips), func(k meta.Skip) bool { return k.Transaction().Same(t) || len(e.Before(k.Transaction())) == 0 })
	skips = append(skips, NewSkip(t, extent.Ordinals))
	// A reader has been able to pass it, and may have given it other ordinals.
	read := slices.ContainsFunc(p.Subscriptions, func(s *subscription) bool { return s.Attached && Passed(s.Record.Cursor.Position, t) })

	var w Write
	var listed []Change
	for _, s := range p.all(func(s *subscription) bool { return s.Err == nil && s.HasPosition() }) {
		r := s.Record.Clone()
		if !Passed(r.Cursor.Position, t) {
			_, waiting := Reached(r.Cursor.Position, extent.Start)
			if read {
				r = p.detached(s)
			}
			if unclean(s) && (read || waiting || extent.Partly) {
				r.Cursor.State = newEpoch(r.Cursor.State, p.facts.Now, Reconcile{Enabled: p.canReconcile(s)})
			}
			// The skip applies to all from its first save, so prepare these before.
			if read || unclean(s) {
				w.addCursor(s.ID, r.Clone())
			}
		}
		r.Skips = skips
		listed = append(listed, Change{s.ID, r})
	}
	w.Cursors = append(w.Cursors, listed...)
	return w
}

// NewSkip returns the stored form of a skip.
func NewSkip(t event.TxnID, ordinals int64) meta.Skip {
	if t.GTID.IsZero() {
		return meta.Skip{At: t, Ordinals: ordinals}
	}
	return meta.Skip{GTID: t.GTID.String(), Ordinals: ordinals}
}

// Evict detaches the subscriptions that keep a snapshot from its other recipients.
// Call it when the pending chunks are at their limit.
// A subscription gets a snapshot of its own when it returns.
func (e Editor) Evict() Write {
	p := e.p
	waits := func(r snapshot.Request) bool {
		return slices.ContainsFunc(p.Subscriptions, func(s *subscription) bool {
			return p.inUse(s) && (len(r.Clients) == 0 || slices.Contains(r.Clients, s.ID.Client))
		})
	}
	if !slices.ContainsFunc(p.Snapshots, waits) {
		return Write{Action: Bookkeeping}
	}
	w := p.detach(p.all(func(s *subscription) bool {
		// Detached again, a sink would return to the row that it is meant to skip.
		return s.Attached && !p.inUse(s) && s.Ordinal() < p.LastChunk && !(s.Role == state.Active && omitsChunk(s))
	}))
	if len(w.Cursors) > 0 {
		w.Message = "snapshot continues without subscriptions that are not running"
	}
	return w
}
