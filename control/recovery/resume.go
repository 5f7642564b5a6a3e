package recovery

import (
	"errors"
	"slices"

	"github.com/binlogmq/binlogmq/connector/snapshot"
	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/meta"
)

// resumption is a choice that moves cursors to one end of the binlog. An operator makes it for
// one stop, and on_lost_position for every lost position.
type resumption struct {
	choice string // Snapshot, FromEarliest, FromLatest or Reconciled
	subs   []*subscription
	to     event.Position
	code   errcode.Code // of the stop

	allStopped bool // the stop concerns the whole destination, so nobody else uses the schema history
	omits      bool // FromEarliest leaves out the acknowledged transactions, if GTIDs identify them
}

// target returns where a choice resumes. It is empty if that is not known.
func (p *planner) target(choice string) event.Position {
	at := p.facts.Earliest
	if choice == Snapshot || choice == FromLatest {
		at = p.facts.End
	}
	if at == nil {
		return event.Position{}
	}
	return *at
}

// resume returns the write of a resumption.
func (p *planner) resume(r resumption) Write {
	purged := r.code.Kind() == errcode.KindPurge
	otherBinlog := r.code.Kind() == errcode.KindOtherBinlog
	everyone := p.everyone(r.subs)
	omits := r.omits && r.choice == FromEarliest

	w := newMove(r.subs)
	w.Server = r.to.ServerUUID
	w.Drift.Cause = lostCause(r.code)
	for _, s := range r.subs {
		if omits {
			if record := p.afterAcknowledged(s, purged); record != nil {
				w.addCursor(s.ID, record)
				continue
			}
		}
		p.move(&w, s, r.to, Reconcile{Enabled: r.choice == Reconciled})
	}

	needsSkips := omits && (purged || slices.ContainsFunc(r.subs, p.keepsGTIDs))
	w.ForgetSkips = len(p.Skips) > 0 && !needsSkips && (everyone || p.firstAfterReset(r))

	// Other subscriptions that are reading need the definitions, and keep them current.
	outdated := otherBinlog || r.choice == Snapshot || r.code == errcode.SourceUnloggedTransactions
	w.ForgetHistory = outdated && (r.allStopped || everyone)

	if r.choice == Snapshot {
		w.Snapshot = snapshot.ReasonLost
		w.Recipients = p.recipients(r.subs)
	} else { // it creates the cursors of new sinks, which are still due their first snapshot
		w.InitialSnapshot = r.code != errcode.SinkStateLost && slices.ContainsFunc(r.subs, (*subscription).IsNew)
	}
	return w
}

// firstAfterReset reports whether the binlog was reset, and nobody has read the new one yet.
// All saved skips then name transactions of the old binlog, whose offsets and GTIDs the new one reuses.
//
// Any cursor's skips apply to all. So if sinks a and b recover one at a time, the skips of both
// must go when a does. By the time of b, they may include some of the new binlog.
func (p *planner) firstAfterReset(r resumption) bool {
	reset := func(s *subscription) bool {
		stopped := r.code.Kind() == errcode.KindOtherBinlog && slices.Contains(r.subs, s)
		lost := stopped || errors.Is(p.facts.Positions[s.ID.Client], event.ErrNoPosition)
		return lost && s.HasPosition() && !p.keepsGTIDs(s)
	}
	reads := func(s *subscription) bool { return s.Attached && s.Role != state.Removed && !reset(s) }
	return slices.ContainsFunc(p.Subscriptions, reset) && !slices.ContainsFunc(p.Subscriptions, reads)
}

// keepsGTIDs reports whether the GTIDs of a cursor that the source never had still identify
// transactions. That needs another MySQL server: a binlog reset reuses GTIDs, and diverged
// MariaDB servers number transactions alike.
func (p *planner) keepsGTIDs(s *subscription) bool {
	end := p.facts.End
	return end != nil && s.HasPosition() && !byFile(s) && s.Record.Cursor.Position.ServerUUID != end.ServerUUID && !end.GTIDs.IsMariaDB()
}

// afterAcknowledged returns the record of s at the start of the binlog, from where it does not
// repeat what it has acknowledged. It returns nil if no GTIDs identify that.
func (p *planner) afterAcknowledged(s *subscription, purged bool) *meta.Record {
	if p.facts.End == nil || !s.HasPosition() || byFile(s) {
		return nil
	}
	if purged {
		s = p.withoutErrant(s)
	} else if !p.keepsGTIDs(s) {
		return nil
	}
	at := s.Record.Cursor.Position
	base, done := at.GTIDs, p.progressOf(s)
	if !purged { // the server may assign the GTIDs that it lacks again
		has := p.facts.End.GTIDs
		base = base.Intersect(has)
		done.whole = done.whole.Intersect(has)
		done.parts = slices.DeleteFunc(done.parts, func(part event.Part) bool { return !has.Contains(part.GTID) })
	}
	base = base.Union(p.target(FromEarliest).GTIDs)
	if base.IsEmpty() { // an empty set is not a position
		return nil
	}
	r := p.rebased(s, base, done)
	r.Cursor.Position.Fingerprint = event.Fingerprint{Errant: at.Fingerprint.Errant} // the rest describes the lost history
	return r
}

// everyone reports whether no other subscription has a position.
func (p *planner) everyone(subs []*subscription) bool {
	return !slices.ContainsFunc(p.Subscriptions, func(s *subscription) bool { return s.HasPosition() && !slices.Contains(subs, s) })
}

// recipients returns those of a snapshot for subs, or nil for all. A subscription with a corrupt
// cursor gets only the snapshot that an operator chooses for it (I14: sinks are independent).
func (p *planner) recipients(subs []*subscription) (clients []string) {
	undecided := slices.ContainsFunc(p.Subscriptions, func(s *subscription) bool { return s.Err != nil && !slices.Contains(subs, s) })
	if p.everyone(subs) && !undecided {
		return nil
	}
	for _, s := range subs {
		clients = append(clients, s.ID.Client)
	}
	return clients
}
