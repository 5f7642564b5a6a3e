package kafka

import (
	"log/slog"
	"testing"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// TestOneBatchAloneI4: until the broker has acknowledged a batch, in a new session, after an error and after a lane has been
// synchronized, nothing follows the batch that is in flight. A broker that knows nothing of a producer takes any sequence, so that a second
// batch would be stored though the first was lost.
func TestOneBatchAloneI4(t *testing.T) {
	for _, sequenced := range []bool{false, true} {
		ses := &session{s: &Sink{o: Options{Kafka: config.Kafka{RequestsInFlight: 5}}}}
		b := &broker{ses: ses}
		b.pipe = &pipe{b: b}
		l := &lane{ses: ses, broker: b, t: &topic{name: "t"}}
		synchronized := func() {
			if sequenced {
				l.seq = &laneSync{on: b.pipe}
			}
		}
		synchronized()
		for range 8 {
			l.enqueue(wire.Entry{})
		}
		alone := func(when string) {
			t.Helper()
			if !l.sendable() {
				t.Fatalf("sequenced %t: %s nothing is sent", sequenced, when)
			}
			l.inflight = 1
			if l.sendable() {
				t.Errorf("sequenced %t: %s a second batch follows the first", sequenced, when)
			}
		}
		alone("at first")
		l.answered(false)
		l.inflight = 1
		if !l.sendable() {
			t.Errorf("sequenced %t: one by one although the broker has acknowledged", sequenced)
		}
		l.inflight = 2
		l.answered(true)
		if l.sendable() {
			t.Errorf("sequenced %t: a batch follows while one after the failed one is in flight", sequenced)
		}
		l.answered(false)
		synchronized()
		alone("after an error")
		if !sequenced {
			continue
		}
		l.answered(false)
		l.seq = &laneSync{c: &partitionState{}, running: true} // as on a new connection, which is no error
		ses.s.sequences, ses.s.o.Logger = &sequenceTracker{}, slog.New(slog.DiscardHandler)
		l.release(b.pipe, false)
		alone("once it is synchronized")
	}
}
