package kafka

import (
	"context"
	"fmt"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

var _ sink.Scanner = (*Sink)(nil)

// Scan implements sink.Scanner.
func (s *Sink) Scan(ctx context.Context, c *sink.ScanCursor, visit func(*sink.Record) error) error {
	writers, err := clusterView{s}.newAttribution(ctx, c)
	if err != nil {
		return err
	}
	return s.logs.withLog(ctx, wire.PartitionID{Topic: c.Topic, Partition: c.Partition}, func(l *wire.PartitionLog) error {
		end, err := l.AwaitStable(s.o.RequestTimeout)
		if err != nil {
			return err
		}
		c.Overtaken = c.Overtaken || end < c.Offset // the topic was recreated
		l.Isolation, l.Transient = wire.ReadCommitted, true
		aborting := map[int64]bool{}
		var m sink.Record
		for b, err := range wire.ReadBatches(l, c.Offset, end) {
			if err != nil {
				return err
			}
			c.Overtaken = c.Overtaken || c.Offset > 0 && l.LogStart > c.Offset
			if l.Committed(b, aborting) {
				if err := writers.describe(ctx, b, &m); err != nil {
					return err
				}
				if err := visitRecords(b, max(l.LogStart, c.Offset), &m, visit); err != nil {
					return fmt.Errorf("batch at offset %d: %w", b.Base, err)
				}
			}
			c.Offset = b.Last() + 1
		}
		start, err := l.Start()
		if err != nil {
			return err
		}
		c.Untrimmed = start == 0
		c.Overtaken = c.Overtaken || c.Offset > 0 && start > c.Offset
		c.Offset = max(c.Offset, end) // compaction may have removed the last batches
		return nil
	})
}

// visitRecords skips the records before start, which were read or deleted although
// their batch remains.
func visitRecords(b *wire.BatchHeader, start int64, m *sink.Record, visit func(*sink.Record) error) error {
	return wire.EachRecord(b.Raw, func(r wire.Record) (err error) {
		if m.Headers, err = r.AppendHeaders(m.Headers[:0]); err != nil || b.Base+r.OffsetDelta < start {
			return err
		}
		m.Key, m.Value, m.Offset = r.Key, r.Value, b.Base+r.OffsetDelta
		return visit(m)
	})
}
