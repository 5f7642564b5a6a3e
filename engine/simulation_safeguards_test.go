package engine_test

import (
	"slices"
	"testing"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// The final checks require the changes that were committed during the stop.
func TestAddedSinkWaitsForADecisionAboutHiddenColumns(t *testing.T) {
	script(t, "mask mask:1 write check", func(w *world) {
		w.keeps = false
		w.do("sink:2 write")
		w.settle()
		sinks := w.owner().status().Sinks
		i := slices.IndexFunc(sinks, func(s admin.Sink) bool { return s.Name == "c" })
		if i < 0 || errcode.Parse(sinks[i].Error).Code != errcode.SinkColumnUndecided {
			w.t.Errorf("the added sink has not stopped: %+v", sinks)
		}
		if leaked := w.named("c").broker.Messages(); len(leaked) > 0 {
			w.t.Errorf("it has published %+v", leaked)
		}
		w.keeps = true
		w.reload()
	})
}
