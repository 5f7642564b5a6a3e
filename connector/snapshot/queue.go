package snapshot

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Order queues a request, unless its ID is already known. A request with
// ReasonOrdered or a Repair can fail with [ErrQueueFull]; automatic snapshots are
// always accepted, because recovery depends on them. One with ReasonOrdered can
// also fail with [ErrUnpublished].
func (l *Log) Order(ctx context.Context, r Request) error {
	if r.ID == "" {
		return errors.New("snapshots: the request has no id")
	}
	return l.change(ctx, func(v *view) error {
		if v.queued(r.ID) || slices.ContainsFunc(v.Ended, func(e Ended) bool { return e.Request.ID == r.ID }) {
			return nil
		}
		if !v.admits(&r) {
			return ErrQueueFull
		}
		if err := l.includeUnlisted(ctx, &r); err != nil {
			return err
		}
		if r.Reason == ReasonOrdered && errors.Is(r.CheckScope(), ErrUnpublished) {
			return ErrUnpublished
		}
		s := v.state
		s.Queue = append(slices.Clone(s.Queue), r)
		return l.saveState(ctx, v, s)
	})
}

func (s *state) queued(id string) bool {
	return slices.ContainsFunc(s.Queue, func(r Request) bool { return r.ID == id })
}

// request returns a queued or finished request, but not a canceled one.
func (s *state) request(id string) (Request, bool) {
	if i := slices.IndexFunc(s.Queue, func(r Request) bool { return r.ID == id }); i >= 0 {
		return s.Queue[i], true
	}
	if i := slices.IndexFunc(s.Ended, func(e Ended) bool { return e.Request.ID == id && !e.Cancelled }); i >= 0 {
		return s.Ended[i].Request, true
	}
	return Request{}, false
}

// Cancel removes a request from the queue, or all if id is empty. Saved chunks
// are still delivered.
func (l *Log) Cancel(ctx context.Context, id string) error {
	return l.change(ctx, func(v *view) error {
		if id != "" && !v.queued(id) {
			return fmt.Errorf("pipeline %s: snapshot %q is not queued; queued snapshots: %v", l.store.Destination(), id, v.ids())
		}
		return l.end(ctx, v, func(r *Request) bool { return id == "" || r.ID == id }, true)
	})
}

func (s *state) ids() []string {
	ids := make([]string, len(s.Queue))
	for i := range s.Queue {
		ids[i] = s.Queue[i].ID
	}
	return ids
}

// Finish removes a completed request from the queue.
func (l *Log) Finish(ctx context.Context, id string) error {
	return l.change(ctx, func(v *view) error {
		return l.end(ctx, v, func(r *Request) bool { return r.ID == id }, false)
	})
}

// end moves requests from the queue to those that have ended. l.mu is held.
func (l *Log) end(ctx context.Context, v *view, which func(*Request) bool, cancelled bool) error {
	s := v.state
	s.Queue, s.Ended = nil, slices.Clone(s.Ended)
	for i := range v.Queue {
		r := &v.Queue[i]
		if !which(r) {
			s.Queue = append(s.Queue, *r)
			continue
		}
		e := Ended{Request: *r, Cancelled: cancelled, At: time.Now().UTC(), End: v.lastOf(r.ID)}
		e.Request.Repair = r.Repair.saved()
		if p, ok := v.progressOf(r.ID); ok {
			e.Rows, e.Tables, e.Captured, e.Superseded = p.Rows, int(p.Done), p.Captured, p.Superseded
		}
		if cancelled {
			s.Owed = s.Owed.without(func(_ string, debt *Request) bool { return debt.ID == r.ID })
		}
		s.Ended = append(s.Ended, e)
	}
	if len(s.Queue) == len(v.Queue) {
		return nil
	}
	s.Paused = slices.DeleteFunc(slices.Clone(s.Paused), func(p Paused) bool { return !s.queued(p.Progress.Request) })
	if which(&v.Queue[0]) {
		s.resume()
	}
	s.forget(v.chunks)
	l.buffer = nil
	return l.saveState(ctx, v, s)
}

