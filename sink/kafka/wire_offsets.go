package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/segmentio/kafka-go/protocol/listoffsets"
)

// highWatermarks is endOffsets for callers that need every partition.
func (c *conn) highWatermarks(ctx context.Context, ids []partitionID) ([]int64, error) {
	ends := make([]int64, len(ids))
	var failed error
	err := c.endOffsets(ctx, latestOffset, ids, func(i int, offset int64, code int16) {
		if ends[i] = offset; code != codeNoError {
			failed = fmt.Errorf("kafka: topic %s: %w", ids[i].topic, &Error{Code: code})
		}
	})
	return ends, cmp.Or(err, failed)
}

// endOffsets asks for the high watermarks, or the starts, of partitions of which the broker
// is the leader. each gets the index of the partition.
func (c *conn) endOffsets(ctx context.Context, timestamp int64, ids []partitionID, each func(i int, offset int64, code int16)) error {
	return c.offsets(ctx, readUncommitted, timestamp, ids, each)
}

// offsets is endOffsets with an isolation level. For readCommitted, the last
// stable offset replaces the high watermark.
func (c *conn) offsets(ctx context.Context, isolation int8, timestamp int64, ids []partitionID, each func(i int, offset int64, code int16)) error {
	req := &listoffsets.Request{ReplicaID: -1, IsolationLevel: isolation}
	index := make(map[partitionID]int, len(ids))
	at := map[string]int{}
	for i, l := range ids {
		index[l] = i
		t, ok := at[l.topic]
		if !ok {
			t = len(req.Topics)
			at[l.topic] = t
			req.Topics = append(req.Topics, listoffsets.RequestTopic{Topic: l.topic})
		}
		req.Topics[t].Partitions = append(req.Topics[t].Partitions, listoffsets.RequestPartition{Partition: l.partition, CurrentLeaderEpoch: -1, Timestamp: timestamp})
	}
	m, err := c.roundTrip(ctx, req)
	if err != nil {
		return err
	}
	n := 0
	for _, t := range m.(*listoffsets.Response).Topics {
		for _, p := range t.Partitions {
			id := partitionID{t.Topic, p.Partition}
			i, ok := index[id]
			if !ok {
				return fmt.Errorf("kafka: broker %s: unexpected partition %s/%d in a ListOffsets response", c.addr, t.Topic, p.Partition)
			}
			delete(index, id)
			n++
			// No message is as young as a time asked for: then there is none.
			if p.ErrorCode == codeNoError && p.Offset < 0 && timestamp < 0 {
				return fmt.Errorf("kafka: broker %s: the ListOffsets response has no offset for %s/%d", c.addr, t.Topic, p.Partition)
			}
			each(i, p.Offset, p.ErrorCode)
		}
	}
	if n != len(ids) {
		return fmt.Errorf("kafka: broker %s: the ListOffsets response covers %d of %d partitions", c.addr, n, len(ids))
	}
	return nil
}

// partitionID names a partition.
type partitionID struct {
	topic     string
	partition int32
}

// stableOffset returns a partition's high watermark and last stable offset.
func stableOffset(ctx context.Context, c *conn, id partitionID) (end, lso int64, err error) {
	var bad error
	take := func(to *int64) func(int, int64, int16) {
		return func(_ int, offset int64, code int16) {
			if *to = offset; code != codeNoError {
				bad = &Error{Code: code}
			}
		}
	}
	// In this order, so that a concurrent commit does not look like an open transaction.
	err = errors.Join(c.offsets(ctx, readUncommitted, latestOffset, []partitionID{id}, take(&end)),
		c.offsets(ctx, readCommitted, latestOffset, []partitionID{id}, take(&lso)))
	return end, lso, errors.Join(err, bad)
}
