package bridge

import (
	"log/slog"
	"sync"
)

// health holds the state and the error that Status reports.
type health struct {
	log *slog.Logger

	mu      sync.Mutex
	state   RunState
	err     error // why publishing is not healthy now
	feedErr error // why the intake waits: for the server or the schema registry
}

func (h *health) get() (RunState, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.err != nil {
		return h.state, h.err
	}
	return h.state, h.feedErr
}

// enter changes the state, unless that would hide that the bridge is stopping.
func (h *health) enter(s RunState) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.state < Draining || s > h.state {
		h.state = s
	}
}

// stop records the result of Run.
func (h *health) stop(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.state, h.err = Stopped, err
}

// fail shows err until recovered is called.
func (h *health) fail(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.err = err
}

func (h *health) failing() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.err != nil
}

func (h *health) recovered() {
	h.mu.Lock()
	was := h.err
	h.err = nil
	if h.state == Retrying {
		h.state = Running
	}
	h.mu.Unlock()
	if was != nil {
		h.log.Info("sink recovered")
	}
}

// feed records whether fetching from the server succeeds.
func (h *health) feed(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.feedErr = err
}
