package canaltcp

import (
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/client"
)

func TestReconnectRepeatsNoAcknowledgedEntry(t *testing.T) {
	r := newRig(t, Options{Batch: "events"})
	r.h.write(5)
	c := r.connect(1001, "")
	var ids []string
	for range 3 * 5 { // begin, row and end of each transaction
		m, err := c.GetWithoutAck(t.Context(), 1, client.WaitFull)
		r.must(err)
		ids = append(ids, r.ids(m)...)
		r.must(c.Ack(t.Context(), m.ID))
		r.must(c.Disconnect(t.Context()))
		for r.tcp.connections.Load() > 0 {
			time.Sleep(time.Millisecond)
		}
		r.must(c.Connect(t.Context()))
	}
	equal(t, "rows", ids, sequence(1, 5, 1))
}
