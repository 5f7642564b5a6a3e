package recovery

import (
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/bridge"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

func (p *planner) output(s *subscription) SinkSettings { return p.settings.Outputs[s.Name()] }

// unclean reports whether the broker may hold messages after the sink's cursor.
func unclean(s *subscription) bool {
	return s.State != nil && !s.State.Clean && s.State.Fingerprint != bridge.MovedFingerprint
}

// unfinished reports whether the sink must send those messages again unchanged, so
// that the broker recognizes them (I5: a replay gives the same sequences).
func (p *planner) unfinished(s *subscription) bool {
	if !unclean(s) || s.Recipe == nil {
		return false
	}
	if sink := p.settings.FindSink(s.Name()); sink != nil {
		previous, err := factory.PreviousSink(sink, s.Recipe)
		return err == nil && factory.ExactlyOnce(previous)
	}
	return false
}

func (p *planner) outputChanged(s *subscription) bool {
	now := p.output(s).Fingerprint
	return now != "" && now != s.State.Fingerprint
}

func (p *planner) captureChanged(s *subscription) bool {
	return s.Capture != "" && s.Capture != p.settings.Capture
}

func insideTransaction(s *subscription) bool {
	c := &s.Record.Cursor
	return c.Progress > 0 && !s.InChunk || c.Done != nil && len(c.Done.Parts) > 0
}

// replayIfChanged plans for a sink that keeps its ordinals.
func (p *planner) replayIfChanged(s *subscription) Step {
	switch {
	case !p.unfinished(s):
		return nil
	case p.outputChanged(s), s.Recipe.Rules.IsEarlier():
		return p.replay(s)
	case !p.facts.Partitions || len(s.State.Partitions) == 0:
		return nil
	}
	step, err := p.answer(Ask{Question: Question{Grown, s.ID.Client}, State: s.Record.Cursor.State})
	switch {
	case errors.Is(err, ErrGrown):
		return p.replay(s)
	case err != nil:
		return Stop{err}
	}
	return step
}

func (p *planner) replay(s *subscription) Step {
	switch err, tried := p.facts.Answers[Question{Replayed, s.ID.Client}]; {
	case !tried:
		return Replay{s.ID.Client, s, p.unfinished(s), p.outputChanged(s)}
	case err != nil:
		return Stop{err}
	case p.unfinished(s):
		return Stop{errcode.EngineReplayIncomplete.Errorf("the replay of %s with its previous settings did not finish", s.ID)}
	}
	return stopInsideTransaction(s)
}

func stopInsideTransaction(s *subscription) Step {
	return Stop{errcode.EngineCaptureChanged.Errorf("tables or system_versioned changed while %s is inside a transaction that it cannot finish", s.ID).
		WithFix("restore both, and exclude the table in the sink's own tables")}
}

// finishOldNumbering plans what a sink must do before its ordinals change.
func (p *planner) finishOldNumbering(s *subscription) Step {
	if s.Role == state.Client || s.State == nil {
		return nil // it may get the start of a transaction again
	}
	if s.State.Fingerprint == bridge.MovedFingerprint {
		// A message names its row by its index among the captured ones.
		if s.State.Reconciling != nil && p.captureChanged(s) {
			return Stop{errcode.EngineCaptureChanged.Errorf("tables or system_versioned changed before %s has compared its topics with the binlog", s.ID).
				WithFix("restore both until it has caught up")}
		}
		return nil
	}
	c := &s.Record.Cursor
	moved, unfinished := p.onOtherServer(s), p.unfinished(s)
	repeatable := !moved && !s.Record.Numbering.Unrepeatable
	splits := insideTransaction(s) && p.captureChanged(s) // its progress counts other rows
	switch {
	case repeatable && s.Recipe != nil && (unfinished || splits):
		return p.replay(s)
	case splits && moved && !unclean(s) && (c.Progress == 0 || !c.Open.IsZero()): // it can finish on this server
		return p.followServer(s)
	case splits:
		return stopInsideTransaction(s)
	case moved && c.Progress > 0 && !s.InChunk && c.Open.IsZero() && !byFile(s):
		return Stop{errcode.EngineFailoverAmbiguous.Errorf("%s is inside a transaction with an unknown GTID, and %s", s.ID, p.serverChange(s))}
	case unfinished && moved && p.outputChanged(s):
		return Stop{errcode.EngineReplayImpossible.Errorf("%s: %s: %w", s.ID, p.serverChange(s), bridge.ErrUnfinished).
			WithFix("run the previous configuration until a graceful shutdown")}
	case unfinished && moved && !identifiable(s) && !p.output(s).Transactional:
		return Stop{errcode.EngineFailoverAmbiguous.Errorf("%s may have published messages after its saved position that cannot be recognized, and %s", s.ID, p.serverChange(s))}
	case unfinished && !repeatable && (p.outputChanged(s) || !moved && !identifiable(s)):
		return Stop{errcode.EngineReplayImpossible.Errorf("%s may have published messages after its saved position, and the snapshot rows among them are no longer saved", s.ID)}
	case repeatable || !unclean(s) || !p.output(s).Transactional:
		return nil
	}
	// Only the old numbering could reproduce the order of committed messages.
	step, err := p.answer(Ask{Question: Question{Settled, s.ID.Client}, State: c.State})
	if err != nil && moved {
		err = fmt.Errorf("%s, which may order transactions differently: %w", p.serverChange(s), err)
	}
	if err != nil {
		return Stop{errcode.EngineFailoverAmbiguous.Wrap(fmt.Errorf("%s: %w", s.ID, err))}
	}
	return step
}

func (p *planner) serverChange(s *subscription) string {
	return "the source server changed from " + s.Record.Cursor.Position.ServerUUID + " to " + p.facts.End.ServerUUID
}
