package servers

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/connector/internal/position"
	"github.com/binlogmq/binlogmq/connector/internal/source"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// A semi-synchronous primary sends a transaction to all replicas before it commits. If it dies then,
// an asynchronous replica may apply that transaction, and the primary's own crash recovery commits it.
// Yet the replica that gets promoted may never have received it. Only that one shows what the cluster
// has committed. So a destination that has lost such a primary reads a writable server, or waits.

// promoted reports whether the server acts as a primary. Some replicas are writable by mistake, so one
// that still runs an applier counts only once it takes writes of its own. pos is what has been read.
func (o *Observation) promoted(pos *event.Position) bool {
	switch {
	case o.Server.ReadOnly():
		return false
	case !o.Replica.Applying(), pos.Fingerprint.Last.ServerID == o.Server.ID:
		return true
	}
	own, _ := o.writersBeyond(pos.GTIDs, o.Server)
	return own
}

// mayBePromoted also accepts any writable server without GTIDs, because only those show its own writes.
func (o *Observation) mayBePromoted(pos *event.Position) bool {
	writableWithoutGTIDs := !o.Server.GTIDs && !o.Server.ReadOnly()
	return o.promoted(pos) || writableWithoutGTIDs
}

// writersBeyond reports whether the observed server has transactions outside known that sv wrote,
// and any that other servers wrote. On MariaDB, the last one of each domain stands for all.
func (o *Observation) writersBeyond(known event.GTIDSet, sv *source.Server) (bySv, byOthers bool) {
	if !o.Server.MariaDB {
		beyond := o.Executed.Subtract(known)
		own := beyond.From(sv.UUID)
		return !own.IsEmpty(), !own.Equal(beyond)
	}
	beyond := o.Executed.LastOfDomains().Subtract(known)
	if beyond.IsEmpty() {
		return false, false
	}
	gtids := beyond.String()
	own := strings.Count(gtids, fmt.Sprintf("-%d-", sv.ID))
	return own > 0, own <= strings.Count(gtids, ",")
}

// echoes reports whether the server is a replica whose lead may be only what primary has yet to commit.
func (o *Observation) echoes(primary *Observation, pos *event.Position) bool {
	if o.mayBePromoted(pos) {
		return false
	}
	if !o.comparable(primary) {
		return !o.Replicating() // or else it may follow a new primary
	}
	_, byOthers := o.writersBeyond(primary.Executed, primary.Server)
	return !byOthers
}

// decides reports whether the server's commits are those of the cluster, after former was its primary.
func (l *List) decides(ctx context.Context, former Primary, c candidate, pos *event.Position) bool {
	if former.is(c.sv) {
		// Setting read_only waits for all commits, so a planned switchover leaves none in doubt.
		return !c.sv.ReadOnly() || !former.restarted(ctx, c.s)
	}
	if c.sv.ReadOnly() {
		return false
	}
	o, err := l.Observe(ctx, c.s, c.sv)
	return err == nil && o.mayBePromoted(pos)
}

