package drift

import "time"

// Clock makes timestamps: times that always increase. They follow the wall clock forward, and
// otherwise advance with the time that passes. The zero value is ready.
type Clock struct {
	last   time.Time
	uptime time.Duration
}

// Timestamp returns the next timestamp. uptime comes from a monotonic clock.
func (c *Clock) Timestamp(wall time.Time, uptime time.Duration) time.Time {
	c.last = later(wall.UTC(), c.last.Add(max(uptime-c.uptime, time.Nanosecond)))
	c.uptime = uptime
	return c.last
}

// Resume makes all further timestamps follow one of an earlier process.
func (c *Clock) Resume(last time.Time) { c.last = later(c.last, last) }

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
