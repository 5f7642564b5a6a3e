package engine

import (
	"context"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/admin"
)

// Pause stops one sink, or all sinks of the destination for "", until
// [Engine.Resume]. It returns once they have drained. The pause is saved, so it
// survives a restart or takeover.
func (e *Engine) Pause(ctx context.Context, destination, sink string) error {
	s, err := e.supervisor(destination)
	if err != nil {
		return err
	}
	names, err := s.selectSinks(sink)
	if err != nil {
		return err
	}
	if len(names) == 0 {
		return fmt.Errorf("%w: pipeline %s has no sinks, and its clients set their own pace", admin.ErrOrder, destination)
	}
	return s.setPaused(ctx, true, names)
}

// Resume ends the pause of one sink, or of all for "". It also retries those
// sinks, and the destination, if they have failed.
func (e *Engine) Resume(ctx context.Context, destination, sink string) error {
	s, err := e.supervisor(destination)
	if err != nil {
		return err
	}
	names, err := s.selectSinks(sink)
	if err != nil {
		return err
	}
	s.failures.release(names...)
	if err := s.retryIfFailed(ctx); err != nil {
		return err
	}
	return s.setPaused(ctx, false, names)
}

func (s *supervisor) selectSinks(sink string) (names []string, err error) {
	for _, candidate := range s.settings.Load().Sinks {
		if sink == "" || candidate.Name == sink {
			names = append(names, candidate.Name)
		}
	}
	if sink != "" && names == nil {
		err = fmt.Errorf("pipeline %s, sink %q: %w", s.name, sink, admin.ErrUnknown)
	}
	return names, err
}

func (s *supervisor) setPaused(ctx context.Context, paused bool, names []string) error {
	p, err := s.engine.pipeline(s.name)
	if err != nil {
		return err
	}
	if err := p.Pauses.Set(ctx, paused, names...); err != nil {
		return err
	}
	// A pipeline that replaces this one sees the saved pauses.
	p = s.observe().pipeline
	err = p.changeSinks(func() error {
		selected := slices.DeleteFunc(slices.Clone(p.sinks()), func(r *sinkRunner) bool { return !slices.Contains(names, r.cfg.Name) })
		if !paused && p.sourceError() != nil {
			return errNotRunning
		}
		haltSinks(slices.DeleteFunc(slices.Clone(selected), func(r *sinkRunner) bool { return !r.paused() && r.failure() == nil }))
		for _, r := range selected {
			r.launch()
		}
		return nil
	})
	if err != nil && s.engine.running.Load() {
		return p.restartAndWait(ctx, "pause or resume")
	}
	return nil
}