// eligible returns the candidates that cannot make a reader at pos publish what only former has
// logged. If there are none, it returns the error of the wait. wanted is the UUID of the chosen server.
func (l *List) eligible(ctx context.Context, former Primary, all []candidate, wanted string, pos event.Position) ([]candidate, error) {
	pos = l.Selector.orSought(pos)
	var primaries, replicas []candidate
	for _, c := range all {
		switch {
		case !l.decides(ctx, former, c, &pos):
			replicas = append(replicas, c)
		case !former.is(c.sv) || !hangs(ctx, c): // the stream has left it, and would only leave it again
			primaries = append(primaries, c)
		}
	}
	if len(primaries) == 0 {
		replicas = slices.DeleteFunc(replicas, func(c candidate) bool { return !l.isChosenReplica(ctx, former, c, &pos) })
		if len(replicas) == 0 {
			return nil, noPrimary(former, "no listed server has been promoted")
		}
		return replicas, nil
	}
	primary := primaries[l.best(ctx, primaries, pos)]
	isWanted := func(c candidate) bool { return c.sv.WasNamed(wanted) }
	if i := slices.IndexFunc(replicas, isWanted); i >= 0 && former.is(primary.sv) {
		return replicas[i : i+1], nil // nothing has failed over, so there is another reason for the move
	}
	if len(replicas) == 0 || !position.IsLost(l.Positions.On(primary.s, primary.sv).CanResume(ctx, pos)) {
		return []candidate{primary}, nil
	}
	replicas = slices.DeleteFunc(replicas, func(c candidate) bool { return l.Positions.On(c.s, c.sv).CanResume(ctx, pos) != nil })
	if len(replicas) == 0 {
		return []candidate{primary}, nil // Patience decides whether the position is lost
	}
	replicas = slices.DeleteFunc(replicas, func(c candidate) bool { return !l.confirms(ctx, former, primary, c) })
	if len(replicas) == 0 {
		return nil, noPrimary(former, "the writable server "+primary.s.Address+" lacks the position")
	}
	return replicas, nil
}

func hangs(ctx context.Context, c candidate) bool {
	hang, err := c.s.Hang(ctx, c.sv)
	return hang != nil || err != nil
}

// isChosenReplica reports whether the destination is evidently meant to read a replica from now on.
// That replica works, and either former is no longer listed, or it is former with nothing left in doubt.
func (l *List) isChosenReplica(ctx context.Context, former Primary, c candidate, pos *event.Position) bool {
	listed := slices.Contains(l.Addresses, former.Address)
	if listed && !former.is(c.sv) {
		return false
	}
	o, err := l.Observe(ctx, c.s, c.sv)
	if err != nil || !o.Replicating() {
		return false
	}
	allRead := c.sv.HasMySQLGTIDs() && pos.GTIDs.ContainsSet(o.Executed.From(former.UUID))
	return allRead || !former.is(c.sv)
}

// confirms reports whether primary has committed all that replica has from former, or can still get from it.
func (l *List) confirms(ctx context.Context, former Primary, primary, replica candidate) bool {
	if former.is(primary.sv) {
		return true
	}
	r, err := l.Observe(ctx, replica.s, replica.sv)
	if err != nil {
		return false
	}
	p, err := l.Observe(ctx, primary.s, primary.sv) // later, so that it has what the replica got from it
	if err != nil || !p.comparable(&r) {
		return false
	}
	doubtful := r.Executed
	if !r.Server.MariaDB {
		doubtful = doubtful.From(former.UUID)
	}
	mayApplyMore := r.Replica.Applying() && !r.Follows(&p)
	return p.has(doubtful) && !mayApplyMore
}

func noPrimary(former Primary, reason string) error {
	return errcode.SourceAwaitingPrimary.Errorf("waiting for a writable server after the semi-synchronous primary %s: %s, "+
		"and the others may have transactions that never committed", former.Address, reason).
		WithFix("promote a replica, and list it in source.address; to read a replica instead, see binlogmq recover")
}

// formerPrimary returns the primary that restricts the choice of a server, which may be zero.
func (l *List) formerPrimary() Primary {
	mode := l.Dialer.WaitForCommit
	waits := mode == source.WaitAuto || mode == source.WaitAlways
	if known := l.Selector.Primary.get(); waits && known.UUID != "" {
		return known
	}
	return Primary{}
}

// succeeds reports whether other has taken over from current in a planned switchover. current is
// then a replica, which can apply what other has not committed, so the stream must follow.
func (l *List) succeeds(current, other *Observation) bool {
	demoted := l.Selector.Primary.get().Demoted == current.Server.UUID && current.Server.ReadOnly()
	promoted := !other.Server.ReadOnly() && isSemiSync(other.Server)
	return demoted && promoted && current.Follows(other) && current.comparable(other)
}
