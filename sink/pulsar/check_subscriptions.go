package pulsar

import (
	"context"
	"fmt"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/pulsarsetup"
	"github.com/binlogmq/binlogmq/internal/lib/silence"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// checkPreparedHolds is for a namespace in which only an administrator can create subscriptions.
// The test topic then says nothing about the others, so it asks each of them.
func (c *checker) checkPreparedHolds(ctx context.Context, ns string) {
	c.warn(ns, "the broker creates no subscriptions, so each new topic blocks the sink until an administrator creates "+wire.HoldSubscription,
		pulsarsetup.AutoSubscribe(ns))
	var commands []string
	for _, name := range c.topics {
		if name.namespace != ns {
			continue
		}
		needed, err := c.holdCommands(ctx, name)
		if err != nil {
			c.warnOf(name.full, fmt.Errorf("could not check whether the sink may subscribe: %w", err))
			continue
		}
		silence.Progress(ctx)
		commands = append(commands, needed...)
	}
	if commands != nil {
		problem := "topics lack the subscription " + wire.HoldSubscription + ", which keeps messages for later consumers, and the sink may not create it"
		c.fail(ns, errcode.PulsarHoldDenied.New(problem).WithFix(strings.Join(commands, "\n")))
	}
}

// holdCommands returns the commands after which each partition of a topic has the subscription.
func (c *checker) holdCommands(ctx context.Context, name topicName) ([]string, error) {
	subscribe := pulsarsetup.Subscribe(name.full, wire.HoldSubscription)
	exists, err := c.exists(ctx, name)
	if err != nil {
		return nil, err
	}
	if !exists {
		return []string{pulsarsetup.Create(name.full, c.opt.partitionsOf(name)), subscribe}, nil
	}
	client := c.marker.client
	count, err := client.ExistingPartitions(ctx, name.full)
	if err != nil {
		return nil, err
	}
	for _, partition := range name.partitions(int32(count)) {
		subscribed, err := client.HasSubscription(ctx, partition, wire.HoldSubscription)
		if err != nil && !isMissing(err) { // a partition can be missing until its first use
			return nil, err
		}
		if !subscribed {
			return []string{subscribe}, nil
		}
	}
	return nil, nil
}
