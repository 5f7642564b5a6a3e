package wire

import (
	"fmt"
	"strconv"

	kafkago "github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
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
	CodeInvalidPartitions  = 37
	CodeInvalidReplicas    = 38
	CodeInvalidConfig      = 40
	CodeNotController      = 41
	CodeInvalidRequest     = 42
	CodeUnsupportedFormat  = 43
	CodePolicyViolation    = 44
	CodeOutOfOrder         = 45
	CodeDuplicate          = 46
	CodeInvalidEpoch       = 47
	CodeInvalidTxnTimeout  = 50
	CodeConcurrentTxns     = 51

	CodeTransactionalIDNotAuth = 53
	CodeNotAttempted           = 55

	CodeUnknownProducer        = 59
	CodeUnsupportedCompression = 76
	CodeInvalidRecord          = 87
	CodeFenced                 = 90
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
	} else if known := kerr.TypedErrorForCode(e.Code); known != nil && known.Code == e.Code { // kafka-go lacks some
		s += " (" + known.Message + ")"
	}
	if e.Message != "" {
		s += ": " + e.Message
	}
	return s
}

// AuthError reports that a broker rejected the SASL login.
type AuthError struct {
	Broker string
	Err    error
}

func (e *AuthError) Error() string { return e.Unwrap().Error() }

// Unwrap returns the cause, with the code and the fix.
func (e *AuthError) Unwrap() error {
	return errcode.KafkaAuthentication.Errorf("kafka: authentication failed at broker %s: %w", e.Broker, e.Err)
}

// unsupported returns the permanent error for a broker that lacks an API or its versions.
func unsupported(cause error, remedy string) error {
	return &DeliveryError{Code: errcode.KafkaUnsupportedBroker, Err: cause, Fix: remedy}
}

// DeliveryError stops a sink, because continuing could lose or duplicate messages.
type DeliveryError struct {
	errcode.Message
	Topic     string // "" if the error concerns no single topic
	Partition int32
}

func (e *DeliveryError) Error() string {
	where := ""
	if e.Topic != "" {
		where = fmt.Sprintf(", topic %s partition %d", e.Topic, e.Partition)
	}
	return e.Code.Prefix(errcode.Join("kafka: "+e.Detail()+where, e.Fix))
}

// Permanent reports that retrying does not help.
func (e *DeliveryError) Permanent() bool { return true }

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
		CodeTopicNotAuthorized, CodeOutOfOrder, CodeUnknownProducer, CodeInvalidRecord,
		CodeUnsupportedFormat, CodeUnsupportedCompression:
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
