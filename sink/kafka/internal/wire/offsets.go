package wire

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/segmentio/kafka-go/protocol/listoffsets"
)

// HighWatermarks is EndOffsets for callers that need every partition.
func (c *Conn) HighWatermarks(ctx context.Context, ids []PartitionID) ([]int64, error) {
	ends := make([]int64, len(ids))
	var failed error
	err := c.EndOffsets(ctx, LatestOffset, ids, func(i int, offset int64, code int16) {
		if ends[i] = offset; code != CodeNoError {
			failed = fmt.Errorf("kafka: topic %s: %w", ids[i].Topic, &Error{Code: code})
		}
	})
	return ends, cmp.Or(err, failed)
}

// EndOffsets asks for the high watermarks, or the starts, of partitions of which the broker
// is the leader. each gets the index of the partition.
func (c *Conn) EndOffsets(ctx context.Context, timestamp int64, ids []PartitionID, each func(i int, offset int64, code int16)) error {
	return c.Offsets(ctx, ReadUncommitted, timestamp, ids, each)
}

// Offsets is EndOffsets with an isolation level. For ReadCommitted, the last
// stable offset replaces the high watermark.
func (c *Conn) Offsets(ctx context.Context, isolation int8, timestamp int64, ids []PartitionID, each func(i int, offset int64, code int16)) error {
	return c.listOffsets(ctx, consumerReplica, isolation, timestamp, ids, each)
}

func (c *Conn) listOffsets(ctx context.Context, replica int32, isolation int8, timestamp int64, ids []PartitionID, each func(i int, offset int64, code int16)) error {
	req := &listoffsets.Request{ReplicaID: replica, IsolationLevel: isolation}
	index := make(map[PartitionID]int, len(ids))
	at := map[string]int{}
	for i, l := range ids {
		index[l] = i
		t, ok := at[l.Topic]
		if !ok {
			t = len(req.Topics)
			at[l.Topic] = t
			req.Topics = append(req.Topics, listoffsets.RequestTopic{Topic: l.Topic})
		}
		req.Topics[t].Partitions = append(req.Topics[t].Partitions, listoffsets.RequestPartition{Partition: l.Partition, CurrentLeaderEpoch: -1, Timestamp: timestamp})
	}
	m, err := c.RoundTrip(ctx, req)
	if err != nil {
		return err
	}
	n := 0
	for _, t := range m.(*listoffsets.Response).Topics {
		for _, p := range t.Partitions {
			id := PartitionID{t.Topic, p.Partition}
			i, ok := index[id]
			if !ok {
				return fmt.Errorf("kafka: broker %s: unexpected partition %s/%d in a ListOffsets response", c.Addr, t.Topic, p.Partition)
			}
			delete(index, id)
			n++
			// No message is as young as a time asked for: then there is none.
			if p.ErrorCode == CodeNoError && p.Offset < 0 && timestamp < 0 {
				return fmt.Errorf("kafka: broker %s: the ListOffsets response has no offset for %s/%d", c.Addr, t.Topic, p.Partition)
			}
			each(i, p.Offset, p.ErrorCode)
		}
	}
	if n != len(ids) {
		return fmt.Errorf("kafka: broker %s: the ListOffsets response covers %d of %d partitions", c.Addr, n, len(ids))
	}
	return nil
}

// PartitionID names a partition.
type PartitionID struct {
	Topic     string
	Partition int32
}

// StableOffset returns a partition's high watermark and last stable offset.
func StableOffset(ctx context.Context, c *Conn, id PartitionID) (end, lso int64, err error) {
	var bad error
	take := func(to *int64) func(int, int64, int16) {
		return func(_ int, offset int64, code int16) {
			if *to = offset; code != CodeNoError {
				bad = &Error{Code: code}
			}
		}
	}
	// In this order, so that a concurrent commit does not look like an open transaction.
	err = errors.Join(c.Offsets(ctx, ReadUncommitted, LatestOffset, []PartitionID{id}, take(&end)),
		c.Offsets(ctx, ReadCommitted, LatestOffset, []PartitionID{id}, take(&lso)))
	return end, lso, errors.Join(err, bad)
}
