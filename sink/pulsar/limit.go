package pulsar

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/lib/logonce"
	"github.com/binlogmq/binlogmq/sink"
	"github.com/binlogmq/binlogmq/sink/pulsar/wire"
)

// MessageLimit implements sink.Broker. It returns pulsar.max_message_bytes or,
// if AdminURL shows a lower one, the topic's limit minus the metadata size.
func (s *Sink) MessageLimit(ctx context.Context, topic string) (int, error) {
	limit := int(s.opt.MaxMessageBytes)
	if s.admin == nil {
		return limit, nil
	}
	name, err := parseTopic(topic)
	if err != nil {
		return 0, &setupError{err}
	}
	err = s.retryOutage(ctx, "cannot read the size limit of topic "+topic, func(backend) error {
		switch policy, err := s.admin.maxMessageSize(ctx, name); {
		case err == nil && policy > 0:
			limit = min(limit, policy-s.entryOverhead)
		case isDenied(err):
			s.warnLimitDenied.Do(func() {
				logonce.Warn(s.opt.Logger, "pulsar: not allowed to read topic size limits", "topic", topic, "error", err,
					"hint", "if a topic has a maxMessageSize policy, set max_message_bytes below it")
			})
		case s.flowsDespite(err, name):
			limit = 0 // unknown, so the caller keeps the one that it has saved
		case isStatus(err, http.StatusNotFound), isStatus(err, http.StatusMethodNotAllowed):
			// The topic does not exist yet, or topic policies are disabled.
		default:
			return err
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	return limit, nil
}

func tooLarge(id int64, detail, fix string) *sink.TooLargeError {
	return &sink.TooLargeError{Sequence: id >> subIndexBits, SubIndex: uint16(id & maxSubIndex),
		Err: errcode.PulsarTooLarge.Errorf("%w: %s", ErrTooLarge, detail).WithFix(fix)}
}

// exceedsSinkLimit returns the error for a message above pulsar.max_message_bytes.
func (s *Sink) exceedsSinkLimit(m sink.Ref, id int64) error {
	limit := int(s.opt.MaxMessageBytes)
	err := tooLarge(id, fmt.Sprintf("%d bytes, the limit is %d, topic %s, sequence %d", m.Size(), limit, m.Topic(), m.Info().Sequence),
		"raise the broker's maxMessageSize and pulsar.max_message_bytes, or exclude the table")
	err.Excess = &sink.Excess{Size: m.Size(), Limit: limit, Rejects: func(later sink.Ref) (int, bool) {
		return later.Size(), later.Size() > limit
	}}
	return err
}

// entrySize returns what counts toward a topic's limit, for a result of wire.Size.
func (s *Sink) entrySize(wire int) int { return wire + s.entryOverhead }

// exceedsTopicLimit returns the error for a message above its topic's maxMessageSize.
func (s *Sink) exceedsTopicLimit(m sink.Ref, id int64, limit int) error {
	topic := m.Topic()
	err := tooLarge(id, fmt.Sprintf("%d bytes, the topic's maxMessageSize is %d including metadata, topic %s, sequence %d", m.Size(), limit, topic, m.Info().Sequence), topicSizeFix)
	err.Excess = &sink.Excess{Size: s.entrySize(wire.Size(m, id)), Limit: limit, Rejects: func(later sink.Ref) (int, bool) {
		size := s.entrySize(wire.Size(later, id))
		return size, size > limit && later.Topic() == topic
	}}
	return err
}

// limitFor returns the topic's limit, or 0. It reads the limit again before it would
// reject a message, because an operator may have raised it.
func (l *lane) limitFor(wire int) int {
	policy := int(l.policy.Load())
	s := l.s.sink
	if policy == 0 || s.entrySize(wire) <= policy {
		return policy
	}
	name, err := parseTopic(l.topic)
	if err != nil {
		return policy
	}
	current, err := s.admin.maxMessageSize(l.s.ctx, name)
	if err != nil {
		return policy
	}
	l.policy.Store(int64(current))
	return current
}

// topicLimit returns the topic's own limit on the size of an entry, 0 if there is
// none or it cannot be known.
func (s *Sink) topicLimit(ctx context.Context, name topicName) int {
	if s.admin == nil {
		return 0
	}
	size, err := s.admin.maxMessageSize(ctx, name)
	if err != nil {
		s.opt.Logger.Debug("pulsar: cannot read the topic size limit", "topic", name.full, "error", err)
		return 0
	}
	return size
}

// isTooLarge reports that the broker or the client rejected a message for its
// size.
func isTooLarge(err error) bool {
	return wire.Refused(err) || errors.Is(err, Library.ErrTooLarge)
}
