package executor

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"github.com/binlogmq/binlogmq/connector"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
)

// optionalTimeout limits a question whose answer recovery can do without.
const optionalTimeout = 10 * time.Second

func (x *Executor) ask(ctx context.Context, ask recovery.Ask, facts *recovery.Facts) error {
	var answer error
	switch ask.Kind {
	case recovery.End:
		end, err := x.Source.End(ctx)
		if err == nil && facts.Lost != nil { // cursors may move there
			end = x.Source.Fingerprint(ctx, end)
		}
		facts.SetEnd(end)
		return err
	case recovery.Earliest:
		limited, cancel := context.WithTimeout(ctx, optionalTimeout)
		defer cancel()
		first, _ := x.Source.Earliest(limited) // the reader reports a source that does not answer
		facts.Earliest = &first
		return ctx.Err()
	case recovery.Start:
		start, err := x.start(ctx)
		facts.Start = &start
		if !errors.Is(err, event.ErrPurged) {
			return err
		}
		answer = err
	case recovery.Preceded:
		return x.askPredecessor(ctx, facts, leaseExpiry(x.Settings().Global))
	case recovery.Tables:
		tables, err := x.Source.Tables(ctx, math.MaxInt32)
		if err != nil {
			return err
		}
		if x.History != nil {
			if err := x.History.Load(ctx); err != nil {
				return err
			}
		}
		facts.Tables = &tables
		facts.History = x.History
		facts.Columns, err = factory.UndefinedCopies(ctx, x.Source, x.History)
		return err
	case recovery.Positions:
		saved, err := x.Load(ctx)
		if err == nil {
			x.probe(ctx, saved, facts, func(s *state.Subscription) bool { return ask.Client == "" || s.ID.Client == ask.Client })
		}
		return errors.Join(err, ctx.Err())
	case recovery.Holds:
		if answer = x.holds(ctx, ask, facts); answer != nil || len(x.Config.Source.Address) > 1 {
			facts.End, facts.Earliest = nil, nil // it has waited for the missing transactions, or may have chosen another server
		}
	case recovery.Elsewhere:
		answer = x.Source.FindPosition(ctx, ask.Position)
		facts.End, facts.Earliest = nil, nil
	case recovery.Generated:
		stops, err := x.UndecidedColumns(ctx, ask.Client, factory.MaxNamedTables)
		if err != nil {
			return err
		}
		answer = cmp.Or(stops...)
	case recovery.RewindStart, recovery.RewindEnd:
		facts.Translated[ask.Question], answer = x.translate(ctx, ask.Position, facts.End.ServerUUID)
	default:
		if x.AskBroker != nil {
			answer = x.AskBroker(ctx, ask)
		}
	}
	facts.Answers[ask.Question] = answer
	return ctx.Err()
}

// UndecidedColumns is [factory.UndecidedColumns] for a subscription.
func (x *Executor) UndecidedColumns(ctx context.Context, client string, maxTables int) (stops []error, err error) {
	saved, err := x.Load(ctx)
	if err != nil {
		return nil, err
	}
	d, sub := x.Settings().Destination, saved.Find(client)
	s := d.FindSink(sub.Name())
	if s == nil || !sub.LastRules().RemovesLess() {
		return nil, nil
	}
	return factory.UndecidedColumns(ctx, x.Source, d, s, sub.LastRecipe(), maxTables)
}

// holds asks whether the source continues the history of cursors from another server.
func (x *Executor) holds(ctx context.Context, ask recovery.Ask, facts *recovery.Facts) error {
	if !ask.GTIDs.IsEmpty() {
		if err := x.Source.Holds(ctx, ask.GTIDs); err != nil {
			return err
		}
	}
	facts.Omitted, facts.Regained = event.GTIDSet{}, event.GTIDSet{}
	for _, cursor := range ask.Cursors {
		at, err := x.Source.Translate(ctx, cursor)
		if err != nil {
			return err
		}
		if !cursor.Position.GTIDs.IsEmpty() {
			before, after := cursor.Position.Fingerprint.Errant.Copy().Omitted, at.Fingerprint.Errant.Copy().Omitted
			facts.Omitted = facts.Omitted.Union(after.Subtract(before))
			facts.Regained = facts.Regained.Union(before.Subtract(after))
			continue
		}
		if facts.Translated[ask.Question] = at; at.ServerUUID != facts.End.ServerUUID {
			facts.End, facts.Earliest = nil, nil
		}
	}
	return nil
}

