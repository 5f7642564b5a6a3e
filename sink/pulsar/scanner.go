package pulsar

import (
	"context"

	"github.com/binlogmq/binlogmq/internal/lib/ownership"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

var _ sink.Scanner = (*Sink)(nil)

// Scan implements sink.Scanner. It reads the compacted view if there is one.
// Pulsar does not report whether retention has removed messages.
func (s *Sink) Scan(ctx context.Context, c *sink.ScanCursor, visit func(*sink.Record) error) error {
	name, err := parseTopic(c.Topic)
	if err != nil {
		return err
	}
	n, err := s.session()
	if err != nil {
		return err
	}
	count, err := n.backend.existingPartitions(ctx, name.full)
	if err != nil {
		return err
	}
	topic := name.full
	if count > 0 {
		topic = name.partition(c.Partition)
	}
	var decoder wire.Decoder
	var writer string
	own := c.Claim
	own.Add(ownership.Producer{ID: s.opt.producerName()}, ownership.PerName) // in case there is no claim
	// Start at the last entry that was read. If it remains, so do all later ones.
	from, connected := wire.From{Ledger: c.Segment, Entry: max(c.Offset-1, 0), Compacted: true, Resumed: c.Offset > 0}, c.Offset == 0
	err = n.backend.scan(ctx, topic, from, func(e *wire.Stored) error {
		if e.Ledger == c.Segment && e.Entry == c.Offset-1 {
			connected = true
			return nil
		}
		c.Overtaken = c.Overtaken || !connected
		if writer != string(e.Producer) {
			writer = string(e.Producer)
		}
		err := decoder.Decode(e, func(m *sink.Record) error {
			m.Producer, m.Segment, m.Offset = writer, e.Ledger, e.Entry
			if err := s.attribute(ctx, &own, m); err != nil {
				return err
			}
			return visit(m)
		})
		if err == nil {
			c.Segment, c.Offset = e.Ledger, e.Entry+1
		}
		return err
	})
	if isMissing(err) {
		err = nil // a partition that was never used, or was deleted for inactivity
	}
	c.Overtaken = c.Overtaken || err == nil && !connected
	return err
}
