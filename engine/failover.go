package engine

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/binlogmq/binlogmq/control/recovery"
	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// failover decides what the failure of a destination means in a cluster. Only the
// supervisor's goroutine uses it.
//
// A stop that would recur on every node stays here. The lease is still released, so that
// commands can edit the saved state. Any other failure moves the destination. This node then
// stands by on probation: it takes over if no other node can, but not for balance.
type failover struct {
	s         *supervisor
	roster    *cluster.Roster
	keepsStop bool

	owner      cluster.Owner // the other node that was last seen to run the destination
	ownerSince time.Time

	probation     retry.Backoff // never reset, because a check does not reveal every failure
	stopProbation func()
}

func newFailover(s *supervisor) failover {
	return failover{
		s:             s,
		roster:        s.engine.member.roster,
		probation:     retry.Backoff{Min: 10 * time.Second, Max: time.Hour},
		stopProbation: func() {},
	}
}

// noteFailure must be called before the lease is released, or another node would take it.
func (f *failover) noteFailure(err error) {
	s := f.s
	if !s.engine.member.clustered || s.scope.stopping() || recovery.ConcernsNode(err) {
		f.reset()
		return
	}
	var term int64
	if s.lease != nil {
		term = s.lease.Epoch()
	}
	f.keepsStop = true
	f.roster.Edit(func(notes *cluster.Notes) { notes.Stopped[s.name] = term })
	ctx, cancel := context.WithTimeout(s.scope.soft, saveTimeout)
	defer cancel()
	for retry.Sleep(ctx, recordPoll) == nil {
		self, _ := f.roster.View().Self()
		if published, found := self.Stopped[s.name]; found && published == term {
			return
		}
	}
}

// reset ends the effects of earlier failures.
func (f *failover) reset() {
	f.stopProbation()
	f.keepsStop = false
	f.roster.Edit(func(notes *cluster.Notes) { delete(notes.Stopped, f.s.name) })
}

// wait returns when a retry is due, the supervisor stops, or another node has taken over.
func (f *failover) wait() (takenOver bool) {
	s := f.s
	var poll <-chan time.Time
	if s.engine.member.clustered {
		poll = time.Tick(notesInterval)
	}
	due := s.retry.due(s.err)
	for {
		select {
		case <-s.scope.soft.Done():
		case <-due:
		case <-s.retry.manual:
		case <-poll:
			if f.isTakenOver() {
				f.standBy()
				return true
			}
			s.engine.stopIfAllFailed() // a destination may have stopped on another node
			continue
		}
		return false
	}
}

// isTakenOver reports whether another node runs the destination, or keeps a later stop.
func (f *failover) isTakenOver() bool {
	owner, found := f.roster.View().OtherOwner(f.s.name)
	if !found || slices.Contains(owner.NotRunning, f.s.name) {
		return false
	}
	if owner.Session != f.owner.Session || owner.Term != f.owner.Term {
		f.owner = owner
		f.ownerSince = time.Now()
	}
	return owner.KeepsStop || time.Since(f.ownerSince) >= settleTime
}

func (f *failover) standBy() {
	s := f.s
	s.log.Info("standing by again", "owner", f.owner.Name)
	sinks, _ := s.selectSinks("")
	s.failures.release(sinks...)
	f.reset()
	if !recovery.ConcernsNode(s.err) || isOutdated(s.err) { // the settings check handles outdated settings
		return
	}
	f.roster.SetLastResort(s.name, true)
	delay := f.probation.Next()
	ctx, cancel := context.WithCancel(s.scope.soft)
	var checker sync.WaitGroup
	checker.Go(func() {
		defer f.roster.SetLastResort(s.name, false)
		if retry.Sleep(ctx, delay) == nil {
			s.engine.member.access.await(ctx, s)
		}
	})
	f.stopProbation = func() {
		cancel()
		checker.Wait()
	}
}
