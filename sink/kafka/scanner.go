package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/sink"
)

var _ sink.Scanner = (*Sink)(nil)

// Scan implements sink.Scanner. At-least-once delivery has a new producer ID in
// each run, so it recognizes none of its messages.
func (s *Sink) Scan(ctx context.Context, c *sink.ScanCursor, visit func(*sink.Record) error) error {
	own, known, err := s.ownProducer(ctx, c.State)
	if err != nil {
		return err
	}
	return s.withLog(ctx, partitionID{c.Topic, c.Partition}, func(l *partitionLog) error {
		end, err := l.awaitStable(s.o.RequestTimeout)
		if err != nil {
			return err
		}
		l.isolation = readCommitted
		aborting := map[int64]bool{}
		var m sink.Record
		for b, err := range readBatches(l, c.Offset, end) {
			if err != nil {
				return err
			}
			c.Overtaken = c.Overtaken || c.Offset > 0 && l.logStart > c.Offset
			if l.committed(b, aborting) {
				m.Own, m.Time = known && b.producerID == own, b.maxTimestamp()
				if err := visitRecords(b, l.logStart, &m, visit); err != nil {
					return fmt.Errorf("batch at offset %d: %w", b.base, err)
				}
			}
			c.Offset = b.last() + 1
		}
		start, err := l.start()
		c.Untrimmed = err == nil && start == 0
		c.Overtaken = c.Overtaken || c.Offset > 0 && start > c.Offset
		return err
	})
}

// visitRecords skips the records before start, which were deleted although
// their batch remains.
func visitRecords(b *batchHeader, start int64, m *sink.Record, visit func(*sink.Record) error) error {
	return eachRecord(b.raw, func(r record) (err error) {
		if m.Headers, err = r.appendHeaders(m.Headers[:0]); err != nil || b.base+r.offsetDelta < start {
			return err
		}
		m.Key, m.Value = r.key, r.value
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
	err = s.withLog(ctx, partitionID{s.cursorTopic(), 0}, func(l *partitionLog) error {
		end, err := l.offset(latestOffset)
		if err != nil {
			return err
		}
		for b, err := range readBatches(l, end-1, end) {
			if err != nil {
				return err
			}
			id, known = b.producerID, b.attributes()&attrTransactional != 0
		}
		return nil
	})
	return id, known, err
}

// withLog calls read with a temporary connection to the partition's leader.
func (s *Sink) withLog(ctx context.Context, id partitionID, read func(*partitionLog) error) error {
	byLeader, missing, err := s.leaders(ctx, map[string]int32{id.topic: id.partition + 1})
	if err != nil {
		return err
	}
	if len(missing) > 0 {
		return topicError(id.topic, errors.New("it does not exist"))
	}
	for addr, ids := range byLeader {
		if slices.Contains(ids, id) {
			return s.atLeader(ctx, addr, func(c *conn) error { return read(s.openLog(ctx, c, id)) })
		}
	}
	return topicError(id.topic, fmt.Errorf("partition %d %w", id.partition, errNoLeader))
}
