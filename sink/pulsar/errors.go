package pulsar

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/binlogmq/binlogmq/internal/lib/auth/credential"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// DeliveryError stops the sink, because continuing could lose or duplicate
// messages.
type DeliveryError struct {
	errcode.Message
	Topic string // the topic or partition, if any
}

// Error implements error.
func (e *DeliveryError) Error() string {
	where := ""
	if e.Topic != "" {
		where = ", topic " + e.Topic
	}
	return e.Code.Prefix(errcode.Join(e.Detail()+where, e.Fix))
}

// Permanent reports that retrying does not help.
func (e *DeliveryError) Permanent() bool { return true }

// Causes of a DeliveryError.
var (
	ErrLostMessages = errors.New("the broker no longer has the confirmed messages or their deduplication state")
	ErrNoCursor     = errors.New("the broker has sequences for this producer name that the saved state does not cover")
	ErrBadState     = errors.New("the saved sink state is corrupt")
)

// ErrTooLarge is wrapped by the error for a message that exceeds a size limit.
var ErrTooLarge = errors.New("message too large")

var (
	errEnded  = errors.New("pulsar: the session has ended")
	errClosed = errors.New("pulsar: the sink is closed")
)

const (
	topicSizeFix = "raise the topic's max-message-size policy or the broker's maxMessageSize"
	gapFix       = "raise or remove the topic's maxMessageSize policy, then publish to another topic or under another deployment name"
	schemaFix    = "set pulsar.schema, or use codec: avro, or disable the namespace's schema-validation-enforce policy, or delete the topic's schema"
)

// setupError is a problem that an operator must fix. Methods that retry an
// outage return it immediately.
type setupError struct{ error }

func (e *setupError) Unwrap() error { return e.error }

// sequenceConflict is the error for a new message that the broker would drop.
func sequenceConflict(where string, id, highest int64) error {
	return &DeliveryError{Code: errcode.PulsarSequenceConflict, Topic: where,
		Err: fmt.Errorf("%w: it has seen sequence %d and would drop sequence %d as a duplicate", ErrNoCursor, highest>>subIndexBits, id>>subIndexBits),
		Fix: "restore the most recent state, or choose another deployment name"}
}

// readError is the error for a failed read of a topic.
func readError(where string, err error) error {
	fix := cmp.Or(readRemedy(err, namespaceOf(where)),
		"check the broker's log and its bookies for an unreadable ledger among those of `pulsar-admin topics stats-internal "+errcode.ShellWord(where)+"`")
	return errcode.PulsarReadFailed.Errorf("cannot read topic %s to find stored messages: %w", where, err).WithFix(fix)
}

// explain adds a code and a fix to a backend error that has none yet. lastError
// is the backend's most recent error, which often has the real cause.
func explain(problem string, err, lastError error) error {
	if err == nil || errcode.Of(err) != "" {
		return err
	}
	code, fix := diagnose(err)
	switch {
	case wire.Forgotten(err):
		code, fix = errcode.PulsarDeduplicationLost, "the sink reads the topic to recover; if this repeats, run binlogmq check"
	case wire.Spent(err):
		code, fix = errcode.PulsarSequenceGap, gapFix
	case code == "", code == errcode.PulsarUnreachable:
		// pulsar-client-go reports a failed login as a connection error.
		code, fix = diagnose(errors.Join(err, lastError))
	}
	if code == "" {
		code, fix = errcode.PulsarRequestFailed, "check the broker's log"
	}
	return code.Errorf("%s: %w%s", problem, err, lastErrorSuffix(lastError)).WithFix(fix)
}

