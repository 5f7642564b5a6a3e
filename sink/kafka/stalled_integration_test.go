//go:build integration

package kafka

import (
	"testing"
	"time"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
	"github.com/binlogmq/binlogmq/test/testenv"
)

// The followers are also controllers, so the in-sync set cannot shrink while both are frozen.
func TestRestartWhileFollowersAreFrozen(t *testing.T) {
	testenv.FullOnly(t)
	t.Parallel()
	k, ctx := testenv.NewKafka(t, 3, "broker.session.timeout.ms=30000"), ctxFor(t, patience)
	topic := k.Topic(1)
	k.MoveLeader(topic, 0, 1)
	leader := k.Bootstrap[:1]
	first := newSequenced(t, at(leader), nil, sink.Same)
	publishAll(t, first, numbered(nil, topic, 1, 0, 10))
	first.Acknowledge(first.Mark())
	state := first.AppendState(nil)

	k.Pause(2)
	k.Pause(3)
	_, err := first.Publish(ctx, sink.NewSlab(numbered(new(fates), topic, 1, 10, 4)...))
	must(t, err)
	must(t, first.logs.conns.With(ctx, leader[0], func(c *wire.Conn) error {
		for ; ; time.Sleep(10 * time.Millisecond) {
			if ends, err := c.LogEnds(ctx, []wire.PartitionID{{Topic: topic}}); err != nil || ends[0] == 14 {
				return err
			}
		}
	}))
	must(t, first.Close(ctx))

	s := newSequenced(t, Options{Brokers: leader, disagreeAfter: 2 * time.Second}, state, sink.Same)
	resume := func() {
		k.Resume(2)
		k.Resume(3)
	}
	waitsForReplicas(t, s, resume, func() error { return firstError(t, s, topic, 1, 10, 10) })
	verify(t, readAll(t, k.Bootstrap, topic, 20), 20)
}
