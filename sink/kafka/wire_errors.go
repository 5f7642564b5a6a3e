package kafka

import (
	"errors"
	"slices"
	"strconv"

	kafkago "github.com/segmentio/kafka-go"
)

// The protocol's error codes that get special handling.
const (
	codeNoError            = 0
	codeOffsetOutOfRange   = 1
	codeCorruptMessage     = 2
	codeUnknownTopic       = 3
	codeLeaderNotAvailable = 5
	codeNotLeader          = 6
	codeRequestTimedOut    = 7
	codeBrokerNotAvailable = 8
	codeMessageTooLarge    = 10
	codeInvalidTopic       = 17
	codeRecordListTooLarge = 18
	codeNotEnoughReplicas  = 19
	codeTopicNotAuthorized = 29
	codeClusterNotAuth     = 31
	codeTopicExists        = 36
	codeNotController      = 41
	codeOutOfOrder         = 45
	codeDuplicate          = 46
	codeInvalidEpoch       = 47
	codeInvalidTxnTimeout  = 50
	codeConcurrentTxns     = 51

	codeTransactionalIDNotAuth = 53
	codeNotAttempted           = 55

	codeUnknownProducer = 59
	codeInvalidRecord   = 87
	codeFenced          = 90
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

// retriable reports whether a request that failed with code may be resent
// unchanged. No other code makes this decision.
func retriable(code int16) bool {
	switch code {
	case codeUnknownTopic, codeLeaderNotAvailable, codeNotLeader, codeRequestTimedOut, codeBrokerNotAvailable,
		9,          // REPLICA_NOT_AVAILABLE
		13,         // NETWORK_EXCEPTION
		14, 15, 16, // COORDINATOR_LOAD_IN_PROGRESS, _NOT_AVAILABLE, NOT_COORDINATOR
		codeNotEnoughReplicas,
		20, // NOT_ENOUGH_REPLICAS_AFTER_APPEND
		codeConcurrentTxns,
		56,     // KAFKA_STORAGE_ERROR: the disk of this replica; another one will lead
		72,     // LISTENER_NOT_FOUND
		74, 75, // FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH
		78, // OFFSET_NOT_AVAILABLE: a new leader is catching up
		89: // THROTTLING_QUOTA_EXCEEDED
		return true
	}
	return false
}

// rejectedBeforeAppend reports whether code proves that a batch was not stored.
func rejectedBeforeAppend(code int16) bool {
	switch code {
	case codeCorruptMessage, codeMessageTooLarge, codeRecordListTooLarge, codeNotEnoughReplicas,
		codeTopicNotAuthorized, codeOutOfOrder, codeUnknownProducer, codeInvalidRecord:
		return true
	}
	return false
}

// movesLeader reports whether code may mean that another broker leads the partition now.
func movesLeader(code int16) bool {
	switch code {
	case codeUnknownTopic, codeLeaderNotAvailable, codeNotLeader, codeBrokerNotAvailable, 9, 13, 56, 72, 74, 75:
		return true
	}
	return false
}

// hasCode reports whether err is a broker error with one of the codes.
func hasCode(err error, codes ...int16) bool {
	var e *Error
	return errors.As(err, &e) && slices.Contains(codes, e.Code)
}
