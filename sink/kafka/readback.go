package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// ReadBack implements sink.Broker. It omits messages of the current producer
// identity, which are deduplicated by sequence.
func (s *Sink) ReadBack(ctx context.Context, topic string, partition int32, from sink.From, visit func(*sink.Stored) error) error {
	l := producerIdentity{epoch: -1}
	if s.sequences != nil {
		l = s.sequences.identity()
	}
	at := int64(-1)
	id := wire.PartitionID{Topic: topic, Partition: partition}
	return s.retrier.do(ctx, "read back messages", func() error {
		exists := false
		err := s.logs.withLeader(ctx, id, func(c *wire.Conn) error {
			exists = true
			// Reconciliation would publish a change again that is stored, but not readable yet.
			if err := c.AwaitReplicas(ctx, []wire.PartitionID{id}); err != nil {
				return err
			}
			p := s.logs.open(ctx, c, id)
			if at < 0 {
				start, err := readBackStart(p, from)
				if err != nil {
					return err
				}
				at = start
			}
			return readBack(p, &at, l, visit)
		})
		switch {
		case !exists && errors.Is(err, ErrNoTopic):
			return nil
		case errors.Is(err, wire.ErrNotReadable):
			return stopError(errcode.KafkaAccessDenied, id, fmt.Errorf("%w: %w", ErrUnknowable, err), s.commands.grant(topic, "Read"))
		}
		return err
	})
}

// readBackStart returns the offset at which reading back begins.
func readBackStart(l *wire.PartitionLog, from sink.From) (int64, error) {
	start, err := l.Start()
	if err != nil {
		return 0, err
	}
	if !from.Since.IsZero() {
		at, err := l.Offset(from.Since.UnixMilli())
		if err == nil && at < 0 {
			at, err = l.Offset(wire.LatestOffset)
		}
		return at, err
	}
	if len(from.State) == 0 || isProducerState(from.State) { // only sequenced delivery knows the cursor's offsets
		return start, nil
	}
	state, err := parseState(from.State)
	if err != nil {
		return 0, stopError(errcode.KafkaStateInvalid, wire.PartitionID{Topic: l.Topic, Partition: l.Partition}, err, restoreRemedy)
	}
	end, err := l.Offset(wire.LatestOffset)
	if err != nil {
		return 0, err
	}
	for _, a := range state.topics {
		if a.topic != l.Topic || int(l.Partition) >= len(a.partitions) {
			continue
		}
		c := &a.partitions[l.Partition]
		switch at := c.acked + c.lag; {
		case at < start || at > end: // the saved offset is outside the partition, so read all of it
		case from.After > 0 && c.acked > 0:
			return offsetAfter(l, state.id.producerID, from.After, start, at)
		default:
			return at, nil
		}
	}
	return start, nil
}

// offsetAfter returns the offset that follows a producer's last message with a sequence of at
// most after, between start and end.
//
// That is usually the acknowledged offset, end. But a cursor that is detached inside a snapshot
// chunk gets the chunk's acknowledged rows again. If reconciliation did not find those, it would
// publish them after newer changes of their keys (I4: a key's messages are in order).
func offsetAfter(l *wire.PartitionLog, producerID, after, start, end int64) (int64, error) {
	for window := int64(1); end > start; window *= 8 {
		from, found := max(start, end-window), int64(-1)
		for b, err := range wire.ReadBatches(l, from, end) {
			if err == nil && b.ProducerID == producerID {
				err = eachHeaders(b, func(offset int64, headers []sink.Header) error {
					if sequence, _ := sink.SequenceOf(headers); offset < end && sequence <= after {
						found = offset + 1
					}
					return nil
				})
			}
			if err != nil {
				return 0, err
			}
		}
		if found >= 0 {
			return found, nil
		}
		end = from
	}
	return start, nil
}

// readBack visits the messages from offset at on, and advances at.
func readBack(l *wire.PartitionLog, at *int64, own producerIdentity, visit func(*sink.Stored) error) error {
	end, err := l.Offset(wire.LatestOffset)
	if err != nil {
		return err
	}
	for b, err := range wire.ReadBatches(l, *at, end) {
		if err != nil {
			return err
		}
		// A transactional batch is another producer's and may yet be aborted.
		if (b.ProducerID != own.producerID || b.Epoch != own.epoch) && b.Attributes()&(wire.AttrTransactional|wire.AttrControl) == 0 {
			if err := visitBatch(b, *at, visit); err != nil {
				return &finalError{topicError(l.Topic, fmt.Errorf("partition %d, batch at offset %d: %w", l.Partition, b.Base, err))}
			}
		}
		*at = b.Last() + 1
	}
	return nil
}

func visitBatch(b *wire.BatchHeader, from int64, visit func(*sink.Stored) error) error {
	return eachHeaders(b, func(offset int64, headers []sink.Header) error {
		if offset < from {
			return nil
		}
		return visit(&sink.Stored{Place: fmt.Sprintf("offset %d", offset), Headers: headers})
	})
}

// eachHeaders visits the records of a batch. The headers are valid only during the visit.
func eachHeaders(b *wire.BatchHeader, visit func(offset int64, headers []sink.Header) error) error {
	var headers []sink.Header
	return wire.EachRecord(b.Raw, func(r wire.Record) (err error) {
		if headers, err = r.AppendHeaders(headers[:0]); err != nil {
			return err
		}
		return visit(b.Base+r.OffsetDelta, headers)
	})
}
