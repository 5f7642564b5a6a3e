package wire

import (
	"context"
	"math"
	"strings"
)

// Position identifies an entry of a partition.
type Position struct{ Ledger, Entry int64 }

// Before reports whether p precedes q.
func (p Position) Before(q Position) bool {
	return p.Ledger < q.Ledger || p.Ledger == q.Ledger && p.Entry < q.Entry
}

// Bounds returns the position of the first entry that retention has kept, and the position
// after the last entry that was written. If retention has removed that entry, end is before
// start, until the broker reloads the topic. It needs the consume permission.
func (c *Client) Bounds(ctx context.Context, topic string) (start, end Position, err error) {
	err = c.withScanner(ctx, topic, func(r *scanner) error {
		last, first, err := r.locate(earliest, false)
		if start, end = first, (Position{last.Ledger, last.Entry + 1}); err != nil || last.Entry >= 0 {
			return err
		}
		if err := r.closeConsumer(r.consumer); err != nil {
			return err
		}
		_, end, err = r.locate(latest, false)
		return err
	})
	return start, end, err
}

// HasEntries reports whether the broker knows of an entry in a topic or its compacted
// view. It needs the consume permission, and reads no entry.
func (c *Client) HasEntries(ctx context.Context, topic string) (found bool, err error) {
	last, err := c.lastEntry(ctx, topic, true)
	if err == nil && last.Entry < 0 { // compaction may have removed every key
		last, err = c.lastEntry(ctx, topic, false)
	}
	return err == nil && last.Ledger >= 0 && last.Entry >= 0, err
}

// HasSubscription reports whether a partition has a durable subscription. It opens a reader of
// that name, which the broker then refuses. It needs the consume permission, and leaves nothing.
func (c *Client) HasSubscription(ctx context.Context, topic, name string) (found bool, err error) {
	err = c.withScanner(ctx, topic, func(r *scanner) error {
		r.consumer++
		err := r.subscribeAs(name, r.consumer, latest, latest, 0)
		found = Code(err) == CodeNotAllowed && strings.Contains(err.Error(), "Durable subscription with the same name")
		if found {
			return nil
		}
		return err
	})
	return found, err
}

// LastEntry returns the position of a topic's newest entry. Its Entry is negative if there is none.
func (c *Client) LastEntry(ctx context.Context, topic string) (Position, error) {
	return c.lastEntry(ctx, topic, false)
}

// lastEntry returns the last entry that a consumer would get. Its Entry is negative if there is none.
func (c *Client) lastEntry(ctx context.Context, topic string, compacted bool) (last Position, err error) {
	err = c.withScanner(ctx, topic, func(r *scanner) error {
		last, _, err = r.locate(earliest, compacted)
		return err
	})
	return last, err
}

// Special values for both parts of the position at which a consumer starts.
const (
	earliest = -1
	latest   = math.MaxInt64
)

// locate subscribes a new consumer. It returns the last entry that the broker would
// deliver, and the position of the consumer's next entry.
func (r *scanner) locate(at int64, compacted bool) (last, next Position, err error) {
	r.consumer++
	r.compacted = compacted
	if err = r.subscribe(r.consumer, at, at, 0); err != nil {
		return last, next, err
	}
	return r.span(r.consumer)
}

// span is locate for an existing consumer that has received nothing.
func (r *scanner) span(consumer uint64) (last, next Position, err error) {
	last.Ledger, last.Entry, err = r.lastPosition(consumer)
	if err == nil {
		err = r.id.parse(r.f.bytes(lastAnswerConsumerMarkDeletePosition))
	}
	next = r.id.position()
	next.Entry++
	return last, next, err
}
