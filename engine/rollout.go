package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/binlogmq/binlogmq/internal/lib/wake"
)

// rollout decides whether this node may replace another one. It is safe for concurrent use.
type rollout struct {
	member *member
	wanted chan struct{} // the checks cost queries, so they start only if something needs them
	passed atomic.Bool
}

func newRollout(m *member) *rollout {
	r := &rollout{member: m, wanted: make(chan struct{}, 1)}
	r.passed.Store(!m.clustered)
	if m.advertises() {
		m.roster.SetJoining(true)
		wake.Up(r.wanted)
	}
	return r
}

func (r *rollout) run(ctx context.Context) {
	select {
	case <-r.wanted:
	case <-ctx.Done():
		return
	}
	var checks sync.WaitGroup
	for _, s := range r.member.engine.supervisors() {
		checks.Go(func() { r.member.access.await(s.scope.soft, s) })
	}
	checks.Wait()
	if ctx.Err() == nil {
		r.member.roster.SetJoining(false)
		r.passed.Store(true)
		r.member.engine.log.Info("rollout checks passed")
	}
}

// verdict returns nil once the checks have passed. Its errors are short and name no address.
func (r *rollout) verdict() error {
	if r.passed.Load() {
		return nil
	}
	wake.Up(r.wanted)
	view, err := r.member.view()
	if err != nil {
		return errors.New("cannot reach the state store")
	}
	if self, _ := view.Self(); len(self.Problems) > 0 {
		first := slices.Min(slices.Collect(maps.Keys(self.Problems)))
		return fmt.Errorf("cannot use the source or a sink of pipeline %s; see the log", first)
	}
	return errors.New("checking sources and sinks")
}
