package recovery

import (
	"errors"
	"slices"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// purged reports whether changes after a position are known to be gone.
func (p *planner) purged(at event.Position) bool {
	switch first := p.facts.Earliest; {
	case first == nil:
		return false
	case at.GTIDs.IsEmpty():
		return at.ServerUUID == first.ServerUUID && event.FileNumber(at.File) < event.FileNumber(first.File)
	case first.GTIDs.IsMariaDB():
		return at.GTIDs.Behind(first.GTIDs)
	case at.ServerUUID != first.ServerUUID: // it takes back the omitted transactions that the server has
		return !at.GTIDs.Union(at.Fingerprint.Errant.Copy().Omitted).ContainsSet(first.GTIDs)
	default:
		return !at.GTIDs.ContainsSet(first.GTIDs)
	}
}

// loss returns why the subscription cannot resume at its position, or nil.
func (p *planner) loss(s *subscription) error {
	at := s.Record.Cursor.Position
	explained := p.facts.Answers[Question{Elsewhere, s.ID.Client}]
	switch err := p.facts.Positions[s.ID.Client]; {
	case err != nil:
		return err
	case p.purged(at) && errcode.CureOf(explained) == errcode.Earliest:
		return explained
	case p.purged(at):
		return errcode.SourceBinlogPurged.Errorf("%s is at %s: %w", s.ID, state.PositionText(at), event.ErrPurged)
	}
	return nil
}

// unproven reports whether another listed server may have the position of s. Facts.Positions
// is about all servers, but Facts.Earliest only about the current one.
func (p *planner) unproven(s *subscription) bool {
	return len(p.settings.Source.Address) > 1 && p.facts.Positions[s.ID.Client] == nil
}

// askElsewhere looks for a purged position on the other listed servers. After a change of
// server, the answer also shows whether only that server's own transactions are missing.
func (p *planner) askElsewhere(s *subscription) Step {
	unexplained := p.facts.Positions == nil && p.onOtherServer(s) && s.Record.Cursor.Position.GTIDs.IsMySQL()
	if !p.unproven(s) && !unexplained {
		return nil
	}
	step, err := p.answer(Ask{Question: Question{Elsewhere, s.ID.Client}, Position: s.Record.Cursor.Position})
	if err != nil && !PositionLost(err) {
		return Stop{err}
	}
	return step
}

// missedNothing reports whether s had acknowledged all that was purged, on the
// server that it read before.
func (p *planner) missedNothing(s *subscription, why error) bool {
	if !s.HasPosition() || byFile(s) {
		return false
	}
	done := p.progressOf(s).whole
	return errors.Is(why, event.ErrPurged) && p.purged(s.Record.Cursor.Position) && !p.purged(event.Position{GTIDs: done})
}

// handleLoss stops one subscription, or lets it continue if the loss or on_lost_position allows that.
func (p *planner) handleLoss(s *subscription, why error) Step {
	if SkipsErrant(p.settings.Destination, why) {
		return p.skipErrant([]*subscription{s}, why)
	}
	return p.answerLoss([]*subscription{s}, why, false)
}

// loseAll handles a binlog that is not the one which the cursors of lost were saved for. The
// other cursors move with them, unless they are from this binlog (I14: sinks are independent):
//
//   - If none of lost is in the current numbering, the cursors of that numbering stay.
//   - A detached cursor stays if this server has its position. An operator may have moved it there.
func (p *planner) loseAll(lost []*subscription, why error) Step {
	if !AnswersLoss(p.settings.Destination, why) {
		return Stop{why}
	}
	numberingLost := slices.ContainsFunc(lost, p.current)
	subs := p.all(func(s *subscription) bool { return s.Err == nil && s.HasPosition() && (numberingLost || !p.current(s)) })
	mayStay := func(s *subscription) bool {
		return !s.Attached && !p.onOtherServer(s) && !PositionLost(p.facts.Positions[s.ID.Client])
	}
	if p.facts.Positions == nil && slices.ContainsFunc(subs, mayStay) {
		return Ask{Kind: Positions}
	}
	// A reader can find a loss that the check of a position misses. Its cursor must move then.
	confirmed := slices.ContainsFunc(lost, func(s *subscription) bool { return slices.Contains(subs, s) && !mayStay(s) })
	subs = slices.DeleteFunc(subs, func(s *subscription) bool { return mayStay(s) && (confirmed || !slices.Contains(lost, s)) })
	return p.answerLoss(subs, why, numberingLost)
}

// readerLost handles the lost position with which a reader has failed. A purge
// concerns only the running subscriptions that are before it.
func (p *planner) readerLost() Step {
	why := p.facts.Lost
	switch {
	case why == nil:
		return nil
	case !errors.Is(why, event.ErrPurged):
		reader := p.facts.Returning.Client // "" for the reader that all share
		return p.loseAll(p.all(func(s *subscription) bool { return reader == "" || s.ID.Client == reader }), why)
	case p.facts.Earliest == nil:
		return p.askEarliest()
	case p.facts.Positions == nil:
		return Ask{Kind: Positions}
	}
	skipping := p.all(func(s *subscription) bool { return p.wanted(s) && SkipsErrant(p.settings.Destination, p.loss(s)) })
	if len(skipping) > 0 {
		return p.skipErrant(skipping, why)
	}
	if !AnswersLoss(p.settings.Destination, why) {
		return nil
	}
	lost := p.all(func(s *subscription) bool { return p.wanted(s) && PositionLost(p.loss(s)) && !p.unproven(s) })
	return p.answerLoss(lost, why, false)
}

// AnswersLoss reports whether on_lost_position answers the stop with that error. It answers
// lost positions, and no other stop.
func AnswersLoss(d *config.Destination, err error) bool {
	return PositionLost(err) && d.OnLostPosition != config.LostStop
}

// answerLoss applies the choice that on_lost_position names, or else stops. It differs from an
// operator's choice in two ways. It omits the acknowledged transactions after any loss, not only
// after a purge. And its snapshot requests no repair, so only sinks with auto_repair lose keys.
func (p *planner) answerLoss(subs []*subscription, why error, numberingLost bool) Step {
	if !AnswersLoss(p.settings.Destination, why) {
		return Stop{why}
	}
	if len(subs) == 0 {
		return nil
	}
	if step := p.askEnds(why); step != nil {
		return step
	}
	if step := p.passPurge(subs, why); step != nil {
		return step
	}
	if len(p.Skips) > 0 && p.facts.Positions == nil && !errors.Is(why, event.ErrPurged) { // for firstAfterReset
		return Ask{Kind: Positions}
	}
	choice := p.settings.OnLostPosition
	alone := !p.facts.Reading && len(p.facts.InUse) == 0
	unloggedWhileAlone := alone && errors.Is(why, event.ErrUnlogged)
	w := p.resume(resumption{
		choice: choice, subs: subs, to: p.target(choice), code: lossCode(why),
		allStopped: numberingLost || unloggedWhileAlone, omits: true,
	})
	w.Message = "position lost; applying on_lost_position"
	w.Cause = why
	w.Drift.Detail = "on_lost_position: " + choice
	return w
}

// lossCode returns the code for the kind of a lost position. The error itself may have another, or none.
func lossCode(why error) errcode.Code {
	switch {
	case errors.Is(why, event.ErrUnlogged):
		return errcode.SourceUnloggedTransactions
	case errors.Is(why, event.ErrPurged):
		return errcode.SourceBinlogPurged
	}
	return errcode.SourcePositionLost
}

// askEnds asks for both ends of the binlog. Without them, a loss is a stop.
func (p *planner) askEnds(why error) Step {
	if step := first(p.askEnd, p.askEarliest); step != nil {
		return step
	}
	if state.IsEmpty(*p.facts.Earliest) {
		return Stop{why}
	}
	return nil
}

// passPurge moves those of subs past a purge that have missed nothing.
func (p *planner) passPurge(subs []*subscription, why error) Step {
	w := Write{Action: Bookkeeping, Server: p.facts.End.ServerUUID}
	for _, s := range subs {
		if p.missedNothing(s, why) {
			w.addCursor(s.ID, p.afterAcknowledged(s, true))
		}
	}
	return w.orNil()
}
