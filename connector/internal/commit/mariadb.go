package commit

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/event"
)

const (
	// unacknowledgedGroups is how many groups of transactions MariaDB can have logged without an
	// acknowledgment. One waits for a replica, and the next one waits for it with the binlog locked.
	unacknowledgedGroups = 2

	// rotationTime is how long after a rotation the rotating transaction may not be waiting yet.
	rotationTime = 100 * time.Millisecond
)

// Logged returns MariaDB's GTID state, which includes uncommitted transactions. It does not need the binlog's lock.
func (p *Prover) Logged(ctx context.Context) (event.GTIDSet, error) {
	text, err := p.Query.Value(ctx, "SELECT @@GLOBAL.gtid_binlog_state")
	if err != nil {
		return event.GTIDSet{}, err
	}
	return event.ParseGTIDSet(text)
}

// MariaDB waits until every transaction before pos has committed. It returns how far that is proven
// for the transactions that were logged before the call. The result can be after the binlog's end,
// because a commit that overlaps a rotation sets its offset in the old file, but leaves the new file's name.
//
// MariaDB reports the binlog position of a new read view, which each commit advances. But a rotation
// and a checkpoint event advance it too, even past a transaction that waits for a replica. For example,
// a transaction fills its file, the server rotates, and only then does the transaction begin to
// wait. So with semi-synchronous replication, a view counts only if no session waits afterward, or
// once enough later groups have committed.
func (p *Prover) MariaDB(ctx context.Context, pos event.Position) (proven event.Position, err error) {
	pos.GTIDs = event.GTIDSet{}
	p.views.forget()
	err = p.Poll(ctx, func() (bool, error) {
		now, err := Sample(ctx, p.Query, p.Server)
		if err != nil {
			return false, err
		}
		proven = now.View
		if now.SemiSync && p.Server.AfterSync {
			proven = p.views.add(now, time.Now())
		}
		return proven.Reached(&pos), nil
	})
	return proven, err
}

// views decides which of MariaDB's views are proof. It does no I/O.
type views struct {
	file     string // of the latest view
	fileSeen time.Time
	open     []Progress // the latest of each count of groups, oldest first
	proven   event.Position
}

// forget discards the views that may be older than a transaction in question.
func (v *views) forget() {
	v.open = v.open[:0]
	v.proven = event.Position{}
}

// add returns the latest view that is proof.
func (v *views) add(p Progress, now time.Time) event.Position {
	if p.View.File != v.file {
		v.file = p.View.File
		v.fileSeen = now
	}
	if !p.Waiting && now.Sub(v.fileSeen) >= rotationTime {
		v.proven = p.View
		v.open = v.open[:0]
		return v.proven
	}
	for len(v.open) > 0 && p.groups >= v.open[0].groups+unacknowledgedGroups {
		v.proven = v.open[0].View
		v.open = v.open[1:]
	}
	if n := len(v.open); n > 0 && v.open[n-1].groups == p.groups {
		v.open = v.open[:n-1]
	}
	v.open = append(v.open, p)
	return v.proven
}
