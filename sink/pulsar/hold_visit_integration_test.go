//go:build integration

package pulsar

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// I17: the subscription returns, and the messages that it may have lost are reported first.
func TestDeletedHoldReturns(t *testing.T) {
	t.Parallel()
	b, ns := retained(t)
	topic := newTopicName(ns, "t")
	var reports atomic.Int64
	o := options(b, kinds[0], "deleted-hold")
	o.Hold = &config.PulsarHold{Time: config.Duration(time.Hour), Bytes: 1 << 30}
	o.ListTopics = func(context.Context) ([]string, error) { return []string{topic.full}, nil }
	o.OnHoldLost = func(context.Context, string) error {
		reports.Add(1)
		return nil
	}
	unsubscribe := func() {
		rest(t, b, http.MethodDelete, topic.path()+"/subscription/"+wire.HoldSubscription+"?force=true", "")
	}
	visit := func(s *Sink) {
		p := s.holds.partition(topic.full)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.visitedAt = time.Now().Add(-2 * idleVisitInterval)
		must(t, s.holds.release(within(t), topic.full, p, time.Now()))
	}
	expect := func(when string, held int, reported int64) {
		t.Helper()
		if got := heldEntries(t, b, topic); got != held || reports.Load() != reported {
			t.Fatalf("%s: %d messages are held, after %d reports", when, got, reports.Load())
		}
	}

	s := resume(t, o, nil)
	send(t, s, topic.full, 1, 10)
	visit(s)
	expect("with the subscription", 10, 0)
	unsubscribe()
	visit(s)
	expect("after its deletion", 0, 1)
	unsubscribe()
	visit(s)
	expect("after its deletion without messages", 0, 1)
	send(t, s, topic.full, 11, 15)
	expect("after new messages", 5, 1)

	state := s.AppendState(nil)
	must(t, s.Close(within(t)))
	unsubscribe()
	visit(resume(t, o, state))
	expect("after its deletion during a stop", 0, 2)
}
