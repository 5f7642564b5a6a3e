package kafka

import (
	"sync/atomic"
	"time"
)

// throttleClock measures the delays that produce quotas impose. It is safe for
// concurrent use.
type throttleClock struct {
	until atomic.Int64 // Unix nanoseconds
	total atomic.Int64 // nanoseconds; delays of several brokers overlap
}

func (c *throttleClock) extend(now, until time.Time) {
	for {
		was := c.until.Load()
		if until.UnixNano() <= was {
			return
		}
		if c.until.CompareAndSwap(was, until.UnixNano()) {
			c.total.Add(until.UnixNano() - max(was, now.UnixNano()))
			return
		}
	}
}

// active includes a second after each delay, so that it holds steadily under a quota.
func (c *throttleClock) active() bool {
	return time.Now().Add(-time.Second).UnixNano() < c.until.Load()
}

// throttle records the delay that a response announces. The broker reads no
// further request until then. Caller holds mu.
func (p *pipe) throttle(delay time.Duration) {
	if delay <= 0 {
		return
	}
	s, now := p.b.ses.s, time.Now()
	if !s.throttled.active() {
		if p.b.throttles++; shouldLog(p.b.throttles) {
			s.o.Logger.Warn("kafka: produce quota exceeded; waiting", "broker", p.b.id, "delay", delay,
				"hint", "raise producer_byte_rate or request_percentage for the sink's user to publish faster")
		}
	}
	p.mutedUntil = now.Add(delay)
	s.throttled.extend(now, p.mutedUntil)
}

// clockStart returns the time from which a request that was sent at t counts as
// unanswered. Caller holds mu.
func (p *pipe) clockStart(t time.Time) time.Time {
	if p.mutedUntil.After(t) {
		return p.mutedUntil
	}
	return t
}
