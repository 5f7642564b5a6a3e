package snapshot

import (
	"context"
	"slices"
)

// maxPausedBytes bounds the saved progress of paused requests.
const maxPausedBytes = 128 << 10

// Paused is a queued request that has run, but is no longer first.
type Paused struct {
	Progress Progress `json:"progress"`
	Failing  bool     `json:"failing,omitempty"` // only failing work was left
}

// Switch pauses the active request from, and puts request to first in the queue.
// It returns ErrEnded if from is not active or to is not waiting, and
// ErrQueueFull if there is no room for the progress.
func (l *Log) Switch(ctx context.Context, from, to string, failing bool) error {
	return l.change(ctx, func(v *view) error {
		i := slices.IndexFunc(v.Queue, func(r Request) bool { return r.ID == to })
		if i < 1 || v.Queue[0].ID != from {
			return ErrEnded
		}
		s := v.state
		s.pause(Paused{Progress: s.progress(), Failing: failing})
		s.Queue = slices.Concat(s.Queue[i:i+1], s.Queue[:i], s.Queue[i+1:])
		s.resume()
		if size := jsonSize(s.Paused); size > maxPausedBytes && size > jsonSize(v.Paused) {
			return ErrQueueFull
		}
		return l.saveState(ctx, v, s)
	})
}

func (s *state) pausedIndex(id string) int {
	return slices.IndexFunc(s.Paused, func(p Paused) bool { return p.Progress.Request == id })
}

// pause sets the progress that a request resumes from.
func (s *state) pause(p Paused) {
	s.Paused = slices.Clone(s.Paused)
	if i := s.pausedIndex(p.Progress.Request); i >= 0 {
		s.Paused[i] = p
	} else {
		s.Paused = append(s.Paused, p)
	}
}

// resume replaces the progress by that of the first request, if it is paused.
func (s *state) resume() {
	step := s.Progress.Step + 1
	s.Progress = Progress{}
	if len(s.Queue) > 0 {
		if i := s.pausedIndex(s.Queue[0].ID); i >= 0 {
			s.Progress = s.Paused[i].Progress
			s.Paused = slices.Delete(slices.Clone(s.Paused), i, i+1)
		}
	}
	s.Progress.Step = step
}

// progressOf returns the progress of the active request or of a paused one.
func (s *state) progressOf(id string) (Progress, bool) {
	if s.Progress.Request == id {
		return s.Progress, true
	}
	if i := s.pausedIndex(id); i >= 0 {
		return s.Paused[i].Progress, true
	}
	return Progress{}, false
}

// ProgressOf returns the progress of a request that is active or paused, or nil.
func (s *Status) ProgressOf(id string) *Progress {
	if s.Progress != nil && s.Progress.Request == id {
		return s.Progress
	}
	for i := range s.Paused {
		if p := &s.Paused[i].Progress; p.Request == id {
			return p
		}
	}
	return nil
}
