package wire

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Codes of ServerError in PulsarApi.proto that are dealt with here.
const (
	CodePersistence     = 2 // for a message: the broker cannot yet determine whether it is a duplicate
	CodeAuthentication  = 3
	CodeAuthorization   = 4
	CodeConsumerBusy    = 5 // the topic or subscription has reached its consumer limit
	CodeChecksum        = 9
	CodeTopicNotFound   = 11
	CodeNoSubscription  = 12 // and the broker may not create it
	CodeTopicTerminated = 15
	CodeProducerBusy    = 16
	CodeNotAllowed      = 22 // for a message: larger than the topic's own limit
	CodeProducerFenced  = 25

	codeQuotaHold          = 7
	codeQuotaException     = 8
	codeIncompatibleSchema = 18
	codeLocal              = -1
)

const (
	heldBy                = "existing exclusive producer: "
	stateLostSuffix       = "the topic was recreated, deduplication was turned off, or the producer name expired"
	repeatedChecksumLimit = 3
	overtakenSuffix       = "it cannot be resent under this producer name"
)

var codeNames = [...]string{
	"UnknownError", "MetadataError", "PersistenceError", "AuthenticationError", "AuthorizationError", "ConsumerBusy", "ServiceNotReady",
	"ProducerBlockedQuotaExceededError", "ProducerBlockedQuotaExceededException", "ChecksumError", "UnsupportedVersionError", "TopicNotFound",
	"SubscriptionNotFound", "ConsumerNotFound", "TooManyRequests", "TopicTerminatedError", "ProducerBusy", "InvalidTopicName",
	"IncompatibleSchema", "ConsumerAssignError", "TransactionCoordinatorNotFound", "InvalidTxnStatus", "NotAllowedError",
	"TransactionConflict", "TransactionNotFound", "ProducerFenced",
}

// Error is an error from the broker, or a protocol error that the client
// detected.
type Error struct {
	Code    int // a ServerError code, or -1 if the client detected the error
	Op      string
	Topic   string // may be empty
	Broker  string // HOST:PORT
	Message string
}

// Error implements error.
func (e *Error) Error() string {
	var b strings.Builder
	b.WriteString(e.Op)
	if e.Topic != "" {
		b.WriteString(" " + e.Topic)
	}
	if e.Broker != "" {
		b.WriteString(" at broker " + e.Broker)
	}
	b.WriteString(": ")
	switch {
	case e.Code >= 0 && e.Code < len(codeNames):
		b.WriteString(codeNames[e.Code] + " (" + strconv.Itoa(e.Code) + "): ")
	case e.Code != codeLocal:
		fmt.Fprintf(&b, "error %d: ", e.Code)
	}
	b.WriteString(e.Message)
	return b.String()
}

// Code returns the broker's code in err's chain, or -1.
func Code(err error) int {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return -1
}

// Refused reports that the broker permanently rejected a message.
func Refused(err error) bool { return Code(err) == CodeNotAllowed }

// Forbidden reports that permissions or policies rule out a request, or that its
// topic or subscription does not exist and cannot be created.
func Forbidden(err error) bool {
	switch Code(err) {
	case CodeAuthorization, CodeNotAllowed, CodeConsumerBusy, CodeTopicNotFound, CodeTopicTerminated,
		codeQuotaHold, codeQuotaException, CodeNoSubscription, codeIncompatibleSchema:
		return true
	}
	return false
}

// Forgot returns the error for a last sequence ID below the confirmed one.
func Forgot(topic, name string, last, confirmed int64) *Error {
	return &Error{Code: codeLocal, Op: "opening a producer on", Topic: topic,
		Message: fmt.Sprintf("deduplication state lost: the last sequence ID of %q is %d, but the broker had confirmed %d; %s", name, last, confirmed, stateLostSuffix)}
}

// Forgotten reports that the broker lost its deduplication state.
func Forgotten(err error) bool {
	var e *Error
	return errors.As(err, &e) && strings.HasSuffix(e.Message, stateLostSuffix)
}

// Spent reports that the broker rejected a message and stored later ones, so it
// would drop a resend as a duplicate.
func Spent(err error) bool {
	var e *Error
	return errors.As(err, &e) && strings.HasSuffix(e.Message, overtakenSuffix)
}

// final reports whether retrying the send cannot help.
func final(code int) bool {
	switch code {
	case CodeAuthentication, CodeAuthorization, CodeTopicTerminated, CodeNotAllowed:
		return true
	}
	return false
}

var (
	// ErrClosed is returned by a client or producer that was closed.
	ErrClosed = errors.New("closed")

	errTimeout = errors.New("timeout waiting for the broker")
)

// localError reports a fault that the client has found in its exchange with this broker.
func (n *conn) localError(op, topic, message string) *Error {
	return &Error{Code: codeLocal, Op: op, Topic: topic, Broker: n.addr.broker, Message: message}
}
