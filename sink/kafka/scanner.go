package kafka

import (
	"context"
	"fmt"
	"time"

	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

const (
	configTombstoneRetention  = "delete.retention.ms"
	defaultTombstoneRetention = 24 * time.Hour

	// latestOffsets is the reach of ScanCursor.Latest. The last offsets may be transaction markers.
	latestOffsets = 100
)

// Scan implements sink.Broker.
//
// Compaction removes a tombstone delete.retention.ms after the key's earlier messages. So a
// cursor can have seen a key and missed its tombstone only if it meets a gap in the offsets
// later than that after ScanCursor.Since.
func (s *Sink) Scan(ctx context.Context, c *sink.ScanCursor, visit func(*sink.Record) error) error {
	writers, err := clusterView{s}.newAttribution(ctx, c)
	if err != nil {
		return err
	}
	return s.scan(ctx, c, writers, nil, visit)
}

// scan asks the broker for the partition's bounds, unless they are known.
func (s *Sink) scan(ctx context.Context, c *sink.ScanCursor, writers *attribution, known *bounds, visit func(*sink.Record) error) error {
	began := time.Now()
	if known != nil {
		began = known.asked
	}
	if c.Since.IsZero() || c.Offset == 0 {
		c.Since = began
	}
	read := extent{from: c.Offset, end: c.Offset}
	err := s.withStableLog(ctx, wire.PartitionID{Topic: c.Topic, Partition: c.Partition}, known, func(l *wire.PartitionLog, end int64) error {
		c.Overtaken = c.Overtaken || end < c.Offset // the topic was recreated
		if c.Latest && c.Offset == 0 {
			c.Offset = max(0, end-latestOffsets)
			read = extent{from: c.Offset, end: c.Offset}
		}
		l.Isolation, l.Transient = wire.ReadCommitted, true
		aborting := map[int64]bool{}
		var m sink.Record
		var unpacker wire.Unpacker
		for b, err := range wire.ReadBatches(l, c.Offset, end) {
			if err != nil {
				return err
			}
			c.Overtaken = c.Overtaken || c.Offset > 0 && l.LogStart > c.Offset
			read.advance(b.Last()+1, b.Records())
			if l.Committed(b, aborting) {
				if err := writers.describe(ctx, b, &m); err != nil {
					return err
				}
				if err := visitRecords(&unpacker, b, max(l.LogStart, c.Offset), &m, visit); err != nil {
					return fmt.Errorf("batch at offset %d: %w", b.Base, err)
				}
			}
			c.Offset = b.Last() + 1
		}
		start, err := known.startAfter(l, c.Offset)
		if err != nil {
			return err
		}
		c.Untrimmed = start == 0
		c.Overtaken = c.Overtaken || c.Offset > 0 && start > c.Offset
		c.Offset = max(c.Offset, end) // compaction may have removed the last batches
		read.advance(c.Offset, 0)
		return nil
	})
	c.Overtaken = c.Overtaken || s.mayMissTombstones(ctx, c, &read)
	if err == nil {
		c.Since = began
	}
	return err
}

// extent describes the offsets that a scan has passed.
type extent struct {
	from, end int64
	records   int64
	lastGap   time.Time // when it last skipped an offset after its first record
}

// advance passes the offsets before end, which have that many records left.
func (e *extent) advance(end, records int64) {
	if end-e.end > records && e.end > 0 {
		e.lastGap = time.Now()
	}
	e.end, e.records = end, e.records+records
}

// mayMissTombstones reports whether compaction may have removed the tombstone of a key that c has seen.
func (s *Sink) mayMissTombstones(ctx context.Context, c *sink.ScanCursor, read *extent) bool {
	if read.lastGap.IsZero() {
		return false
	}
	configs, err := s.topicAdmin.describe(ctx, c.Topic, configTombstoneRetention)
	known := err == nil || withheld(err) // the latter: assume the default
	if known && read.lastGap.Sub(c.Since).Milliseconds() < number(configs, configTombstoneRetention, defaultTombstoneRetention.Milliseconds()) {
		return false
	}
	if read.from > 0 {
		return true
	}
	// The gaps of a first read are usually old. Without this proof, a topic that takes
	// longer to read than it keeps tombstones could never be compared.
	var remaining int64
	err = s.logs.withLog(ctx, wire.PartitionID{Topic: c.Topic, Partition: c.Partition}, func(l *wire.PartitionLog) error {
		l.Transient = true
		for b, err := range wire.ReadBatches(l, 0, read.end) {
			if err != nil {
				return err
			}
			remaining += b.Records()
		}
		return nil
	})
	return err != nil || remaining != read.records
}

// visitRecords skips the records before start, which were read or deleted although
// their batch remains.
func visitRecords(u *wire.Unpacker, b *wire.BatchHeader, start int64, m *sink.Record, visit func(*sink.Record) error) error {
	return u.EachRecord(b.Raw, func(r wire.Record) (err error) {
		if m.Headers, err = r.AppendHeaders(m.Headers[:0]); err != nil || b.Base+r.OffsetDelta < start {
			return err
		}
		m.Key, m.Value, m.Offset = r.Key, r.Value, b.Base+r.OffsetDelta
		return visit(m)
	})
}
