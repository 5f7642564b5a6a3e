package pulsar

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"time"
)

// adminPause is how long requests fail at once, after one has timed out and no address has answered.
// Opening a topic takes several requests, so a silent host would otherwise delay each topic by minutes.
const adminPause = 30 * time.Second

// unansweredError means that no admin service has judged a request.
type unansweredError struct{ error }

func (e *unansweredError) Unwrap() error { return e.error }

func isUnanswered(err error) bool { return errors.As(err, new(*unansweredError)) }

// isUnavailable reports the statuses of a broker that is starting or stopping, or of a proxy without brokers.
func isUnavailable(status int) bool {
	return status == http.StatusBadGateway || status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout
}

// adminHosts chooses among the addresses of admin_url. It is safe for concurrent use.
type adminHosts struct {
	urls []string

	mu          sync.Mutex
	first       int   // the index to begin with
	silence     error // the failure that began the pause, or nil
	pausedUntil time.Time
}

// try calls request with one address after the other, until one answers. All of the
// sink's requests may be repeated, so it does not matter if an earlier attempt took effect.
func (h *adminHosts) try(ctx context.Context, request func(url string) error) error {
	first, err := h.begin()
	if err != nil {
		return err
	}
	timedOut := false
	for n := range h.urls {
		i := (first + n) % len(h.urls)
		if err = request(h.urls[i]); !isUnanswered(err) {
			h.setSilence(nil)
			return err
		}
		h.skip(i)
		if ctx.Err() != nil {
			return err
		}
		if failure, ok := errors.AsType[net.Error](err); ok && failure.Timeout() {
			timedOut = true
		}
	}
	if timedOut {
		h.setSilence(err)
	} else {
		h.setSilence(nil) // a refusal is quick, so asking again delays nothing
	}
	return err
}

// begin returns the index of the address to ask first. During a pause, it returns the earlier error.
func (h *adminHosts) begin() (first int, _ error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.silence != nil && time.Now().Before(h.pausedUntil) {
		return 0, h.silence
	}
	h.pausedUntil = time.Now().Add(adminPause) // after a pause, only this request waits for the answer
	return h.first, nil
}

func (h *adminHosts) skip(i int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.first == i {
		h.first = (i + 1) % len(h.urls)
	}
}

// setSilence begins a pause, or ends it if err is nil.
func (h *adminHosts) setSilence(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.silence = err
	h.pausedUntil = time.Now().Add(adminPause)
}
