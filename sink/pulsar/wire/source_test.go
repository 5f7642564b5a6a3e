package wire

import (
	"fmt"
	"testing"

	"github.com/binlogmq/binlogmq/sink"
)

// numbered returns the messages 1 to n.
func numbered(n int64) (msgs []Message) {
	for id := int64(1); id <= n; id++ {
		msgs = append(msgs, message(id, &sink.Message{Key: []byte("k"), Value: fmt.Appendf(nil, "value %d", id)}))
	}
	return msgs
}

// reuse changes a message as its owner may once it is done.
func reuse(m Message) {
	copy(m.Source.Value(), "another row")
}

func checkValues(t *testing.T, b *broker) {
	t.Helper()
	for _, e := range b.entries(topic) {
		for i, id := range e.ids {
			if e.payloads[i] != fmt.Sprintf("value %d", id) {
				t.Fatalf("message %d is stored as %q", id, e.payloads[i])
			}
		}
	}
}

// A resend has the bytes of the first attempt, although the buffers of confirmed messages are reused.
func TestResendKeepsTheBytes(t *testing.T) {
	for name, what := range map[string]fate{"cut before": cutBefore, "cut after": cutAfter, "ledger fails": fails} {
		t.Run(name, func(t *testing.T) {
			both(t, func(t *testing.T, edit func(*ProducerOptions)) {
				b := newBroker(t)
				s := start(t, b, edit)
				defer s.close()
				msgs := numbered(2000)
				s.r.confirmed = func(id int64) { reuse(msgs[id-1]) }
				faults := 0
				b.set(func() {
					b.fate = func(e *fakeEntry) fate {
						if e.last < int64(600*(faults+1)) {
							return normal
						}
						faults++
						return what
					}
				})
				s.p.Send(msgs...)
				s.r.wait(t, 2000)
				checkIDs(t, b.ids(topic), 1, 2000)
				checkValues(t, b)
				b.set(func() {
					if faults == 0 {
						t.Error("no fault happened")
					}
				})
			})
		})
	}
}

// After Stop, the owner may reuse every message, be it queued, being written or sent later.
func TestStopReleasesTheMessages(t *testing.T) {
	for _, batching := range []bool{false, true} {
		n := &conn{maxMessage: defaultMaxMessage}
		n.wake.L = &n.mu
		p := testProducer(batching, "none")
		p.state, p.conn, p.last, p.probe, p.batchCap = open, n, -1, -1, batchBytes
		msgs := numbered(100)
		p.Send(msgs[:50]...)
		var w composer
		var l plan
		if p.fill(n, &w, &l); len(w.buf) == 0 {
			t.Fatal("nothing is written before Stop")
		}
		p.dropConnection() // a reconnect makes all messages unsent
		p.conn = n
		p.Stop()
		for _, m := range msgs {
			reuse(m)
		}
		p.Send(msgs[50:]...)
		w.buf = nil
		if p.fill(n, &w, &l); len(w.buf) > 0 {
			t.Errorf("%d bytes are written after Stop", len(w.buf))
		}
	}
}

// Stop waits for a writer that is reading the messages. The race detector reports it otherwise.
func TestStopDuringATurn(t *testing.T) {
	both(t, func(t *testing.T, edit func(*ProducerOptions)) {
		b := newBroker(t)
		s := start(t, b, edit)
		msgs := numbered(20_000)
		s.p.Send(msgs...)
		s.r.wait(t, 1000)
		s.p.Stop()
		for _, m := range msgs {
			reuse(m)
		}
		s.close()
		checkValues(t, b)
	})
}
