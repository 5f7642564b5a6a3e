package verify

import (
	"context"
	"hash/maphash"

	"github.com/binlogmq/binlogmq/control/mirror/verify/message"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/sink"
)

// A verbatim screening digests each row as one text, instead of column by column. In a mirror, the
// last message of a key nearly always has the very bytes that the encoder gives its row now. For
// example, {"id":7,"qty":2} is hashed once on each side, and neither is split into fields.
//
// It is right because equal texts have equal columns, and the digest is as wide as the sum of the
// columns. Different texts prove nothing: {"qty":2,"id":7} is the same row. So their key stays
// unproven, and the inspection compares its columns. Keys, slots and the order of messages are
// judged as in any screening.
//
// That is cheaper only while few texts differ. So it needs a table without known drift, whose
// first message has the current columns in the current order. If many rows remain unproven
// nevertheless, an ordinary screening follows, whose verdicts spare the inspection most of them.

// screen runs the first stage.
func (c *comparison) screen(ctx context.Context) (*screening, error) {
	s := newScreening(c.topicReader)
	s.mayBeVerbatim = c.expectsEqualTexts()
	err := c.runStage(ctx, s, s.briefs)
	wasVerbatim := c.topicReader.verbatim
	c.topicReader.verbatim = false
	if err != nil || !wasVerbatim || s.unprovenRows <= c.env.opts.inspectedKeys {
		return s, err
	}
	c.topic.tables[0].tally = newTally()
	s = newScreening(c.topicReader)
	return s, c.runStage(ctx, s, s.briefs)
}

// expectsEqualTexts reports whether equal rows normally have equal texts, and equal texts mean equal rows.
func (c *comparison) expectsEqualTexts() bool {
	if len(c.topic.tables) > 1 {
		return false
	}
	s, f := c.env.sink, c.env.format
	// Other sinks keep a message with 1.50 after its column has been widened to 1.500.
	republishes := s.Mirror && s.AutoRepair != nil && s.AutoRepair.AfterAlter
	// Unless the digester is exact, a schema can change the meaning of a text.
	hasUnits := f.Connect && !c.topicReader.digester.exact
	needsSchema := hasUnits || f.avro != nil
	hasOneText := republishes && !needsSchema && !f.omitsNulls
	return hasOneText && len(c.env.driftOf(c.topic.tables[0], c.topic.name).Records) == 0
}

// sumText returns brief.value in a verbatim screening.
func (d *digester) sumText(row []byte) uint64 { return maphash.Bytes(d.seeds[0], row) >> 16 }

// decodeValue is format.decodeValue, but need not set the row's fields in a verbatim screening.
func (c *topicReader) decodeValue(ctx context.Context, topic string, r *sink.Record) (*message.Value, error) {
	if !c.verbatim {
		return c.env.format.decodeValue(ctx, topic, r)
	}
	value, _ := c.env.format.ValueText(r.Value) // nil if it is in another format
	return value, nil
}

func (s *screening) addVerbatimRows(ctx context.Context, t *table, rows *event.Event) error {
	f, b := s.env.format, &s.current
	previews := f.newPreviews(ctx, f.shaped)
	previews.verbatim = true
	return previews.of(asInserts(rows), func(m *sink.Message, key *message.Key, value *message.Value) error {
		b.entry = *s.rows.next(t, m, key)
		b.value = s.digester.sumText(value.RowText)
		if value.RowText == nil {
			b.flags |= flagUnreadable
		}
		return s.add(b)
	})
}
