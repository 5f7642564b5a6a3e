package verify

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/binlogmq/binlogmq/control/mirror/policy"
	"github.com/binlogmq/binlogmq/internal/lib/syntax/headername"
	"github.com/binlogmq/binlogmq/sink"
)

// A stub stands for its row only while the sink would send a stub again. Otherwise the topic
// lacks values that a repair can publish. The same holds for a split value that lacks some parts.

// stubVerdict returns how close to equal a message with flagOversized can be.
func stubVerdict(m *entry) policy.Message {
	if m.is(flagOutdatedStub) {
		return policy.OutdatedStub
	}
	return policy.Stub
}

// markOutdatedStub sets flagOutdatedStub. It leaves that to full comparisons: every cascade
// nominates all stubs of its table, and would send again those rows that still do not fit.
func (c *topicReader) markOutdatedStub(ctx context.Context, e *entry, r *sink.Record) error {
	if !e.is(flagOversized) || c.selection.nominees != nil {
		return nil
	}
	outdated, err := c.isOutdatedStub(ctx, r)
	if outdated {
		e.flags |= flagOutdatedStub
	}
	return err
}

func (c *topicReader) isOutdatedStub(ctx context.Context, r *sink.Record) (bool, error) {
	oversize := c.env.sink.Oversize
	header := slices.IndexFunc(r.Headers, func(h sink.Header) bool { return h.Name == headername.Stub })
	if header < 0 { // it lacks parts
		return oversize != "split", nil
	}
	if oversize != "stub" && oversize != "dead_letter" {
		return true, nil
	}
	var whole struct{ Bytes int }
	if json.Unmarshal(r.Headers[header].Value, &whole) != nil { // another producer wrote it
		return false, nil
	}
	limit, err := c.sizeLimit(ctx)
	return whole.Bytes <= limit-overhead(r), err
}

// overhead returns an upper bound on what counts toward the limit besides a message's value.
// With a lower number, a stub just above the limit would be repaired again and again.
func overhead(r *sink.Record) int {
	m := sink.Message{Key: r.Key, Headers: r.Headers}
	return m.Framed() + len(r.Key)/3 // Pulsar may have the key in Base64
}

// sizeLimit returns the size above which the sink makes stubs, or 0 if it is unknown. An epoch
// keeps the first limit that it saw, so the broker's matters only for a topic that it has not used.
func (c *topicReader) sizeLimit(ctx context.Context) (int, error) {
	s := c.env
	if s.sink.MaxMessage > 0 {
		return int(s.sink.MaxMessage), nil
	}
	if limit, pinned := s.saved.Limits[c.topic.name]; pinned {
		return limit, nil
	}
	if c.topicLimit == nil {
		bounded, cancel := context.WithTimeout(ctx, s.brokerWait())
		defer cancel()
		limit, err := s.broker.MessageLimit(bounded, c.topic.name)
		if err != nil {
			return 0, topicError(ctx, err)
		}
		c.topicLimit = &limit
	}
	return *c.topicLimit, nil
}
