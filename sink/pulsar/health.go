package pulsar

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/retry"
	"github.com/binlogmq/binlogmq/sink"
)

const (
	probeInterval = 5 * time.Second
	probeRetry    = 500 * time.Millisecond

	// probeFailures consecutive failures make the sink unhealthy. A single one
	// is normal during a rolling restart.
	probeFailures = 2
)

// Status implements sink.Sink.
func (s *Sink) Status() sink.Status {
	st := sink.Status{Retries: s.retries.Load()}
	st.InFlight, st.Bytes = s.limiter.held()
	st.Throttled = s.throttle.active()
	st.ThrottledFor = time.Duration(s.throttle.total.Load())
	s.mu.Lock()
	n := s.current
	st.Err = s.firstProblem()
	closed := s.closed
	s.mu.Unlock()
	n.mu.Lock()
	if n.err != nil {
		st.Err = n.err
	}
	n.mu.Unlock()
	if closed {
		st.Err = errClosed
	}
	return st
}

// firstProblem returns the same one of several problems each time, or nil. s.mu is held.
func (s *Sink) firstProblem() (first error) {
	for _, err := range s.problems {
		if first == nil || err.Error() < first.Error() {
			first = err
		}
	}
	return first
}

// setHealth records the current problem of the activity that key identifies.
// A nil error means that it has succeeded.
//
// In the log, all activities share one outage. It ends with the first success that leaves
// no problem, which is the broker probe's if the failing activities have given up.
func (s *Sink) setHealth(key any, err error) {
	if s.throttle.explains(err) {
		err = nil
	}
	s.mu.Lock()
	if err == nil {
		delete(s.problems, key)
		err = s.firstProblem()
	} else {
		s.problems[key] = err
	}
	s.mu.Unlock()
	s.tries.Report(s.opt.Logger, "pulsar: sink unhealthy", err)
}

// clearHealth silently drops the problem of an activity that has ended.
func (s *Sink) clearHealth(key any) {
	s.mu.Lock()
	delete(s.problems, key)
	s.mu.Unlock()
}

type probeKey struct{ *session }

// probeBroker detects an outage while no messages are flowing.
func (n *session) probeBroker() {
	s := n.sink
	defer s.clearHealth(probeKey{n})
	ping := func(back backend) error { return back.ping(n.ctx, s.opt.markerTopic().full) }
	failures := 0
	for delay := probeRetry; retry.Sleep(n.ctx, delay) == nil; {
		if !s.restored.Load() {
			continue
		}
		var err error
		switch {
		case n.progressed.Swap(false):
		case failures == 0:
			err = ping(n.backend)
		default:
			err = s.onNewConnection(ping)
		}
		if err == nil {
			failures, delay = 0, probeInterval
			s.setHealth(probeKey{n}, nil)
			continue
		}
		failures, delay = failures+1, probeRetry
		if failures >= probeFailures && n.ctx.Err() == nil {
			s.setHealth(probeKey{n}, explain("the cluster is unavailable at "+s.opt.URL, flat{err}, nil))
		}
	}
}

// retryOutage calls try until it succeeds, returns a setupError, or ctx ends.
// Status shows the failure in the meantime.
func (s *Sink) retryOutage(ctx context.Context, problem string, try func(backend) error) error {
	key := new(int)
	defer s.clearHealth(key)
	s.throttle.requests.Add(1)
	defer s.throttle.requests.Add(-1)
	for wait := newBackoff(); ; s.retries.Add(1) {
		n, err := s.session()
		if err != nil {
			return err
		}
		switch err = try(n.backend); {
		case err == nil:
			s.setHealth(key, nil)
			return nil
		case errors.As(err, new(*setupError)):
			return err
		case ctx.Err() == nil:
			s.setHealth(key, explain(problem, err, n.backend.lastError()))
		}
		if wait.Wait(ctx) != nil {
			return fmt.Errorf("%s: %w (last error: %w)", problem, ctx.Err(), err)
		}
	}
}