// diagnose returns the code and fix for a known error, or empty strings. It
// matches text because pulsar-client-go exposes many errors in no other form.
func diagnose(err error) (errcode.Code, string) {
	text := errcode.Line(err)
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
	}
	switch code := errcode.Of(err); {
	case code == errcode.ConfigOAuth:
		return code, "check pulsar.oauth"
	case code == errcode.ConfigSecretFile:
		return code, "restore the file"
	case has("existing shared producers"):
		return errcode.PulsarFenced, "the topic is held by another producer; stop it, unless it is a replicator: " + replicationFix
	case isFenced(text):
		return errcode.PulsarFenced, "the topic is held by another producer; wait a minute for a stale connection to expire, or stop that producer"
	case has("TopicNotFound"):
		return errcode.PulsarTopicMissing, "create the topic and its namespace, for which binlogmq check prints the commands; or set allowAutoTopicCreation=true on the broker"
	case has("TopicTerminated"):
		return errcode.PulsarTopicTerminated, "the topic is terminated; publish to another topic, or delete it"
	case isQuotaFull(text):
		return errcode.PulsarBacklogQuota, "the backlog quota is full; let consumers catch up, or raise the namespace's backlog-quota policy"
	case has("IncompatibleSchema"):
		return errcode.PulsarSchemaEnforced, schemaFix
	case has("Encryption is required"):
		return errcode.PulsarAccessDenied, "binlogmq cannot encrypt messages; use another namespace, or run pulsar-admin namespaces set-encryption-required --disable on this one"
	case has("TLS with broker", "tls: "):
		return errcode.PulsarTLS, credential.NegotiationFix(text, "pulsar.tls", "check url, tls and the broker's certificate")
	case has("uthoriz", "uthentic"):
		return errcode.PulsarAccessDenied, "check the token, and grant its role the produce and consume permissions on the namespace"
	case has("connection error", "connecting to broker", "connection to broker", "connection refused", "connection reset", "no such host", "no response from broker", "i/o timeout", "EOF"):
		return errcode.PulsarUnreachable, "check url, the network and that the broker is running"
	}
	return "", ""
}

func lastErrorSuffix(err error) string {
	if err == nil {
		return ""
	}
	return " (last error: " + err.Error() + ")"
}

// describe identifies a message. It omits the key, which is row data.
func describe(e *entry, id int64) string {
	switch {
	case e != nil:
		return fmt.Sprintf("the message of sequence %d, %d bytes", id>>subIndexBits, e.size)
	case id >= 0:
		return fmt.Sprintf("the message of sequence %d", id>>subIndexBits)
	}
	return "messages"
}

func isFenced(text string) bool {
	return strings.Contains(text, "ProducerFenced") || strings.Contains(text, "ProducerBusy") || strings.Contains(text, "producer fenced")
}

// isNotReady reports a topic that the broker is moving, or deleting as inactive.
func isNotReady(err error) bool { return strings.Contains(err.Error(), "ServiceNotReady") }

func isQuotaFull(text string) bool { return strings.Contains(text, "QuotaExceeded") }

// IsFinalRejection reports a send error after which pulsar-client-go never
// calls back (see its connection.handleSendError).
func IsFinalRejection(said string) bool {
	return strings.Contains(said, "NotAllowedError") || strings.Contains(said, "TopicTerminatedError")
}

// isMissing reports that a topic does not exist and was not auto-created.
// The errors of both producers name that code of the protocol.
func isMissing(err error) bool {
	return err != nil && strings.Contains(err.Error(), "TopicNotFound")
}

// isReadDenied reports that permissions or policies forbid reading a topic.
func isReadDenied(err error) bool {
	code := wire.Code(err)
	return code == wire.CodeAuthorization || code == wire.CodeNotAllowed
}

// isConsumerLimit reports that a topic has reached its consumer limit.
func isConsumerLimit(err error) bool { return wire.Code(err) == wire.CodeConsumerBusy }

// needsRolePrefix reports a refusal by the subscription auth mode Prefix.
func needsRolePrefix(err error) bool {
	return err != nil && strings.Contains(err.Error(), "prefixed by the authentication role")
}

// readRemedy returns the fix for a forbidden read, or "" for other errors.
func readRemedy(err error, namespace string) string {
	if needsRolePrefix(err) {
		return "use a role named binlogmq, or run pulsar-admin namespaces set-subscription-auth-mode -m None " + errcode.ShellWord(namespace)
	}
	switch wire.Code(err) {
	case wire.CodeAuthorization:
		return "grant the sink's role the produce and consume permissions on namespace " + namespace
	case wire.CodeNotAllowed:
		return "allow one more Exclusive subscription in subscription-types-enabled and max-subscriptions-per-topic of the topic or of namespace " + namespace
	case wire.CodeConsumerBusy:
		return "allow one more consumer in the policy max-consumers-per-topic of the topic or of namespace " + namespace
	}
	return ""
}
