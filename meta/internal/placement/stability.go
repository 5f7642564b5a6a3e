package placement

import (
	"fmt"
	"time"
)

// Stability tracks when the members last changed. Stores delay rebalancing after
// a change, so that a rolling restart does not move destinations back and forth.
// The zero value is ready. It is not safe for concurrent use.
type Stability struct {
	members string
	since   time.Time
}

// Observe records the current members. Pass them in the same order each time.
func (s *Stability) Observe(members []Member, now time.Time) {
	if text := fmt.Sprint(members); text != s.members {
		s.members, s.since = text, now
	}
}

// Age returns for how long the members have been unchanged.
func (s *Stability) Age(now time.Time) time.Duration { return now.Sub(s.since) }
