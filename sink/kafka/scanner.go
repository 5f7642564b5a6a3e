package kafka

import (
	"context"
	"fmt"
	"strconv"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

var _ sink.Scanner = (*Sink)(nil)

// Scan implements sink.Scanner. At-least-once delivery has a new producer ID in
// each run, so it recognizes none of its messages.
func (s *Sink) Scan(ctx context.Context, c *sink.ScanCursor, visit func(*sink.Record) error) error {
	own, known, err := s.ownProducer(ctx, c.State)
	if err != nil {
		return err
	}
	return s.logs.withLog(ctx, wire.PartitionID{Topic: c.Topic, Partition: c.Partition}, func(l *wire.PartitionLog) error {
		end, err := l.AwaitStable(s.o.RequestTimeout)
		if err != nil {
			return err
		}
		c.Overtaken = c.Overtaken || end < c.Offset // the topic was recreated
		l.Isolation = wire.ReadCommitted
		aborting := map[int64]bool{}
		var m sink.Record
		for b, err := range wire.ReadBatches(l, c.Offset, end) {
			if err != nil {
				return err
			}
			c.Overtaken = c.Overtaken || c.Offset > 0 && l.LogStart > c.Offset
			if l.Committed(b, aborting) {
				m.Own, m.Time = known && b.ProducerID == own, b.MaxTimestamp()
				if m.Producer = ""; b.ProducerID >= 0 {
					m.Producer = strconv.FormatInt(b.ProducerID, 10)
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

// ownProducer returns the producer ID that the sink keeps across runs and epochs.
func (s *Sink) ownProducer(ctx context.Context, state []byte) (id int64, known bool, err error) {
	if len(state) == 0 {
		return 0, false, nil
	}
	if !isProducerState(state) {
		saved, err := parseState(state)
		return saved.id.producerID, err == nil, err
	}
	// Only this sink writes to its cursor topic.
	err = s.logs.withLog(ctx, wire.PartitionID{Topic: s.o.cursorTopic(), Partition: 0}, func(l *wire.PartitionLog) error {
		end, err := l.Offset(wire.LatestOffset)
		if err != nil {
			return err
		}
		for b, err := range wire.ReadBatches(l, end-1, end) {
			if err != nil {
				return err
			}
			id, known = b.ProducerID, b.Attributes()&wire.AttrTransactional != 0
		}
		return nil
	})
	return id, known, err
}
