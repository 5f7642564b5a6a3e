package kafka

import (
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// Causes of a DeliveryError.
var (
	ErrSuperseded      = errors.New("a newer instance of this sink has published")
	ErrDisagree        = errors.New("the broker keeps rejecting the next sequence")
	ErrLostMessages    = errors.New("the broker lost confirmed messages, or the topic was recreated")
	ErrUnknowable      = errors.New("cannot determine which messages are already stored")
	ErrNotReplayed     = errors.New("the replay differs from the stored messages")
	ErrNotDrained      = errors.New("the configuration changed while messages after the saved position are already stored")
	ErrOtherCluster    = errors.New("the brokers now belong to another cluster")
	ErrFewPartitions   = errors.New("the topic has fewer partitions than before")
	ErrHanging         = errors.New("a hanging transaction blocks read_committed consumers")
	ErrNotAcknowledged = errors.New("messages after the saved position are already committed")
	ErrFencedOut       = errors.New("another process has taken over the sink")
	ErrCursorBehind    = errors.New("the saved position in Kafka is older than the last confirmed commit")
)

const (
	restoreRemedy   = "use the binlogmq version that wrote the saved position, or restore it from a backup"
	drainRemedy     = "run the previous configuration and version until a graceful shutdown (SIGTERM), then apply the change"
	duplicateRemedy = "stop one of the two processes, or give each its own deployment name and topics"
	lostRemedy      = "if the topic was deleted on purpose, set kafka.topics.recreate: true and reload"
	readRemedy      = "grant READ on the topic if it is missing"
	recreatedHint   = "earlier messages were deleted with the topic; without auto_repair, run `binlogmq snapshot start` to publish the rows again"
)

func stopError(code errcode.Code, id wire.PartitionID, cause error, remedy string) error {
	return &wire.DeliveryError{Code: code, Topic: id.Topic, Partition: id.Partition, Err: cause, Fix: remedy}
}

func invalidState(cause error) error {
	return stopError(errcode.KafkaStateInvalid, wire.PartitionID{}, cause, restoreRemedy)
}

func fewPartitions(topic string, was int32, now int) error {
	return stopError(errcode.KafkaPartitionsChanged, wire.PartitionID{Topic: topic, Partition: was - 1}, fmt.Errorf("%w: %d instead of %d", ErrFewPartitions, now, was),
		"restore the partition count")
}

// possiblyLost is the error for a partition that ends too early, while it may
// still be a new leader that is catching up. Unlike refusal's, it is retried.
func possiblyLost(v verdict) error {
	return errcode.KafkaMessagesLost.Errorf("%w: %s", ErrLostMessages, v.why).
		WithFix("wait a minute in case a new leader is catching up; then follow the drift record in `binlogmq status`")
}

// refusal returns the error for an unsuccessful search.
func refusal(id wire.PartitionID, v verdict) error {
	switch v.outcome {
	case truncated:
		return stopError(errcode.KafkaMessagesLost, id, fmt.Errorf("%w: %s", ErrLostMessages, v.why), lostRemedy)
	case superseded:
		return stopError(errcode.KafkaFenced, id, fmt.Errorf("%w: %s", ErrSuperseded, v.why), duplicateRemedy)
	}
	return stopError(errcode.KafkaRecoveryAmbiguous, id, fmt.Errorf("%w: %s", ErrUnknowable, v.why), readRemedy)
}