// forget trims what only dropped chunks needed. An ended request with retained
// chunks stays whole, because a cursor move would queue it again.
//
// Old snapshots show which tables have been loaded. So while there is room, it keeps
// the last of each kind of first snapshot, and after a cancellation of every kind.
func (s *state) forget(chunks []entry) {
	s.Rescans = slices.DeleteFunc(slices.Clone(s.Rescans), func(r rescan) bool { return r.Before <= s.First })
	s.Settled = maps.Clone(s.Settled)
	maps.DeleteFunc(s.Settled, func(_ string, end int64) bool { return len(chunks) == 0 || end < chunks[0].end })
	if s.Reached <= max(s.Base, s.Passed) {
		s.Reached = 0
	}
	var kept []Ended
	snapshots, repairs, bytes := 0, 0, 0
	anyCancelled := slices.ContainsFunc(s.Ended, func(e Ended) bool { return e.Cancelled && e.Request.Repair == nil })
	for _, e := range slices.Backward(s.Ended) {
		keep := slices.ContainsFunc(chunks, func(c entry) bool { return c.request == e.Request.ID })
		if !keep {
			e.Request.Remaining = nil
		}
		if repair := e.Request.Repair; repair != nil {
			if !keep {
				e.Request.Repair = &Repair{Table: repair.Table}
			}
			keep = keep || repairs < keepRepairs
			repairs++
		} else {
			showsLoad := anyCancelled || e.Request.Reason == ReasonStart
			isEvidence := showsLoad && !slices.ContainsFunc(kept, e.sameKind)
			if bytes < maxEndedBytes {
				keep = keep || snapshots < keepEnded || isEvidence
			}
			if keep {
				snapshots++
				bytes += jsonSize(e)
			}
		}
		if keep {
			kept = append(kept, e)
		}
	}
	slices.Reverse(kept)
	s.Ended = kept
}

// sameKind reports whether two snapshots were for the same rows and clients, and ended alike.
func (e *Ended) sameKind(o Ended) bool {
	a, b := &e.Request, &o.Request
	return e.Cancelled == o.Cancelled && a.Reason == b.Reason && slices.Equal(a.Clients, b.Clients) && a.SameRows(b)
}

// admits reports whether there is room for a request.
func (s *state) admits(r *Request) bool {
	if r.Repair == nil {
		return r.Reason != ReasonOrdered || len(s.Queue) < maxQueued
	}
	bytes := r.Repair.saved().Size()
	for i := range s.Queue {
		bytes += s.Queue[i].Repair.saved().Size()
	}
	for i := range s.Ended {
		bytes += s.Ended[i].Request.Repair.Size()
	}
	return len(s.Queue) < maxQueued && bytes <= maxRepairsBytes
}

// Current returns the active request and its progress, or false if none can run
// now. It returns false until a method that recovers the Log has run: any
// method with a context except Load and Verify.
func (l *Log) Current() (Request, Progress, bool) {
	v := l.view.Load()
	if v == nil || !v.settled || len(v.Queue) == 0 || l.held.Load() {
		return Request{}, Progress{}, false
	}
	return v.Queue[0], v.progress(), true
}

// progress returns that of the first request.
func (s *state) progress() Progress {
	if s.Progress.Request == s.Queue[0].ID {
		return s.Progress
	}
	return Progress{Step: s.Progress.Step, Request: s.Queue[0].ID}
}

// current reports whether progress belongs to the first request and includes
// all pending rescans.
func (s *state) current(p *Progress) bool {
	return len(s.Queue) > 0 && s.Queue[0].ID == p.Request && s.progress().Noted == p.Noted
}

// Ordered returns the first queued request, even if it cannot run now.
func (l *Log) Ordered(ctx context.Context) (Request, bool, error) {
	v, err := l.open(ctx)
	if err != nil || len(v.Queue) == 0 {
		return Request{}, false, err
	}
	return v.Queue[0], true, nil
}

// Advance saves the active request's progress and assigns its Step. It returns
// ErrEnded if the active request changed or a rescan was added.
func (l *Log) Advance(ctx context.Context, p Progress) error {
	return l.change(ctx, func(v *view) error {
		if !v.current(&p) {
			return ErrEnded
		}
		s := v.state
		p.Step = s.Progress.Step + 1
		s.Progress = p
		return l.saveState(ctx, v, s)
	})
}
