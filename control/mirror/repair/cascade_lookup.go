package repair

import (
	"context"
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/index"
	"github.com/binlogmq/binlogmq/control/mirror/parentkeys"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/internal/lib/foreignkey"
)

// lookup is a task in progress.
type lookup struct {
	*parentkeys.Task
	round  *cascadeRound
	child  *verify.Child
	search *verify.Search
	index  *verify.TopicIndex
}

// below returns the foreign keys that refer to the table.
func (l *lookup) below() []*foreignkey.Key { return l.round.batch.Graph.ByParent[l.Key.Child] }

// noteUnreachable keeps the cascade's record if the index may lack keys. Those that it has are still repaired.
func (l *lookup) noteUnreachable(ctx context.Context) error {
	j := l.round.worker.job
	reason, err := l.child.Unreachable(ctx, l.index)
	j.noteUnreachable(j.sinkTable(l.child.Name()), reason)
	if err == nil && reason == "" && l.child.MayCollide() {
		l.round.requireScan(l.Key.Child)
	}
	return err
}

// oldFates returns what may have happened to the parents that old messages refer to.
func (l *lookup) oldFates() []parentkeys.Fate {
	switch {
	case l.UpdatedAndDeleted && l.Fate == parentkeys.Moved:
		return []parentkeys.Fate{parentkeys.Moved, parentkeys.Deleted}
	case l.UpdatedAndDeleted && l.Fate == parentkeys.Left:
		return []parentkeys.Fate{parentkeys.Suspect}
	}
	return []parentkeys.Fate{l.Fate}
}

func (l *lookup) repairOldChildren(ctx context.Context) error {
	err := l.search.Run(ctx, l.index, func(m *verify.Matches) error { return l.repair(ctx, m, l.oldFates()...) })
	if err != nil || l.round.unknownDone[l.Key] {
		return err
	}
	err = l.search.ForUnknown().Run(ctx, l.index, func(m *verify.Matches) error {
		if !m.Last {
			return verify.NotIndexed("many messages lack the value of " + l.Key.String())
		}
		return l.repair(ctx, m, parentkeys.Suspect)
	})
	l.round.unknownDone[l.Key] = err == nil
	return err
}

// repairNewChildren publishes the rows that no old message leads to, and passes their new values down.
func (l *lookup) repairNewChildren(ctx context.Context) error {
	lasting, passing := l.lacksMessages()
	if rekeyed := l.Fate == parentkeys.Arrived; rekeyed || lasting || passing {
		err := l.search.Run(ctx, l.index, func(m *verify.Matches) (err error) {
			if !m.Last {
				return index.ErrTooMany
			}
			if m.Where, err = l.search.Condition(); err != nil {
				return err
			}
			return l.repair(ctx, m, parentkeys.Left)
		})
		if err != nil {
			return err
		}
	}
	for _, below := range l.below() {
		if getsNewValues := below.Follows(l.Key) && below.OnUpdate == foreignkey.Cascade; !getsNewValues {
			continue
		}
		if err := l.child.Update(ctx, l.index); err != nil {
			return err
		}
		err := l.search.Run(ctx, l.index, func(m *verify.Matches) error {
			l.add(below, parentkeys.Arrived, m.Rows)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// repair compares the matches of parents with the given fates, and makes them parents in turn.
func (l *lookup) repair(ctx context.Context, m *verify.Matches, fates ...parentkeys.Fate) error {
	for i := 0; !m.Certain && i < len(fates); i++ {
		fates[i] = fates[i].Unproven()
	}
	l.passDown(true, m.Earlier, parentkeys.Suspect)
	// A rewind can bring back the children of a row whose own key stays deleted.
	l.passDown(true, m.Removed, parentkeys.Suspect)
	if fates[0] == parentkeys.Deleted {
		l.passDown(true, m.Removed, parentkeys.Deleted)
	}
	l.passDown(false, m.Rows, fates...)
	if len(m.Messages) == 0 && m.Where == "" {
		return nil
	}
	w := l.round.worker
	m.Deleted, m.Updated = fates[0] == parentkeys.Deleted, fates[0] == parentkeys.Moved
	m.Gone = func(i int) { l.passDown(true, m.Rows[i:i+1], fates...) }
	if len(l.below()) > 0 {
		m.BeforeRepair = w.keys.Save // afterwards, no message leads to the children of these rows
	}
	return w.job.repairKeys(ctx, w.verifier, &m.Nomination)
}

func (l *lookup) passDown(gone bool, rows []verify.Referenced, fates ...parentkeys.Fate) {
	for _, below := range l.below() {
		for _, f := range fates {
			if next, affected := f.PassDown(l.Key, below, gone); affected {
				l.add(below, next, rows)
			}
		}
	}
}

func (l *lookup) add(below *foreignkey.Key, f parentkeys.Fate, rows []verify.Referenced) {
	types, hidden := l.child.ReferencedTypes(below)
	for _, row := range rows {
		err := hidden
		if err == nil {
			err = l.round.batch.Add(below, types, f, l.child.ReferencedValue(below, row))
		}
		l.round.giveUp(below.Child, err)
	}
}

// lacksMessages reports whether rows may have no current message: for good, or until a full
// comparison that is already due.
func (l *lookup) lacksMessages() (lasting, passing bool) {
	j := l.round.worker.job
	known := j.Drifts.Of(j.sinkTable(l.child.Name()), l.child.Topic())
	lasting = l.child.MayLackRows(l.index) || known.Absent > 0 || known.Obstacle != ""
	return lasting, known.NeedsScan() || !known.Unsearched.IsZero()
}

// coverRowsWithoutMessages asks for full comparisons below a table whose topic may not lead to
// all the children of its rows.
func (l *lookup) coverRowsWithoutMessages() {
	r, table := l.round, l.Key.Child
	lasting, passing := l.lacksMessages()
	for _, below := range l.below() {
		switch _, affected := l.Fate.PassDown(l.Key, below, false); {
		case affected && lasting:
			r.giveUp(below.Child, verify.NotIndexed("rows of "+table.String()+" may have no message"))
		case affected && passing:
			for _, descendant := range r.batch.Graph.Subtree(below.Child) {
				// In a cycle, each comparison would cause the next.
				if !slices.Contains(r.batch.Graph.Subtree(descendant), table) {
					r.requireScan(descendant)
				}
			}
		}
	}
}
