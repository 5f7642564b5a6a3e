package wire

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync/atomic"
)

const (
	registerSubscription = "binlogmq-marker"
	registerConsumer     = 1
)

// The broker's deduplication stores each producer name for six hours, so all writes of a
// process share one. It is random, so that another process's sequence IDs do not count.
var (
	registerWriter   = rand.Text()
	registerSequence atomic.Int64
)

// Register stores one small value as the last message of a topic. That message
// stays in the backlog of a durable subscription, so the broker neither trims it
// nor deletes the topic. A Register is not safe for concurrent use.
type Register struct {
	client *Client
	topic  string

	watcher       *scanner // a reader that only asks for the last position
	ledger, entry int64    // position of value
	value         string
}

// Register returns the register in a topic or partition. It does not connect.
func (c *Client) Register(topic string) *Register { return &Register{client: c, topic: topic} }

// Read returns the value, or "" if the topic is empty. It does not create the
// topic. After a success the connection stays open until Close.
func (g *Register) Read(ctx context.Context) (value string, err error) {
	first := g.watcher == nil
	if first {
		if g.watcher, err = g.client.newScanner(ctx, g.topic); err != nil {
			return "", err
		}
	}
	err = g.watcher.do(ctx, func() error {
		if first {
			if err := g.watcher.subscribe(registerConsumer, -1, -1, 0); err != nil {
				return err
			}
		}
		ledger, entry, err := g.watcher.lastPosition(registerConsumer)
		if err != nil || !first && ledger == g.ledger && entry == g.entry {
			return err
		}
		g.ledger, g.entry, g.value = ledger, entry, ""
		_, err = g.client.Scan(ctx, g.topic, From{Entries: 1}, func(e *Stored) error {
			g.value = string(e.Payload)
			return nil
		})
		return err
	})
	if err != nil {
		g.Close()
		return "", err
	}
	return g.value, nil
}

// Close closes the connection that Read keeps open.
func (g *Register) Close() {
	if g.watcher != nil {
		g.watcher.close()
		g.watcher = nil
	}
}

// Write durably replaces the value. writer is the prefix of the producer name.
// After an error, the register may have either value.
func (g *Register) Write(ctx context.Context, writer, value string) error {
	r, err := g.client.newScanner(ctx, g.topic)
	if err != nil {
		return err
	}
	defer r.close()
	return r.do(ctx, func() error {
		if err := r.subscribeDurably(registerConsumer, registerSubscription, true); err != nil {
			return err
		}
		ledger, entry, err := r.lastPosition(registerConsumer)
		if err != nil {
			return err
		}
		if err := g.produce(ctx, writer, value); err != nil {
			return err
		}
		if err := r.acknowledgeUpTo(registerConsumer, ledger, entry); err != nil { // releases the earlier values
			return err
		}
		return r.closeConsumer(registerConsumer)
	})
}

// Release deletes the subscription that keeps the value and its topic.
func (g *Register) Release(ctx context.Context) error {
	return g.client.onSubscription(ctx, g.topic, registerSubscription, (*scanner).unsubscribe)
}

func (g *Register) produce(ctx context.Context, writer, value string) error {
	receipt := make(Outcome, 1)
	p, err := g.client.Open(ctx, ProducerOptions{Topic: g.topic, Name: writer + "/" + registerWriter}, receipt)
	if err != nil {
		return err
	}
	defer p.Close()
	ctx, cancel := g.client.bound(ctx)
	defer cancel()
	// Each attempt needs a higher ID, because the broker may have stored one that failed.
	p.Send(NewMessage(registerSequence.Add(1), []byte(value)))
	select {
	case err := <-receipt: // a duplicate may not be in the topic, so Write must not release the previous value
		return err
	case <-ctx.Done():
		return fmt.Errorf("no receipt from %s: %w", g.topic, ctx.Err())
	}
}
