package engine

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/cluster"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/meta"
)

const (
	settingsCheckInterval = notesInterval / 2
	// Outdated settings wait this long after the last node with the current ones, which may only be restarting.
	restartPatience = 5 * time.Second
	// After an outage of the state store, all nodes have expired, and they return in any order.
	outagePatience = 30 * time.Second
	followInterval = 10 * time.Second
)

// errYields means that this node leaves the destination to one with the current settings.
var errYields = errors.New("this node's settings are outdated")

// settingsCheck keeps a destination's replaced settings from running while a live node has the current
// ones. Only the supervisor's goroutine may call acquire and admit.
//
// The check under the lease decides. Until then, an outdated node withdraws its offer, so
// that no owner hands the destination over in vain.
type settingsCheck struct {
	s       *supervisor
	yields  bool         // the last check has failed
	alone   bool         // it has waited, and no node has the current settings
	warning atomic.Value // a string: why it waits
}

// acquire waits for the lease, or returns errYields once the settings turn out to be outdated.
func (g *settingsCheck) acquire(ctx context.Context, destination string) (meta.Lease, error) {
	g.alone = g.yields && g.wait(ctx)
	g.yields = false
	ctx, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel(nil)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	watcher.Go(func() { cancel(g.watch(ctx)) })
	lease, err := g.s.engine.store.Acquire(ctx, destination)
	if err != nil && errors.Is(context.Cause(ctx), errYields) {
		return nil, g.yield()
	}
	return lease, err
}

// watch reads the state store only while the nodes disagree.
func (g *settingsCheck) watch(ctx context.Context) error {
	s := g.s
	backoff := retry.Backoff{Min: settingsCheckInterval, Max: followInterval}
	for backoff.Wait(ctx) == nil {
		own := s.settings.Load().stamps()
		differs := func(node cluster.Node) bool {
			other := notedStamps(node.Settings[s.name])
			return !other.Output.Same(own.Output) || !other.Shared.Same(own.Shared)
		}
		if !slices.ContainsFunc(s.engine.member.roster.View().Nodes, differs) {
			backoff.Reset()
		} else if v, err := s.judge(ctx); err == nil && v.yields {
			return errYields
		}
	}
	return nil
}

func (g *settingsCheck) yield() error {
	g.yields = true
	if placement, ok := g.s.engine.store.(meta.Placement); ok {
		placement.Decline(g.s.name)
	}
	return errYields
}

// wait returns when the settings are no longer outdated, no node has the current ones, or ctx ends.
func (g *settingsCheck) wait(ctx context.Context) (alone bool) {
	s := g.s
	defer g.warning.Store("")
	var lastOutage time.Time
	lastPreferred := time.Now()
	lastFollowed := time.Now()
	wasOwned := true
	for lastPoll := time.Now(); ctx.Err() == nil; {
		view, viewErr := s.engine.member.view()
		v, err := s.judge(ctx)
		stalled := time.Since(lastPoll) > restartPatience // as in a frozen process
		lastPoll = time.Now()
		if viewErr != nil || err != nil || stalled {
			lastOutage = lastPoll
		}
		if v.yields {
			lastPreferred = lastPoll
		}
		switch {
		case err != nil && !errors.Is(err, meta.ErrDamaged):
		case !v.outdated:
			return false
		case time.Since(lastPreferred) > restartPatience && time.Since(lastOutage) > outagePatience:
			s.log.Warn("no node has the current settings", "problem", v.problem())
			return true
		default:
			g.warn(v)
			_, owned := view.OtherOwner(s.name)
			ownerLeft := wasOwned && !owned
			if ownerLeft || time.Since(lastFollowed) > followInterval {
				s.followFile(v.cfg, v.isCurrent)
				lastFollowed = time.Now()
			}
			wasOwned = owned
		}
		_ = retry.Sleep(ctx, settingsCheckInterval) // the condition notices the end
	}
	return false
}

func (g *settingsCheck) warn(v verdict) {
	text := errcode.Join(v.problem()+", so it stands by", disagreementFix)
	if g.warning.Swap(text) != text {
		g.s.log.Warn("standing by with other settings", "problem", v.problem(), "hint", disagreementFix)
	}
}

// admit decides under a new lease whether the settings may run.
func (g *settingsCheck) admit(ctx context.Context) error {
	s := g.s
	v, err := s.judge(ctx)
	if err == nil && v.outdated && s.followFile(v.cfg, v.isCurrent) {
		v, err = s.judge(ctx)
	}
	switch {
	case errors.Is(err, meta.ErrDamaged):
		return nil // the start reports it, with its recovery choices
	case err != nil:
		return err
	case v.yields, v.outdated && !g.alone:
		return g.yield()
	case v.log.Displaced:
		if err := (state.Generation{Revision: v.cfg.stamp}).Save(ctx, s.engine.store, s.name); err != nil {
			return err
		}
	}
	return v.log.AdmitAlone(s.name, v.cfg.stamps())
}
