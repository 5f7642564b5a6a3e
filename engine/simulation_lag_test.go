package engine_test

import (
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/engine/internal/simulated"
)

// A catch-up reader may wait for its turn, or search for its position, before it delivers a change.
func TestLagWhileACatchUpReaderDeliversNothing(t *testing.T) {
	script(t, "write check pause:1 write:3 write:3 write:3 write:3 check", func(w *world) {
		release := w.db.Hang(func(r simulated.Reader) bool { return r.Number != 0 || r.Beside })
		w.do("pause:1")
		e := w.owner().engine
		const wait = stuckAfter / 4
		time.Sleep(wait)
		e.Status()
		time.Sleep(wait)
		d := e.Status().Destinations[0]
		if sink := d.Sinks[1]; !sink.CatchingUp || sink.Error != "" || min(sink.LagSeconds, d.LagSeconds) < wait.Seconds() {
			w.t.Errorf("want a sink that catches up without an error, at least %s behind; the destination's lag is %v s, and the sink is %+v", wait, d.LagSeconds, sink)
		}
		release()
		time.Sleep(wait)
		if d := e.Status().Destinations[0]; d.LagSeconds != 0 {
			w.t.Errorf("the lag stays after the catch-up: %+v", d)
		}
	})
}

func TestLagOfAClientWhoseCatchUpReaderDeliversNothing(t *testing.T) {
	script(t, "write client write:3 write:3 write:3 write:3 check", func(w *world) {
		release := w.db.Hang(func(r simulated.Reader) bool { return r.Number != 0 || r.Beside })
		e := w.owner().engine
		client := e.Server().Client(w.client().id)
		w.must(client.Subscribe(w.t.Context(), ""))
		const wait = stuckAfter / 4
		time.Sleep(wait)
		e.Status()
		time.Sleep(wait)
		d := e.Status().Destinations[0]
		if c := d.Sinks[len(d.Sinks)-1]; c.Kind != "embedded" || !c.CatchingUp || min(c.LagSeconds, d.LagSeconds) < wait.Seconds() {
			w.t.Errorf("want a client that catches up, at least %s behind; the destination's lag is %v s, and the client is %+v", wait, d.LagSeconds, c)
		}
		release()
		w.must(client.Disconnect(w.t.Context()))
		e.Status()

		// It catches up between two reports, and then needs a reader again.
		began := time.Now()
		w.do("client write:3 write:3 write:3 write:3 check")
		release = w.db.Hang(func(r simulated.Reader) bool { return r.Number != 0 || r.Beside })
		defer release()
		w.must(client.Subscribe(w.t.Context(), ""))
		time.Sleep(wait)
		d = e.Status().Destinations[0]
		if c := d.Sinks[len(d.Sinks)-1]; !c.CatchingUp || c.LagSeconds < wait.Seconds() || c.LagSeconds > time.Since(began).Seconds() {
			w.t.Errorf("want a client that catches up, without the lag of its earlier connection: %+v", c)
		}
		w.must(client.Disconnect(w.t.Context()))
	})
}
