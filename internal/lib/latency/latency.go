// Package latency adds up the time that some work spends on network round trips. No server
// works for it during that time, so a limit on its load should not count it.
package latency

import (
	"context"
	"sync/atomic"
	"time"
)

// Meter is safe for concurrent use. The zero value is ready.
type Meter struct{ total atomic.Int64 }

type meterKey struct{}

// Attach returns a context whose round trips go to m.
func (m *Meter) Attach(parent context.Context) context.Context {
	return context.WithValue(parent, meterKey{}, m)
}

// Take returns the time that was added since its last call.
func (m *Meter) Take() time.Duration { return time.Duration(m.total.Swap(0)) }

// Add notes one round trip, if ctx has a Meter.
func Add(ctx context.Context, roundTrip time.Duration) {
	if m, ok := ctx.Value(meterKey{}).(*Meter); ok {
		m.total.Add(int64(roundTrip))
	}
}
