package wire

import (
	"context"
	"time"
)

// HoldSubscription is the durable subscription that keeps messages for consumers
// that have not subscribed yet. Nothing is consumed through it.
const HoldSubscription = "binlogmq-hold"

const (
	holdConsumer = 1

	// Limits of the entries from which Backlog.Bytes is estimated.
	sampledEntries = 20
	countedEntries = 200
	sampledBytes   = 1 << 20
)

// Backlog describes the messages that HoldSubscription keeps in a partition.
type Backlog struct {
	Oldest   time.Time // publish time; zero if there are none
	Bytes    int64     // an estimate
	Messages int64     // likewise
}

// Hold makes an existing partition keep all later messages, and returns those that
// it keeps already.
func (c *Client) Hold(ctx context.Context, topic string) (b Backlog, err error) {
	return c.hold(ctx, topic, sampledEntries)
}

// CountHeld is Hold with a larger sample, which makes the result exact for a small backlog.
func (c *Client) CountHeld(ctx context.Context, topic string) (Backlog, error) {
	return c.hold(ctx, topic, countedEntries)
}

func (c *Client) hold(ctx context.Context, topic string, sample int64) (b Backlog, err error) {
	err = c.onHold(ctx, topic, func(r *scanner) (err error) {
		if b, err = r.backlog(sample); err != nil {
			return err
		}
		return r.closeConsumer(holdConsumer)
	})
	return b, err
}

// Touch is Hold without reading. It also resets the time after which the broker expires the subscription.
func (c *Client) Touch(ctx context.Context, topic string) error {
	return c.onHold(ctx, topic, func(r *scanner) error { return r.closeConsumer(holdConsumer) })
}

// Release stops keeping the messages that were published before a time.
func (c *Client) Release(ctx context.Context, topic string, before time.Time) error {
	return c.onHold(ctx, topic, func(r *scanner) error {
		// A seek could also move backwards, into messages that retention has kept.
		if b, err := r.backlog(1); err != nil || b.Oldest.IsZero() || !b.Oldest.Before(before) {
			return err
		}
		request := c.ids.Add(1)
		r.seeking = true
		b := appendNum(nil, seekConsumerID, holdConsumer)
		b = appendNum(b, seekRequestID, request)
		b = appendNum(b, seekMessagePublishTime, uint64(before.UnixMilli()))
		return r.call(cmdSeek, request, b)
	})
}

// ReleaseAll stops keeping the current messages.
func (c *Client) ReleaseAll(ctx context.Context, topic string) error {
	return c.onHold(ctx, topic, func(r *scanner) error {
		ledger, entry, err := r.lastPosition(holdConsumer)
		if err == nil {
			err = r.acknowledgeUpTo(holdConsumer, ledger, entry)
		}
		if err != nil {
			return err
		}
		return r.closeConsumer(holdConsumer)
	})
}

// EndHold deletes the subscription.
func (c *Client) EndHold(ctx context.Context, topic string) error {
	return c.onHold(ctx, topic, (*scanner).unsubscribe)
}

func (r *scanner) unsubscribe() error {
	request := r.c.ids.Add(1)
	return r.call(cmdUnsubscribe, request, closeBody(holdConsumer, request))
}

func (c *Client) onHold(ctx context.Context, topic string, use func(*scanner) error) error {
	return c.onSubscription(ctx, topic, HoldSubscription, use)
}

func (c *Client) onSubscription(ctx context.Context, topic, name string, use func(*scanner) error) error {
	r, err := c.newScanner(ctx, topic)
	if err != nil {
		return err
	}
	defer r.close()
	return r.do(ctx, func() error {
		if err := r.subscribeDurably(holdConsumer, name, false); err != nil {
			return err
		}
		return use(r)
	})
}

// backlog reads the subscription's first entries, and estimates the rest.
//
// Only positions say whether an entry will arrive. The broker's count of the backlog drifts
// after a seek, and stays wrong until the topic is unloaded.
func (r *scanner) backlog(sample int64) (b Backlog, err error) {
	last, next, err := r.span(holdConsumer)
	if err != nil || last.Entry < 0 || last.Before(next) {
		return b, err
	}
	var read int64
	for need := 1; !last.Before(next) && read < sample && b.Bytes < sampledBytes; read++ {
		// A batch takes a permit for each of its messages.
		if err := r.flow(holdConsumer, need); err != nil {
			return b, err
		}
		e, size, err := r.receive(holdConsumer)
		if err != nil {
			return b, err
		}
		if read == 0 {
			b.Oldest = time.UnixMilli(r.f.int(metadataPublishTime, 0))
		}
		b.Bytes, b.Messages = b.Bytes+int64(size), b.Messages+int64(e.Messages)
		need, next = e.Messages, Position{e.Ledger, e.Entry + 1}
	}
	if last.Before(next) {
		return b, nil
	}
	request := r.c.ids.Add(1)
	body := appendNum(nil, statsRequestID, request)
	body = appendNum(body, statsConsumerID, holdConsumer)
	if err := r.send(cmdConsumerStats, body); err != nil {
		return b, err
	}
	if _, err := r.await(cmdConsumerStatsAnswer, statsAnswerRequestID, request); err != nil {
		return b, err
	}
	entries := max(r.f.int(statsAnswerMsgBacklog, 0), read+1)
	b.Messages, b.Bytes = b.Messages*entries/read, b.Bytes/read*entries
	return b, nil
}

// subscribeDurably joins a subscription of the type Failover, in which a stale
// connection blocks nobody. A new one starts at the earliest or after the latest message.
func (r *scanner) subscribeDurably(consumer uint64, name string, fromStart bool) error {
	request := r.c.ids.Add(1)
	b := appendText(nil, subscribeTopic, r.topic)
	b = appendText(b, subscribeSubscription, name)
	b = appendNum(b, subscribeSubType, subTypeFailover)
	b = appendNum(b, subscribeConsumerID, consumer)
	b = appendNum(b, subscribeRequestID, request)
	if fromStart {
		b = appendNum(b, subscribeInitialPosition, positionEarliest)
	} else {
		b = appendBool(b, subscribeForceTopicCreation, false)
	}
	return r.call(cmdSubscribe, request, b)
}

// acknowledgeUpTo sends a cumulative acknowledgement, unless there is no such entry.
func (r *scanner) acknowledgeUpTo(consumer uint64, ledger, entry int64) error {
	if entry < 0 {
		return nil
	}
	b := appendNum(nil, ackConsumerID, consumer)
	b = appendNum(b, ackAckType, ackCumulative)
	b = appendData(b, ackMessageID, messageID(ledger, entry))
	return r.send(cmdAck, b)
}
