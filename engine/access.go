package engine

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/engine/internal/check"
	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

const (
	concurrentAccessChecks = 8
	accessCheckInterval    = 10 * time.Second // while a problem lasts
)

// accessChecks finds out whether this node could do what a destination's owner does. It is
// safe for concurrent use.
//
// A node notes its problems, and the owner answers by running the same check. Its health
// would not do: a brief error would excuse a problem for good, and a check also finds errors
// that stop nothing. An owner that does not answer counts as working.
type accessChecks struct {
	member *member
	slots  *semaphore.Weighted
}

func newAccessChecks(m *member) *accessChecks {
	return &accessChecks{member: m, slots: semaphore.NewWeighted(concurrentAccessChecks)}
}

// run returns the problems with their messages. The result means nothing once ctx has ended.
func (a *accessChecks) run(ctx context.Context, cfg *settings) map[cluster.Problem]string {
	if a.slots.Acquire(ctx, 1) != nil {
		return nil
	}
	defer a.slots.Release(1)
	return check.Access(ctx, cfg.global, withoutReplicaID(cfg.Destination))
}

// withoutReplicaID prepares a destination for a check on a standby, which would otherwise take
// the owner's connection for a conflict.
func withoutReplicaID(d *config.Destination) *config.Destination {
	if d.Source.ServerID == 0 {
		return d
	}
	copied := *d
	copied.Source.ServerID = 0
	return &copied
}

// await returns when this node can use all of a destination that works on another node, or ctx ends.
func (a *accessChecks) await(ctx context.Context, s *supervisor) {
	roster := a.member.roster
	defer roster.Edit(func(notes *cluster.Notes) { delete(notes.Problems, s.name) })
	var problems []cluster.Problem
	var checkedAt time.Time
	ownedAt := time.Now()
	for retry.Sleep(ctx, notesInterval/4) == nil {
		view, err := a.member.view()
		owner, owned := view.Owners[s.name]
		switch {
		case err != nil:
			ownedAt = time.Now()
			continue
		case owner.Self, owner.KeepsStop:
			return
		case !owned && time.Since(ownedAt) >= settleTime:
			return
		case !owned: // it may be moving
			continue
		}
		if time.Since(checkedAt) >= accessCheckInterval {
			problems = a.report(ctx, s, problems)
			checkedAt = time.Now()
		}
		ownedAt = time.Now()
		onlyHere := func(p cluster.Problem) bool { return !slices.Contains(owner.Shared[s.name], p) }
		if !slices.ContainsFunc(problems, onlyHere) {
			return
		}
	}
}

// report checks a destination, notes its problems, and logs those that are not known yet.
func (a *accessChecks) report(ctx context.Context, s *supervisor, known []cluster.Problem) []cluster.Problem {
	found := a.run(ctx, s.settings.Load())
	if len(found) == 0 || ctx.Err() != nil {
		return nil
	}
	for problem, text := range found {
		if !slices.Contains(known, problem) {
			s.log.Warn("this node could not run the destination", "sink", problem.Sink, "error", text)
		}
	}
	problems := slices.Collect(maps.Keys(found))
	a.member.roster.Edit(func(notes *cluster.Notes) { notes.Problems[s.name] = problems })
	return problems
}

// answer notes which problems of other nodes this one shares, until ctx ends.
func (a *accessChecks) answer(ctx context.Context) {
	for pause := notesInterval; retry.Sleep(ctx, pause) == nil; {
		pause = notesInterval
		view := a.member.roster.View()
		shared := map[string][]cluster.Problem{}
		var mu sync.Mutex
		var checks sync.WaitGroup
		for _, s := range a.member.engine.supervisors() {
			var asked []cluster.Problem
			for _, node := range view.Nodes {
				asked = append(asked, node.Problems[s.name]...)
			}
			now := s.observe()
			if len(asked) == 0 || !now.phase.holdsLease() {
				continue
			}
			pause = accessCheckInterval
			checks.Go(func() {
				problems := a.sharedBy(ctx, now.pipeline, asked)
				mu.Lock()
				defer mu.Unlock()
				shared[s.name] = problems
			})
		}
		checks.Wait()
		if ctx.Err() == nil {
			a.member.roster.Edit(func(notes *cluster.Notes) { notes.Shared = shared })
		}
	}
}

// sharedBy returns the problems that a pipeline has too, or that concern a sink which it does not run.
func (a *accessChecks) sharedBy(ctx context.Context, p *pipeline, asked []cluster.Problem) (shared []cluster.Problem) {
	own := a.run(ctx, p.settings.Load())
	for _, problem := range asked {
		_, same := own[problem]
		var works bool
		if problem.Sink == "" {
			works = p.sourceError() == nil
		} else if r := p.sink(problem.Sink); r != nil {
			works = r.failure() == nil
		}
		if same || !works {
			shared = append(shared, problem)
		}
	}
	return shared
}
