package wire

import (
	"context"
	"time"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/retry"
)

// Replica IDs of a ListOffsets request.
const (
	consumerReplica  = -1 // sees the high watermark
	debuggingReplica = -2 // sees the end of the broker's own log; it needs no further permission
)

// replicationTime is how long AwaitReplicas takes for ordinary replication, before it reports a stall.
const replicationTime = 2 * time.Second

// LogEnds returns where the leader's logs end, including the batches that wait for their replicas
// above the high watermark. An end is -1 if the broker does not reveal it. Services that
// only imitate Kafka may return the high watermark.
func (c *Conn) LogEnds(ctx context.Context, ids []PartitionID) ([]int64, error) {
	ends := make([]int64, len(ids))
	err := c.listOffsets(ctx, debuggingReplica, ReadUncommitted, LatestOffset, ids, func(i int, offset int64, code int16) {
		ends[i] = offset
		if code != CodeNoError {
			ends[i] = -1
		}
	})
	return ends, err
}

// AwaitReplicas returns nil once consumers can read all that the leader has now. The caller
// retries after an error. Later batches do not count, so a busy partition does not delay it.
func (c *Conn) AwaitReplicas(ctx context.Context, ids []PartitionID) error {
	logEnds, err := c.LogEnds(ctx, ids)
	if err != nil {
		return err
	}
	deadline := time.Now().Add(replicationTime)
	backoff := retry.Backoff{Min: 5 * time.Millisecond, Max: replicationTime / 4}
	for {
		watermarks, err := c.HighWatermarks(ctx, ids)
		if err != nil {
			return err
		}
		i := 0
		for i < len(ids) && watermarks[i] >= logEnds[i] {
			i++
		}
		if i == len(ids) {
			return nil
		}
		if time.Now().After(deadline) {
			return Unreplicated(ids[i])
		}
		if err := backoff.Wait(ctx); err != nil {
			return err
		}
	}
}

// Unreplicated explains the wait for a partition whose high watermark stays below its leader's log end.
func Unreplicated(id PartitionID) error {
	return errcode.KafkaReplicasUnavailable.Errorf("kafka: topic %s partition %d: earlier messages are waiting for their replicas", id.Topic, id.Partition).
		WithFix("start the missing brokers and controllers; the sink then continues by itself")
}
