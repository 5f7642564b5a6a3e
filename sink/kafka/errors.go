package kafka

import (
	"errors"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/sink/kafka/internal/wire"
)

// ErrRecordTooLarge means that the broker rejected a single message for its size.
var ErrRecordTooLarge = errors.New("message too large")

// ErrPartitionsChanged ends a session when a topic's partition count has changed
// since its first use.
var ErrPartitionsChanged = errors.New("the number of partitions changed")

// producerIDError is the error of an InitProducerID that was answered with code, nil if there is
// none. It is permanent unless a retry makes sense.
func producerIDError(c commands, code int16) error {
	if code == wire.CodeNoError {
		return nil
	}
	err := fmt.Errorf("kafka: get producer ID: %w", &wire.Error{Code: code})
	if code == wire.CodeClusterNotAuth {
		err = errcode.KafkaAccessDenied.Errorf("%w", err).WithFix(c.grantProducerID())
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

// hasCode reports whether err is a broker error with one of the codes.
func hasCode(err error, codes ...int16) bool {
	var e *wire.Error
	return errors.As(err, &e) && slices.Contains(codes, e.Code)
}
