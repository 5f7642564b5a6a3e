package bridge

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/meta"
)

// The bridge asks for ownership at each step of its startup, so the stop can come at any of them.
func TestStopDuringStartupIsClean(t *testing.T) {
	h := randomHistory(t, rand.New(rand.NewPCG(1, 1)), 0)
	for step := range int64(2) {
		broker, disk := newFaultSink(1, 0), new(meta.Memory)
		must(t, disk.Save(t.Context(), testID, &meta.Record{Cursor: event.Cursor{Position: event.Position{File: "log.1", Offset: 4, ServerUUID: "u"}}}))
		var calls atomic.Int64
		reached, stopped := make(chan struct{}), make(chan struct{})
		r := newRig(t, h, disk, 0, 64).run(func(o *Options) {
			o.Sink, o.Exact = broker, true
			o.Owner = func() error {
				if calls.Add(1) != step+1 {
					return nil
				}
				close(reached)
				<-stopped
				return context.Canceled
			}
		})
		<-reached
		r.cancel()
		close(stopped)
		must(t, r.stop())
		record, err := disk.Load(t.Context(), testID)
		must(t, err)
		if saved, err := ParseState(record.Cursor.State); err != nil || saved != nil && !saved.Clean {
			t.Errorf("step %d: the state is %+v, %v; want a clean one", step, saved, err)
		}
		must(t, broker.Close(t.Context()))
	}
}
