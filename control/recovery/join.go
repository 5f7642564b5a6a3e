package recovery

import (
	"errors"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// joinReady attaches the sinks that need neither their broker nor a count. Each of
// the others continues on its own once the destination runs.
func (p *planner) joinReady() Step {
	waiting := p.all(func(s *subscription) bool { return p.wanted(s) && (!s.Attached || s.Record.Cursor.Done != nil) })
	// A cursor without a file detaches an anchor without GTIDs to begin a numbering. It goes first,
	// or else that anchor would begin the numbering again.
	hasFile := func(s *subscription) bool { return s.Record.Cursor.Position.File != "" }
	withoutFile := slices.DeleteFunc(slices.Clone(waiting), hasFile)
	withFile := slices.DeleteFunc(waiting, func(s *subscription) bool { return !hasFile(s) })
	for _, s := range slices.Concat(withoutFile, withFile) {
		switch step := p.join(s).(type) {
		case Write, Renumber, Join:
			return step
		case Ask:
			if step.Kind == Earliest || step.Kind == Elsewhere && len(p.anchors()) == 0 {
				return step
			}
		}
	}
	return nil
}

// join plans the return of a subscription to the current numbering.
func (p *planner) join(s *subscription) Step {
	if step := first(p.askEnd, p.askEarliest); step != nil {
		return step
	}
	if err := p.loss(s); err != nil {
		if step := p.passPurge([]*subscription{s}, err); step != nil {
			return step
		}
		if step := p.askElsewhere(s); step != nil {
			return step
		}
		return p.handleLoss(s, err)
	}
	switch {
	case p.current(s):
		return nil
	case !s.Record.Numbering.Detached:
		return p.detach([]*subscription{s})
	}
	if step := p.finishOldNumbering(s); step != nil {
		return step
	}
	if p.onOtherServer(s) {
		return p.followServer(s)
	}
	if s.Record.Numbering.Unrepeatable {
		return p.savePortable(s)
	}
	anchors := p.anchors()
	if len(anchors) == 0 {
		return p.beginAlone(s)
	}
	// A backward count discards the chunks before its anchor, which these still hold.
	if lost := p.all(func(o *subscription) bool { return o.Attached && o.Ordinal() < min(anchors[0].Ordinal(), p.LastChunk) }); len(lost) > 0 {
		if slices.ContainsFunc(lost, p.inUse) {
			return Restart{Client: s.ID.Client}
		}
		return p.detach(lost)
	}
	return p.count(s, anchors)
}

func (p *planner) beginAlone(s *subscription) Step {
	if p.facts.Reading || slices.ContainsFunc(p.Subscriptions, func(o *subscription) bool { return o.Attached && p.inUse(o) }) {
		// After a failover, the restart itself begins a numbering.
		return Restart{Client: s.ID.Client, Alone: !slices.ContainsFunc(p.Subscriptions, func(o *subscription) bool { return o.Attached && p.onOtherServer(o) })}
	}
	return p.begin([]*subscription{s})
}

// count finds the ordinal of s: forward from the nearest anchor before it, or else
// backward from the oldest.
func (p *planner) count(s *subscription, anchors []*subscription) Step {
	oldest := anchors[0].Record.Cursor
	if c := p.facts.Counted; c != nil && c.Numbering == p.Numbering {
		return p.counted(s, c, oldest)
	}
	at := s.Record.Cursor.Position
	if !usesGTIDs(oldest.Position) { // the stream is numbered by file, whatever the server offers
		at.GTIDs, at.ByFile, at.Suspended = event.GTIDSet{}, oldest.Position.ByFile, nil
	}
	step := Count{Numbering: p.Numbering, From: event.Cursor{Position: at}, To: oldest.Position, Anchor: oldest.Ordinal, Backward: true}
	for _, anchor := range anchors {
		c := anchor.Record.Cursor
		switch order, ok := compare(c.Position, at); {
		case !ok && c.Position.GTIDs.IsEmpty(): // it is on another server
			return p.beginAlone(s)
		case !ok && at.GTIDs.IsEmpty():
			return p.rewindFrom(s, oldest)
		case !ok:
			return Restart{Client: s.ID.Client, Along: true}
		case order == 0 && !differentHistories(c.Position, at):
			return p.attach(s, c.Position, c.Ordinal, oldest.Ordinal)
		case order <= 0:
			step.From, step.To, step.Anchor, step.Backward = event.Cursor{Position: c.Position, Ordinal: c.Ordinal}, at, c.Ordinal, false
		}
	}
	// A client cannot rewind. Its count shows whether it is just before the very first GTID.
	if step.Backward && usesGTIDs(at) != usesGTIDs(oldest.Position) && (s.Role != state.Client || at.ByFile) {
		return p.rewindFrom(s, oldest)
	}
	return step
}

// usesGTIDs reports whether a position is from a stream that reads GTIDs, even if they are suspended there.
func usesGTIDs(at event.Position) bool { return !at.GTIDs.IsEmpty() || at.Suspended != nil }

// differentHistories reports whether equal positions may be from before and after a
// restore of their server.
func differentHistories(a, b event.Position) bool {
	f, g := &a.Fingerprint, &b.Fingerprint
	return a.ServerUUID == b.ServerUUID && (f.Created != 0 && g.Created != 0 && f.Created != g.Created || !f.Last.IsZero() && !g.Last.IsZero() && !f.Last.Same(g.Last))
}

func (p *planner) counted(s *subscription, c *Counted, oldest event.Cursor) Step {
	_, unreadable := event.FailedTransaction(c.Err)
	switch {
	case errors.Is(c.Err, ErrNoMeeting) && !c.To.GTIDs.IsEmpty():
		return Restart{Client: s.ID.Client, Along: true}
	case errors.Is(c.Err, event.ErrAnotherServer):
		return Restart{Client: s.ID.Client}
	case errors.Is(c.Err, ErrAnchorLost), !c.Backward && (unreadable || errors.Is(c.Err, event.ErrPurged)): // the anchor cannot get here
		return p.beginAlone(s)
	case PositionLost(c.Err):
		return p.handleLoss(s, c.Err)
	case c.Err != nil:
		return Stop{errcode.StateCursorDiverged.Wrap(c.Err)}
	case c.Backward && reordered(c):
		return Restart{Client: s.ID.Client, Along: true}
	case !c.Backward:
		return p.attach(s, c.Reached, c.Anchor+c.Changes, min(c.Anchor, oldest.Ordinal))
	case c.Changes > c.Anchor && s.State != nil && s.State.Reconciling != nil: // a rewind would repeat what the topics hold
		return p.beginAlone(s)
	case c.Changes > c.Anchor, c.From.Position.GTIDs.IsEmpty() && !c.Reached.GTIDs.ContainsSet(c.To.GTIDs):
		return p.rewindFrom(s, oldest)
	}
	return p.attach(s, c.From.Position, c.Anchor-c.Changes, c.Anchor)
}

// reordered reports whether a count has reached the anchor's GTIDs at another offset than the
// anchor's. One of the two cursors has read some of them on a former server, in another order.
func reordered(c *Counted) bool {
	at, to := c.Reached, c.To
	if to.GTIDs.IsEmpty() || at.ServerUUID != to.ServerUUID || at.File != to.File {
		return false
	}
	return at.Offset > to.Offset || at.Offset < to.Offset && c.Changes > 0
}

func (p *planner) attach(s *subscription, at event.Position, ordinal, oldest int64) Join {
	r := p.portable(s)
	r.Cursor.Position, r.Cursor.Ordinal, r.Cursor.State = at, ordinal, raised(s, ordinal)
	p.enter(s, r, p.Numbering)
	return Join{Change: Change{s.ID, r}, Was: s.Ordinal(), Oldest: oldest}
}

// rewindFrom handles a position before the start of the numbering.
func (p *planner) rewindFrom(s *subscription, anchor event.Cursor) Step {
	if s.Role == state.Client {
		return Stop{errcode.StateCursorDiverged.Wrap(fmt.Errorf("the cursor of %s is before the start of the pipeline's numbering", s.ID))}
	}
	step := p.attach(s, anchor.Position, anchor.Ordinal, anchor.Ordinal)
	step.Rewind = &s.Record.Cursor.Position
	return step
}
