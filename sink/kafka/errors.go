package kafka

import (
	"errors"
	"fmt"

	"github.com/binlogmq/binlogmq/internal/errcode"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// Error is an error from a broker. Its field Code is the protocol's error code,
// and Message is the broker's explanation, which is often empty.
type Error = wire.Error

// AuthError reports that a broker rejected the SASL login. Its fields are Broker,
// the address, and Err, the cause.
type AuthError = wire.AuthError

// ErrRecordTooLarge means that the broker rejected a single message for its size.
var ErrRecordTooLarge = errors.New("the message is larger than the topic allows")

// ErrPartitionsChanged ends a session when a topic's partition count has changed
// since its first use.
var ErrPartitionsChanged = errors.New("the number of partitions changed")

// producerIDError is the error of an InitProducerID that was answered with code, nil if there is
// none. It is permanent unless a retry makes sense.
func producerIDError(code int16) error {
	if code == wire.CodeNoError {
		return nil
	}
	err := fmt.Errorf("kafka: get producer ID: %w", &Error{Code: code})
	if code == wire.CodeClusterNotAuth {
		err = errcode.KafkaAccessDenied.Errorf("%w; fix: kafka-acls.sh --add --allow-principal User:NAME --operation IdempotentWrite --cluster (or WRITE on any topic)", err)
	}
	if !wire.Retriable(code) {
		return &finalError{err}
	}
	return err
}

// finalError marks an error that retrying the request does not fix.
type finalError struct{ error }

func (e *finalError) Unwrap() error { return e.error }

func topicError(topic string, err error) error {
	return fmt.Errorf("kafka: topic %s: %w", topic, err)
}
