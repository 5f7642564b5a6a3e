package servers

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/connector/binlog"
	"github.com/binlogmq/binlogmq/connector/internal/diagnose"
	"github.com/binlogmq/binlogmq/connector/internal/dial"
	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/tablefilter"
)

// List is the listed servers of one destination. It is safe for concurrent use.
type List struct {
	Addresses []string
	Tables    *tablefilter.Filter // the captured tables
	Selector  *Selector
	Dialer    *dial.Dialer
	Positions *position.Inspector
	Diag      *diagnose.Diagnoser
	Log       *slog.Logger

	fullImageAt atomic.Pointer[time.Time] // of the last session, if its server had binlog_row_image=FULL
	inUTC       atomic.Bool               // the server of the last session
}

// SawFullImage reports whether the last session is younger than age, and showed binlog_row_image=FULL.
func (l *List) SawFullImage(age time.Duration) bool {
	at := l.fullImageAt.Load()
	return at != nil && time.Since(*at) < age
}

// SawUTC reports whether the server of the last session has the time zone UTC.
func (l *List) SawUTC() bool { return l.inUTC.Load() }

func (l *List) noteSettings(sv *source.Server) {
	zone := sv.Vars["time_zone"]
	if zone == "SYSTEM" {
		zone = sv.Vars["system_time_zone"]
	}
	l.inUTC.Store(zone == "UTC" || zone == "+00:00")

	var at *time.Time
	if sv.Vars["binlog_row_image"] == "FULL" {
		at = new(time.Now())
	}
	l.fullImageAt.Store(at)
}

func (l *List) tables(sv *source.Server) *tablefilter.Filter { return l.Tables.For(sv.Caseless()) }

// Connect opens a session on the server that the destination reads, or should.
func (l *List) Connect(ctx context.Context) (*source.SQLSession, *source.Server, error) {
	return l.ConnectFor(ctx, event.Position{})
}

// ConnectFor prefers the current server, or at first the one of pos or of the saved
// cursors. If that does not answer, it takes the best of the others. After a semi-synchronous
// primary, it takes only a server that has no uncommitted transactions, or else fails.
func (l *List) ConnectFor(ctx context.Context, pos event.Position) (*source.SQLSession, *source.Server, error) {
	s, sv, err := l.connectFor(ctx, pos)
	if ctx.Err() == nil {
		l.Selector.noteWait(err)
	}
	return s, sv, err
}

func (l *List) connectFor(ctx context.Context, pos event.Position) (*source.SQLSession, *source.Server, error) {
	former := l.formerPrimary()
	restricted := former != Primary{}
	wanted := l.Selector.chosen()
	if wanted.uuid == "" {
		pos = l.Selector.OrSaved(ctx, pos)
		wanted.uuid = pos.ServerUUID
	}
	isSafe := func(c candidate) bool {
		if !restricted {
			return true
		}
		if !former.is(c.sv) { // the usual case must not read the store
			pos = l.Selector.OrSaved(ctx, pos)
		}
		return l.decides(ctx, former, c, &pos)
	}
	addresses := l.Addresses
	if i := slices.Index(addresses, wanted.address); i > 0 {
		addresses = slices.Concat(addresses[i:i+1], addresses[:i], addresses[i+1:])
	}
	isWanted := func(sv *source.Server) bool { return wanted.uuid == "" || sv.WasNamed(wanted.uuid) }
	var others []candidate
	var errs []error
	defer func() {
		for _, other := range others {
			other.s.Close()
		}
	}()
	for _, addr := range addresses {
		s, sv, err := l.connectAt(ctx, addr, isWanted)
		switch {
		case ctx.Err() != nil:
			s.Close()
			return nil, nil, ctx.Err()
		case err != nil:
			errs = append(errs, err)
		case isWanted(sv) && isSafe(candidate{s: s, sv: sv}):
			l.Selector.choose(addr, sv.UUID)
			l.noteSettings(sv)
			return s, sv, nil
		default:
			others = append(others, candidate{s: s, sv: sv})
		}
	}
	if len(others) == 0 {
		return nil, nil, l.unreachable(errs)
	}
	pos = l.Selector.OrSaved(ctx, pos)
	eligible := others
	if restricted {
		var wait error
		eligible, wait = l.eligible(ctx, former, others, wanted.uuid, pos)
		if wait != nil {
			l.Log.Debug("no writable server can be read", "error", errors.Join(errs...))
			return nil, nil, wait
		}
	}
	best := eligible[l.best(ctx, eligible, pos)]
	others = slices.DeleteFunc(others, func(c candidate) bool { return c.s == best.s })
	l.Diag.LearnServer(best.sv)
	l.noteSettings(best.sv)
	if best.holds {
		l.Selector.choose(best.s.Address, best.sv.UUID)
	}
	return best.s, best.sv, nil
}

// connectAt opens a session on a server that logs row changes.
func (l *List) connectAt(ctx context.Context, addr string, wanted func(*source.Server) bool) (*source.SQLSession, *source.Server, error) {
	s, sv, err := l.Dialer.Until(ctx, addr, wanted)
	if err != nil {
		return nil, nil, err
	}
	l.Diag.LearnAccount(ctx, s)
	l.Diag.LearnServer(sv)
	if err := l.Diag.CheckLogging(sv); err != nil {
		s.Close()
		return nil, nil, l.OutageIfBinlogOff(err)
	}
	// A running stream can do without the lock, and its Watcher decides when to leave.
	if len(l.Addresses) > 1 && !l.Selector.streams(sv.UUID) {
		if err := s.CheckBinlogLock(ctx, sv); err != nil {
			s.Close()
			return nil, nil, err
		}
	}
	return s, sv, nil
}

// candidate is a server that could take the place of the one that was read.
type candidate struct {
	s     *source.SQLSession
	sv    *source.Server
	holds bool // its GTIDs include the position
}

// best returns the index of the first candidate that has the position and gets new
// transactions, or else of the one that comes closest.
func (l *List) best(ctx context.Context, candidates []candidate, pos event.Position) (best int) {
	top := -1
	for i := range candidates {
		o, err := l.Observe(ctx, candidates[i].s, candidates[i].sv)
		if err != nil {
			continue
		}
		log := l.Positions.On(candidates[i].s, candidates[i].sv)
		excused, _ := log.Excused(ctx, &pos, o.Executed) // the check of the position reports an error
		candidates[i].holds = !pos.GTIDs.IsEmpty() && !o.Server.NumbersLocally() && o.hasBut(pos.GTIDs, excused)
		rank := 0
		if candidates[i].holds {
			rank += 2
			// A fresh copy has executed the backlog, but cannot send it.
			if len(candidates) > 1 && log.CanResume(ctx, pos) == nil {
				rank += 2
			}
		}
		if o.live() {
			rank++
		}
		if rank > top {
			best, top = i, rank
		}
	}
	return best
}

// unreachable returns the error for a source without a usable address. It is permanent
// only if each error is.
func (l *List) unreachable(errs []error) error {
	if len(errs) == 1 {
		return errs[0]
	}
	for _, err := range errs {
		if !binlog.IsStop(l.Diag.Classify(err)) {
			return diagnose.Outage(errs)
		}
	}
	return errors.Join(errs...)
}