// translate finds a position without GTIDs on a server, or for an empty one the start of its binlog.
func (x *Executor) translate(ctx context.Context, from event.Position, server string) (at event.Position, err error) {
	if state.IsEmpty(from) {
		at, err = x.Source.Earliest(ctx)
	} else {
		at, err = x.Source.Translate(ctx, event.Cursor{Position: from})
	}
	if err == nil && at.ServerUUID != server {
		err = event.ErrAnotherServer
	}
	return at, err
}

// probe asks once whether each selected cursor can resume. It reports
// false if the source does not answer, and returns the checks that failed for another reason.
func (x *Executor) probe(ctx context.Context, saved *state.Saved, facts *recovery.Facts, selected func(*state.Subscription) bool) (reachable bool, unsure map[string]error) {
	facts.Positions, unsure = map[string]error{}, map[string]error{}
	for _, s := range saved.Subscriptions {
		if _, running := facts.InUse[s.ID.Client]; running || !s.HasPosition() || !selected(s) {
			continue
		}
		reachable, err := x.Source.CheckPosition(ctx, s.Record.Cursor.Position)
		switch permanent := connector.IsStop(err); {
		case !reachable:
			return false, unsure
		case permanent:
			facts.Positions[s.ID.Client] = err
		case err != nil:
			unsure[s.ID.Client] = err
		}
	}
	return true, unsure
}

// Survey is the saved state with the facts that a rehearsal needs.
type Survey struct {
	Saved     *state.Saved
	Facts     *recovery.Facts
	Reachable bool             // the source answered
	Unsure    map[string]error // positions that could not be checked, by client ID
	Diverged  error            // the stream runs, but misses the transactions of another server
}

// Survey reads the state and asks the source, without waiting for one that is down.
func (x *Executor) Survey(ctx context.Context) (s Survey, err error) {
	s.Facts = &recovery.Facts{End: new(event.Position), Earliest: new(event.Position), Positions: map[string]error{}}
	if s.Saved, err = x.load(ctx, s.Facts); err != nil {
		return s, err
	}
	brief, cancel := context.WithTimeout(ctx, 3*optionalTimeout)
	defer cancel()
	if s.Reachable, _ = x.Source.CheckPosition(brief, event.Position{}); s.Reachable {
		*s.Facts.End, _ = x.Source.End(brief) // they stay empty after an error
		*s.Facts.Earliest, _ = x.Source.Earliest(brief)
		patient, cancel := silence.Limit(ctx, 3*optionalTimeout) // checking a position may search the binlog
		defer cancel()
		s.Reachable, s.Unsure = x.probe(patient, s.Saved, s.Facts, func(sub *state.Subscription) bool { return sub.Role != state.Removed })
	}
	if s.Saved.NeverRan() && !state.IsEmpty(*s.Facts.End) {
		if err := x.askPredecessor(ctx, s.Facts, 0); err != nil {
			return s, err
		}
	}
	for _, sub := range s.Saved.Subscriptions {
		if s.Reachable && sub.LastRules().RemovesLess() { // after an error, a rehearsal assumes that all is well
			_ = x.ask(ctx, recovery.Ask{Kind: recovery.Generated, Client: sub.ID.Client}, s.Facts)
		}
	}
	if d := x.Selector.Divergence(); d != nil {
		s.Facts.Rival, s.Diverged = &d.End, d.Err
	}
	s.Facts.Start = &event.Cursor{Position: event.Position{File: "start"}}
	return s, nil
}

// Rehearse returns how a start would end. It changes nothing but s.
func (x *Executor) Rehearse(s Survey) []recovery.Outcome {
	return recovery.Rehearse(s.Saved, x.Settings(), s.Facts)
}

// AddedTables returns the tables that were added to these sinks. It changes nothing.
func (x *Executor) AddedTables(ctx context.Context, sinks ...string) ([]recovery.Addition, error) {
	saved, err := x.Load(ctx)
	for facts := new(recovery.Facts); err == nil; {
		additions, ask := recovery.AddedTables(saved, x.Settings(), facts, sinks)
		if ask == nil {
			return additions, nil
		}
		err = x.ask(ctx, *ask, facts)
	}
	return nil, err
}
