package engine

import (
	"sync"
	"time"
)

// lags remembers the age of each sink's backlog across failures and restarts. It is
// safe for concurrent use.
type lags struct {
	mu      sync.Mutex
	waiting map[string]backlog // by sink name
}

type backlog struct {
	ordinal int64     // acknowledged
	since   time.Time // of the oldest change after it
}

// steady returns a lag that does not fall while the sink acknowledges nothing. If the
// lag is not measured, the sink is not reading, and falls behind from now on.
func (l *lags) steady(sink string, ordinal int64, seconds float64, measured bool) float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, was := time.Now(), l.waiting[sink]
	since := now.Add(-time.Duration(seconds * float64(time.Second)))
	if !was.since.IsZero() && was.since.Before(since) && (!measured || was.ordinal == ordinal && seconds > 0) {
		since = was.since
	}
	if l.waiting == nil {
		l.waiting = map[string]backlog{}
	}
	if l.waiting[sink] = (backlog{ordinal, since}); measured && seconds == 0 {
		delete(l.waiting, sink)
	}
	return now.Sub(since).Seconds()
}
