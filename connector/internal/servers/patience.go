package servers

import (
	"context"
	"errors"
	"strings"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/dial"
	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// attemptsWhileBehind is how often servers may lack published transactions without
// catching up. A promoted replica may need a moment.
const attemptsWhileBehind = 6

// Patience asks the listed servers for a position that one of them lacks, until [decide]
// finds it or shows that it is lost. It is not safe for concurrent use.
type Patience struct {
	list      *List
	secondary bool
	attempts  int
	last      map[string]Observation // by address
}

// Patience returns a Patience for one reader or lookup. A secondary reader shares the ordinals
// of the primary one, so it stops with event.ErrAnotherServer instead of moving alone.
func (l *List) Patience(secondary bool) *Patience {
	return &Patience{list: l, secondary: secondary, last: map[string]Observation{}}
}

// CanResume is [Patience.Judge] for a check, which asks once and chooses no server.
func (l *List) CanResume(ctx context.Context, s *source.SQLSession, sv *source.Server, pos event.Position) error {
	log := l.Positions.On(s, sv)
	err := log.CanResume(ctx, pos)
	if err == nil {
		err = log.CheckBacklog(ctx, pos)
	}
	if !position.IsLost(err) {
		return err
	}
	switch best := l.Patience(false).ask(ctx, s, sv, pos, err); best.prospect {
	case has:
		return nil
	case lacks, behind:
		return err
	default:
		return best.waiting(problemOf(s, err))
	}
}

// Judge takes the result of checking pos on the server of s. It returns err, or an error to
// retry if the position may yet be found.
func (p *Patience) Judge(ctx context.Context, s *source.SQLSession, sv *source.Server, pos *event.Position, err error) error {
	if err == nil {
		p.attempts = 0
	}
	if !position.IsLost(err) {
		return err
	}
	best, problem := p.ask(ctx, s, sv, *pos, err), problemOf(s, err)
	switch best.prospect {
	case has:
		p.list.Selector.seek(*pos)
		p.list.Selector.choose(best.address, best.uuid)
		problem += "; continuing on " + best.address
		if p.secondary {
			stop := p.list.Diag.Fatal(errcode.Of(err), problem, "none is needed: `binlogmq run` moves its saved positions", nil)
			return diagnose.WithClass(stop, event.ErrAnotherServer)
		}
		return errors.New(problem)
	case lacks:
		return err
	case behind:
		if p.attempts++; p.attempts > attemptsWhileBehind {
			return err
		}
	default:
		p.attempts = 0
	}
	return best.waiting(problem)
}

// problemOf describes a loss without its code and remedy, which do not apply yet.
func problemOf(s *source.SQLSession, lost error) string {
	stop, _ := errors.AsType[*binlog.StopError](lost)
	return s.Address + ": " + stop.Problem
}

// ask returns the deciding answer for a position that the server of s lacks.
func (p *Patience) ask(ctx context.Context, s *source.SQLSession, sv *source.Server, pos event.Position, lost error) answer {
	current := answer{choice{s.Address, sv.UUID}, lacks}
	if position.IsBehind(lost) {
		current.prospect = behind
		if o, err := p.list.Observe(ctx, s, sv); err == nil {
			current.prospect = p.progress(&o, pos.GTIDs, pos.ServerUUID)
		} else if source.ErrorCode(err) == 0 { // it may be catching up
			current.prospect = silent
		}
	}
	forked := !sv.ReadOnly() && errors.Is(lost, event.ErrNoPosition)
	if errcode.CureOf(lost) == errcode.Earliest {
		// The server has purged only its own transactions, which a silent server need never have had.
		// Waiting is better than skipping them only while nothing new can arrive here.
		o, err := p.list.Observe(ctx, s, sv)
		forked = err == nil && o.live()
		if sv.ReadOnly() { // it was not promoted, so the others need not have them
			lost = event.ErrPurged
		}
	}
	var others []answer
	for _, address := range p.list.Addresses {
		if address == s.Address {
			continue
		}
		other := answer{choice{address: address}, silent}
		if session, server, err := p.list.Dialer.Until(ctx, address, dial.AnyServer); err == nil {
			other.uuid, other.prospect = server.UUID, p.prospectOf(ctx, session, server, pos, lost)
			session.Close()
		}
		if others = append(others, other); other.prospect == has {
			break
		}
	}
	return decide(current, others, forked)
}

// prospectOf asks another server than the one that has reported the loss.
func (p *Patience) prospectOf(ctx context.Context, s *source.SQLSession, sv *source.Server, pos event.Position, lost error) prospect {
	if p.list.Diag.CheckLogging(sv) != nil {
		return lacks
	}
	log := p.list.Positions.On(s, sv)
	err := log.CanResume(ctx, pos)
	permanent := binlog.IsStop(err)
	o, observeErr := p.list.Observe(ctx, s, sv)
	switch gap := position.Gap(lost); {
	case permanent && !position.IsBehind(err):
		return lacks
	case observeErr != nil, err != nil && !permanent:
		return silent
	case errors.Is(lost, event.ErrUnlogged) && !o.has(gap):
		// A loaded dump never replicates, and moving away would hide it.
		if origin, _, _ := strings.Cut(gap.Subtract(o.Executed).String(), ":"); !mentions(o.Executed, origin) {
			return lacks
		}
		return p.progress(&o, pos.GTIDs.Union(gap), pos.ServerUUID)
	case err != nil, !gap.IsEmpty() && gap.Intersect(o.Executed).IsEmpty():
		return p.progress(&o, pos.GTIDs.Union(gap), pos.ServerUUID)
	}
	// All sinks move together, so the server also needs what the others have published.
	saved := p.list.Selector.OrSaved(ctx, event.Position{})
	if saved.ServerUUID == "" || pos.Reached(&saved) {
		return has
	}
	switch err := log.CanResume(ctx, saved); {
	case position.IsBehind(err):
		return outdated
	case err != nil && !binlog.IsStop(err):
		return silent
	}
	return has
}

// progress returns the prospect of a server that lacks transactions from the server origin.
func (p *Patience) progress(o *Observation, needed event.GTIDSet, origin string) prospect {
	last, seen := p.last[o.address]
	p.last[o.address] = *o
	// Without a receiver, the delay is unknown, but the relay log is finite.
	delay, known := o.Replica.Delay()
	drains := !known && !o.Replicating() && seen && !o.sameEnd(&last)
	if o.mayGetFromGroup(needed, origin) || o.Replica.Applying() && (delay > 0 || drains) {
		return catchingUp
	}
	return behind
}
