// Package alarm provides a timer that wakes a mostly idle process only once.
//
// A Go timer costs three or four wake-ups on Linux. The network poller waits in whole milliseconds,
// so it wakes early and then late, and the runtime's monitor thread wakes for each timer too.
// That matters only for a timer that expires all the time, such as that of linger.
package alarm

import (
	"math"
	"time"
)

// Alarm calls a function on another goroutine whenever it expires. Its methods return
// values only so that a [time.Timer] is one.
type Alarm interface {
	// Reset replaces the time at which it expires. d must be positive.
	Reset(d time.Duration) bool
	// Stop releases it for good.
	Stop() bool
}

// New returns an Alarm that is not set.
func New(f func()) Alarm {
	if a := inKernel(f); a != nil {
		return a
	}
	return time.AfterFunc(math.MaxInt64, f)
}
