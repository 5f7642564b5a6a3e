package recovery

import (
	"cmp"
	"errors"
	"slices"

	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
)

// NumberingGap leaves room before a new numbering for detached cursors, which may
// be up to this many changes earlier.
const NumberingGap = 1 << 32

// FailoverMessage is logged when cursors with GTIDs move to another server.
const FailoverMessage = "source server changed; realigning cursors"

func byFile(s *subscription) bool { return s.Record.Cursor.Position.GTIDs.IsEmpty() }

// onOtherServer reports whether the cursor was saved on another than the current server.
func (p *planner) onOtherServer(s *subscription) bool {
	now, at := p.facts.End.ServerUUID, s.Record.Cursor.Position
	if now == "" {
		return false
	}
	if s.State != nil && s.State.Reconciling != nil && s.State.Reconciling.End != nil && s.State.Reconciling.End.ServerUUID != now {
		return true
	}
	return at.ServerUUID != "" && at.ServerUUID != now
}

// current reports whether the cursor's ordinal is valid for the configured tables
// on the current server.
func (p *planner) current(s *subscription) bool {
	return s.Attached && s.Err == nil && !p.captureChanged(s) && !p.onOtherServer(s)
}

// anchors returns the cursors that others can count from, oldest first.
func (p *planner) anchors() []*subscription {
	anchors := p.all(func(s *subscription) bool { return p.current(s) && !p.purged(s.Record.Cursor.Position) })
	slices.SortStableFunc(anchors, func(a, b *subscription) int { return cmp.Compare(a.Ordinal(), b.Ordinal()) })
	return anchors
}

// wanted reports whether the subscription is about to run.
func (p *planner) wanted(s *subscription) bool {
	return (s.Role == state.Active || s.ID.Client == p.facts.Returning.Client) && s.Err == nil && s.HasPosition()
}

// askHistory asks whether the source continues the history of s.
func (p *planner) askHistory(s *subscription) (Step, error) {
	return p.answer(Ask{Question: Question{Holds, s.ID.Client}, GTIDs: p.required(s), Cursors: []event.Cursor{p.detached(s).Cursor}})
}

func (p *planner) needsTranslation(s *subscription) bool { return byFile(s) && p.onOtherServer(s) }

// translate looks for the cursors without GTIDs on a new server. If it has any of them, the others
// stop only their own subscriptions. It looks for absent ones only if all that run are lost.
func (p *planner) translate() Step {
	var lost error
	running, failed := p.all(p.wanted), 0
	for _, s := range running {
		if !p.needsTranslation(s) {
			continue
		}
		step, err := p.askHistory(s)
		if step != nil {
			return step
		}
		if err != nil && !errors.Is(err, event.ErrPurged) {
			lost, failed = err, failed+1
		}
	}
	if failed == 0 || failed < len(running) {
		return nil
	}
	absent := p.all(func(s *subscription) bool {
		return !p.wanted(s) && s.Err == nil && s.HasPosition() && p.needsTranslation(s)
	})
	for _, s := range absent {
		if step, err := p.askHistory(s); err == nil {
			return step
		}
	}
	return p.loseAll(running, lost)
}

// renumber begins a new numbering if the old one has become invalid, and detaches
// the cursors that are left behind.
func (p *planner) renumber() Step {
	outdated := p.all(func(s *subscription) bool {
		// Before 0.3, a removed sink silently missed every new numbering.
		unknown := s.Role == state.Removed && s.Record != nil && s.Record.Numbering == meta.Numbering{}
		return s.Record != nil && !s.Record.Numbering.Detached && (!p.current(s) && s.Err == nil || unknown)
	})
	back := p.Find(p.facts.Returning.Client)
	forced := (p.facts.Returning.Alone || p.facts.Returning.Along) && p.wanted(back) && !back.Attached && !p.needsTranslation(back)
	if len(outdated) == 0 && !forced {
		return p.recordNumbering()
	}
	if step := p.askEarliest(); step != nil {
		return step
	}
	if forced || len(p.anchors()) == 0 {
		for _, s := range outdated {
			// Its replay needs the snapshot chunks that a new numbering discards.
			if p.wanted(s) && s.Attached && s.Ordinal() < p.LastChunk && p.loss(s) == nil {
				if replay, ok := p.finishOldNumbering(s).(Replay); ok && replay.Unfinished {
					return replay
				}
			}
		}
		members := p.members()
		if forced && !p.facts.Returning.Along {
			members = []*subscription{back}
		}
		if len(members) > 0 {
			return p.begin(members)
		}
	}
	return p.detach(outdated).orNil()
}

// recordNumbering upgrades the cursors of versions before 0.3.
func (p *planner) recordNumbering() Step {
	w := Write{Action: Bookkeeping}
	for _, s := range p.Subscriptions {
		if s.Attached && s.Err == nil && s.Record.Numbering.Capture == "" {
			r := s.Record.Clone()
			r.Numbering.Capture = p.settings.Capture
			w.addCursor(s.ID, r)
		}
	}
	return w.orNil()
}

