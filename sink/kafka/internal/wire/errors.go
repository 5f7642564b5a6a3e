package wire

import (
	"errors"
	"slices"
	"strconv"

	kafkago "github.com/segmentio/kafka-go"
)

// The protocol's error codes that get special handling.
const (
	CodeNoError            = 0
	CodeOffsetOutOfRange   = 1
	CodeCorruptMessage     = 2
	CodeUnknownTopic       = 3
	CodeLeaderNotAvailable = 5
	CodeNotLeader          = 6
	CodeRequestTimedOut    = 7
	CodeBrokerNotAvailable = 8
	CodeMessageTooLarge    = 10
	CodeInvalidTopic       = 17
	CodeRecordListTooLarge = 18
	CodeNotEnoughReplicas  = 19
	CodeTopicNotAuthorized = 29
	CodeClusterNotAuth     = 31
	CodeTopicExists        = 36
	CodeNotController      = 41
	CodeOutOfOrder         = 45
	CodeDuplicate          = 46
	CodeInvalidEpoch       = 47
	CodeInvalidTxnTimeout  = 50
	CodeConcurrentTxns     = 51

	CodeTransactionalIDNotAuth = 53
	CodeNotAttempted           = 55

	CodeUnknownProducer = 59
	CodeInvalidRecord   = 87
	CodeFenced          = 90
)

// Error is an error code from a broker.
type Error struct {
	Code    int16  // https://kafka.apache.org/protocol#protocol_error_codes
	Message string // the broker's explanation; often empty
}

func (e *Error) Error() string {
	s := "Kafka error " + strconv.Itoa(int(e.Code))
	if t := kafkago.Error(e.Code).Title(); t != "" {
		s += " (" + t + ")"
	}
	if e.Message != "" {
		s += ": " + e.Message
	}
	return s
}

// Retriable reports whether a request that failed with code may be resent
// unchanged. No other code makes this decision.
func Retriable(code int16) bool {
	switch code {
	case CodeUnknownTopic, CodeLeaderNotAvailable, CodeNotLeader, CodeRequestTimedOut, CodeBrokerNotAvailable,
		9,          // REPLICA_NOT_AVAILABLE
		13,         // NETWORK_EXCEPTION
		14, 15, 16, // COORDINATOR_LOAD_IN_PROGRESS, _NOT_AVAILABLE, NOT_COORDINATOR
		CodeNotEnoughReplicas,
		20, // NOT_ENOUGH_REPLICAS_AFTER_APPEND
		CodeConcurrentTxns,
		56,     // KAFKA_STORAGE_ERROR: the disk of this replica; another one will lead
		72,     // LISTENER_NOT_FOUND
		74, 75, // FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH
		78, // OFFSET_NOT_AVAILABLE: a new leader is catching up
		89: // THROTTLING_QUOTA_EXCEEDED
		return true
	}
	return false
}

// RejectedBeforeAppend reports whether code proves that a batch was not stored.
func RejectedBeforeAppend(code int16) bool {
	switch code {
	case CodeCorruptMessage, CodeMessageTooLarge, CodeRecordListTooLarge, CodeNotEnoughReplicas,
		CodeTopicNotAuthorized, CodeOutOfOrder, CodeUnknownProducer, CodeInvalidRecord:
		return true
	}
	return false
}

// MovesLeader reports whether code may mean that another broker leads the partition now.
func MovesLeader(code int16) bool {
	switch code {
	case CodeUnknownTopic, CodeLeaderNotAvailable, CodeNotLeader, CodeBrokerNotAvailable, 9, 13, 56, 72, 74, 75:
		return true
	}
	return false
}

// HasCode reports whether err is a broker error with one of the codes.
func HasCode(err error, codes ...int16) bool {
	var e *Error
	return errors.As(err, &e) && slices.Contains(codes, e.Code)
}