// members returns the subscriptions that begin the next numbering. On one server
// that is the newest, and the others count back from it. Another server may order
// transactions differently, so there all that are running begin together.
func (p *planner) members() []*subscription {
	ready := p.all(func(s *subscription) bool {
		recentClient := s.Role == state.Client && s.Attached && s.Err == nil
		return (p.wanted(s) || recentClient) && p.loss(s) == nil && p.finishOldNumbering(s) == nil
	})
	if p.facts.Returning.Along || slices.ContainsFunc(ready, p.onOtherServer) {
		return slices.DeleteFunc(ready, byFile)
	}
	if ready = slices.DeleteFunc(ready, func(s *subscription) bool { return !p.wanted(s) }); len(ready) == 0 {
		return nil
	}
	return []*subscription{slices.MaxFunc(ready, func(a, b *subscription) int {
		order, _ := compare(a.Record.Cursor.Position, b.Record.Cursor.Position)
		return order
	})}
}

// begin starts a numbering at the position that all members have passed.
func (p *planner) begin(members []*subscription) Step {
	rebase := len(members) > 1 || p.onOtherServer(members[0])
	common := p.forgiven(members[0]).Record.Cursor.Position.GTIDs
	if rebase {
		var published event.GTIDSet
		var cursors []event.Cursor
		for _, s := range members {
			if p.onOtherServer(s) {
				cursors = append(cursors, s.Record.Cursor)
			}
			common = common.Intersect(p.forgiven(s).Record.Cursor.Position.GTIDs)
			published = published.Union(p.required(s))
		}
		step, err := p.answer(Ask{Kind: Holds, GTIDs: published, Cursors: cursors})
		if err != nil {
			return p.loseAll(members, err)
		}
		if step != nil {
			return step
		}
	}
	others := p.all(func(s *subscription) bool { return (s.Record != nil || s.Err != nil) && !slices.Contains(members, s) })
	if step := p.detach(slices.DeleteFunc(slices.Clone(others), func(s *subscription) bool { return !s.Attached })).orNil(); step != nil {
		return step
	}
	step := Renumber{Returning: map[string]bool{}, Failover: slices.ContainsFunc(members, p.onOtherServer)}
	for _, s := range p.Subscriptions {
		if s.Record != nil {
			step.Ordinal = max(step.Ordinal, s.Record.Cursor.Last())
		}
	}
	if len(others) > 0 {
		step.Gap = NumberingGap
	}
	for _, s := range members {
		r := p.portable(s)
		if rebase {
			moved := p.forgiven(s)
			r = p.rebased(moved, common, p.progressOf(moved))
		}
		p.enter(s, r, p.Numbering+1)
		step.Members, step.Returning[s.ID.Client] = append(step.Members, Change{s.ID, r}), !s.Attached
	}
	return step
}

// portable returns the detached record of s on the current server, where it needs
// no exact replay.
func (p *planner) portable(s *subscription) *meta.Record {
	switch {
	case p.needsTranslation(s):
		return p.translated(s)
	case p.onOtherServer(s):
		moved := p.forgiven(s)
		return p.rebased(moved, moved.Record.Cursor.Position.GTIDs, p.progressOf(moved))
	case p.detached(s).Numbering.Unrepeatable:
		return p.withoutReplay(s)
	}
	return p.detached(s)
}

// followServer moves the cursor of s to the current server, if that continues its history.
// The answer also names the errant transactions that the cursor must omit there.
func (p *planner) followServer(s *subscription) Step {
	step, err := p.askHistory(s)
	switch {
	case err != nil:
		return p.handleLoss(s, err)
	case step != nil:
		return step
	}
	return p.savePortable(s)
}

// savePortable saves the portable record of s, and logs a change of server. That change has
// already voided the proofs; see drift.ServerObserved.
func (p *planner) savePortable(s *subscription) Write {
	w := Write{Action: Bookkeeping, Cursors: []Change{{s.ID, p.portable(s)}}}
	switch {
	case p.needsTranslation(s):
		w.Message, w.Server = "source server changed; continuing by commit time", p.facts.End.ServerUUID
	case p.onOtherServer(s):
		w.Message = FailoverMessage
	}
	w.Failover = w.Message != ""
	return w
}

// enter moves the record of s to a numbering of the configured tables. Progress
// inside a transaction does not carry over from other tables.
func (p *planner) enter(s *subscription, r *meta.Record, numbering int64) {
	if c := &r.Cursor; p.captureChanged(s) {
		if c.Progress, c.Open = 0, (event.GTID{}); c.Done != nil {
			c.Done = &event.Done{GTIDs: c.Done.GTIDs}
		}
		if e := c.Position.Fingerprint.Errant; e != nil { // they were harmless only to the former tables
			p.forgiveUnread(&c.Position, e.Harmless)
		}
	}
	r.Numbering, r.Skips = meta.Numbering{ID: numbering, Capture: p.settings.Capture}, p.Skips
}
